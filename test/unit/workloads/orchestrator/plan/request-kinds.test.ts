// Which requests count against a release, by default and in the strict comparison.
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { findPart, readMessage } from "../../../../../src/model/index.ts";
import { findRequestFailure } from "../../../../../src/model/workload/index.ts";
import { seeded } from "../support/fake-swarm.ts";
import {
  type Application,
  compareFor,
  failIf,
  HANGS,
  PROBE,
  RoutedSite,
  type SiteOptions,
} from "../support/routed-site.ts";

const GOOD = failIf(() => false);
const SEEDS = [1, 2, 3];
const COUNTS =
  /; (\d+) of (\d+) requests failed on the new revision \((\d+) hung\), and 0 of \d+ on/;
const TWO_REPLICAS = { count: 2, isCompose: true, update: { Order: "start-first" } } as const;

/** Gives every second request to the new revision this response. */
function spoilHalf(response: ReturnType<Application>): Application {
  return ({ isNew, sequence }) => (isNew && sequence % 2 === 0 ? response : "succeeded");
}

async function assertEnds(state: string, respond: Application, options: SiteOptions) {
  for (const seed of SEEDS) {
    await using site = await RoutedSite.deploy(respond, { ...options, seed });
    assert.equal(await site.finish(), state, `seed ${seed}: ${site.status.message}`);
  }
}

describe("the default comparison [slow]", () => {
  for (const [name, response] of Object.entries({
    "get no response": HANGS,
    "stall after their headers": { ...HANGS, kind: "page" },
  } as const))
    for (const options of [TWO_REPLICAS, { count: 1 }])
      for (const perSecond of [4, 100])
        it(`rejects pages that ${name}, on ${options.count} replicas at ${perSecond}/s`, async () => {
          await using site = await RoutedSite.deploy(spoilHalf(response), {
            ...options,
            perSecond,
          });
          assert.equal(await site.finish(), "paused");
          const [, failed, , hung] = COUNTS.exec(site.status.message) ?? assert.fail();
          assert.equal(hung, failed);
        });

  it("rejects a release that drops the connections of one page", () =>
    assertEnds("paused", spoilHalf("dropped"), TWO_REPLICAS));

  it("waits for a task whose connections are dropped until it listens", () =>
    assertEnds(
      "completed",
      ({ isNew, taskAgeMs }) => (isNew && taskAgeMs < 40_000 ? "dropped" : "succeeded"),
      { count: 1 },
    ));

  for (const [name, response] of Object.entries({
    "long polls": { afterMs: 45_000 },
    "endless responses": { ...HANGS, kind: "page" },
    "visitors who leave a quiet response": { afterMs: 15_000, kind: "page", outcome: "hung" },
  } as const))
    for (const options of [TWO_REPLICAS, { count: 1 }])
      it(`accepts ${name} that both revisions have, on ${options.count} replicas`, () =>
        assertEnds("completed", ({ sequence }) => (sequence % 2 === 0 ? response : "succeeded"), {
          ...options,
          perSecond: 2,
        }));

  for (const [name, response] of Object.entries({
    "an event stream": { ...HANGS, kind: "stream" },
    "a long download": { ...HANGS, kind: "download" },
    "a slow page": { afterMs: 20_000 },
    "a 404": "client-error",
  } as const))
    it(`accepts a release that adds ${name}`, () =>
      assertEnds("completed", spoilHalf(response), TWO_REPLICAS));

  it("rejects server errors although most requests are long polls", () =>
    assertEnds(
      "paused",
      ({ isNew, sequence }) => (sequence % 10 > 0 ? HANGS : isNew ? "failed" : "succeeded"),
      { ...TWO_REPLICAS, perSecond: 50 },
    ));
});

describe("the strict comparison [slow]", () => {
  const options = { ...TWO_REPLICAS, ...compareFor("5m") };
  const random = seeded(1);

  const releases: Readonly<Record<string, readonly [perSecond: number, Application]>> = {
    "a page that hangs": [4, spoilHalf(HANGS)],
    "broken pages behind a load balancer's probes": [
      1.7,
      failIf(({ isNew }) => isNew && random.int(17) < 2),
    ],
    "one broken request in seven": [
      5,
      failIf(({ isNew, sequence }) => isNew && sequence % 7 === 0),
    ],
    "a 4xx for everyone": [4, ({ isNew }) => (isNew ? "client-error" : "succeeded")],
  };
  for (const [name, [perSecond, respond]] of Object.entries(releases))
    it(`rejects ${name}`, () =>
      assertEnds("paused", respond, { ...options, perSecond, proxyCount: 3 }));

  for (const perSecond of [0, 10])
    it(`keeps every old replica for the whole period, at ${perSecond} requests a second`, async () => {
      await using site = await RoutedSite.deploy(GOOD, { ...options, perSecond });
      await site.run(295_000);
      assert.deepEqual(site.swarm.images("web").toSorted(), ["app:1", "app:1", "app:2"]);
      await site.run(30_000);
      assert.equal(site.status.state, "completed");
    });

  it("counts the requests of a period that is longer than the deadline", async () => {
    const respond: Application = ({ isNew }) => (isNew ? "client-error" : "succeeded");
    const quiet = { ...options, ...compareFor("1h"), perSecond: 0.01 };
    await using site = await RoutedSite.deploy(respond, quiet);
    await site.run(3_600_000);
    assert.equal(site.status.state, "paused", site.status.message);
  });
});

describe("the counts of a verdict [slow]", () => {
  it("remain in the status of a completed update", async () => {
    await using site = await RoutedSite.deploy(GOOD);
    assert.equal(await site.finish(), "completed");
    const [, failed, total] = COUNTS.exec(site.status.message) ?? assert.fail(site.status.message);
    assert.ok(failed === "0" && Number(total) >= 10, site.status.message);
  });

  it("follow a rejection as a clause of their own", async () => {
    const update = { FailureAction: "rollback" } as const;
    await using site = await RoutedSite.deploy(spoilHalf("failed"), { update });
    while (site.swarm.service("web").updateStatus?.state !== "rollback_started")
      await site.run(500);
    assert.match(site.status.message, COUNTS);
    const [verdict = ""] = site.status.message.split("; ");
    assert.equal(findRequestFailure({ message: verdict })?.Code, "revision-fails");
    assert.equal(await site.finish(), "rollback_completed");
    assert.match(site.status.message, COUNTS);
    assert.ok(findPart(readMessage(site.status), "request-counts"));
    assert.equal(findRequestFailure(site.status)?.Code, "revision-fails");
  });

  it("include the visitors who came after a rollout had continued without them", async () => {
    const broken = failIf(({ isNew, name }) => isNew && name !== PROBE);
    await using site = await RoutedSite.deploy(broken, { count: 1, perSecond: 0 });
    while (!site.swarm.service("web").updateStatus?.message.includes("0 of 0")) await site.run(500);
    site.perSecond = 20;
    assert.equal(await site.finish(), "completed");
    assert.match(site.status.message, /\((\d\d+) of \1 failed\)/);
  });
});
