// Releases that the failure rates alone would approve.
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { type Application, failIf, PROBE, RoutedSite } from "../support/routed-site.ts";

const RELEASES = Number(process.env["RELEASES"] ?? 20);
const ORDER = "POST /orders";
const SITE = {
  count: 2,
  isCompose: true,
  update: { Order: "start-first" },
  getName: (sequence: number) => (sequence % 7 === 0 ? ORDER : PROBE),
} as const;
const GOOD = failIf(() => false);
const BROKEN = failIf(({ isNew }) => isNew);
const BROKEN_ORDERS = failIf(({ isNew, name }) => isNew && name === ORDER);

function countOld(site: RoutedSite): number {
  return site.swarm.images("web").filter((image) => image === "app:1").length;
}

describe("a release is rejected while all old replicas serve [slow]", () => {
  const releases: Readonly<Record<string, readonly [number, Application, RegExp]>> = {
    "500 for every page, with a visitor every 35 s": [
      1 / 35,
      BROKEN,
      /answers GET shop.test\/ with status 500, and the old one with 200|failed GET \/ 3 times/,
    ],
    "500 for every page, without visitors": [0, BROKEN, /with status 500/],
    "400 for every page": [4, ({ isNew }) => (isNew ? "client-error" : "succeeded"), /status 400/],
    "500 for every order": [5, BROKEN_ORDERS, /failed POST \/… \d+ times in a row|failed \d+% of/],
    "500 where the old one has no page": [
      0,
      ({ isNew }) => (isNew ? "failed" : "client-error"),
      /status 500, and the old one with 400/,
    ],
  };
  for (const [name, [perSecond, respond, cause]] of Object.entries(releases))
    it(`if it answers with ${name}`, async () => {
      for (let seed = 0; seed < RELEASES; seed++) {
        const varied = { seed, proxyCount: 1 + (seed % 3), hasHealthCheck: seed % 2 === 0 };
        await using site = await RoutedSite.deploy(respond, { ...SITE, ...varied, perSecond });
        assert.equal(await site.finish(), "paused", `seed ${seed}: ${site.status.message}`);
        assert.match(site.status.message, cause, `seed ${seed}`);
        assert.doesNotMatch(site.status.message, /orders/, "a visitor's path can hold a secret");
        assert.deepEqual([site.routedImages, countOld(site)], [["app:1"], 2]);
      }
    });

  it("at the deadline, if it never answers", async () => {
    const respond: Application = ({ isNew }) => (isNew ? "refused" : "succeeded");
    await using site = await RoutedSite.deploy(respond, { ...SITE, perSecond: 0 });
    await site.run(590_000);
    assert.equal(site.status.state, "updating");
    assert.equal(await site.finish(), "paused");
    assert.match(site.status.message, /does not answer GET shop.test\//);
    assert.equal(countOld(site), 2);
  });
});

describe("an order that has failed only on the new revision [slow]", () => {
  async function failOneOrder(): Promise<RoutedSite> {
    let hasFailed = false;
    const site = await RoutedSite.deploy(
      (visit) => {
        if (hasFailed || BROKEN_ORDERS(visit) === "succeeded") return "succeeded";
        hasFailed = true;
        site.perSecond = 0;
        return "failed";
      },
      { ...SITE, perSecond: 5 },
    );
    await site.run(300_000);
    assert.deepEqual([hasFailed, site.status.state, countOld(site)], [true, "updating", 2]);
    return site;
  }

  it("keeps the old replicas until an order succeeds", async () => {
    await using site = await failOneOrder();
    site.perSecond = 5;
    await site.run(60_000);
    assert.equal(site.status.state, "completed");
  });

  it("completes if the request that failed once is not repeated", async () => {
    await using site = await failOneOrder();
    assert.equal(await site.finish(), "completed");
  });
});

describe("a rejected release that is deployed again without visitors [slow]", () => {
  for (const [cause, respond, perSecond, state] of [
    ["route", BROKEN, 0, "completed"],
    ["orders", BROKEN_ORDERS, 5, "paused"],
  ] as const)
    it(`ends as ${state}, if its ${cause} had failed and its route works now`, async () => {
      await using site = await RoutedSite.deploy(respond, { ...SITE, perSecond });
      assert.equal(await site.finish(), "paused");
      site.respond = GOOD;
      site.perSecond = 0;
      await site.run(90_000);
      site.retry();
      assert.equal(await site.finish(), state);
    });
});

describe("a release on a site without visitors [slow]", () => {
  it("is rejected although its only replica was stopped first", async () => {
    await using site = await RoutedSite.deploy(BROKEN, { count: 1, perSecond: 0 });
    assert.equal(await site.finish(), "paused");
  });

  it("completes soon if no proxy sends probes", async () => {
    await using site = await RoutedSite.deploy(GOOD, { ...SITE, perSecond: 0, canProbe: false });
    await site.run(30_000);
    assert.equal(site.status.state, "completed");
  });
});
