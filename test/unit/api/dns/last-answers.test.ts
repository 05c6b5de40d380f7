import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { setImmediate } from "node:timers/promises";
import { MAX_ANSWER_BYTES } from "../../../../src/agent/answers/limits.ts";
import type { DnsSettings } from "../../../../src/api/dns/index.ts";
import { LAST_ANSWER_DELAY_MS, MAX_LAST_ANSWER_AGE_MS } from "../../../../src/api/dns/limits.ts";
import { LookupResolver } from "../../../../src/api/dns/lookup-resolver.ts";
import { ResponseDependencyTracker } from "../../../../src/api/dns/response-dependencies.ts";
import { type ErrorCode, KvorumError } from "../../../../src/lib/util/errors.ts";
import type { InstanceWithChecks } from "../../../../src/model/index.ts";
import { queryDns } from "../../../support/dns/client.ts";
import {
  buildInstances,
  createUntrackedStore,
  SETTINGS,
  TestDns,
} from "../../../support/dns/servers.ts";
import { ManualClock } from "../../../support/manual-clock.ts";

/** Returns a response whose index is its number of instances. */
function buildResult(count: number, lastContactMs = 0, knownLeader = true) {
  return {
    value: buildInstances("web", count),
    meta: { index: count, lastContactMs, knownLeader },
  };
}
type Response = ReturnType<typeof buildResult>;

function setUp(changes: Partial<DnsSettings> = {}, datacenter = "dc1") {
  const clock = new ManualClock();
  const dead = new Set<string>();
  const members = { member: (name: string) => ({ status: dead.has(name) ? "failed" : "alive" }) };
  const servers = { response: undefined as Response | Promise<Response> | undefined };
  const call = async () => {
    return servers.response ?? Promise.reject(new KvorumError("no-leader", "failed"));
  };
  const counter = { add() {} };
  const resolver = new LookupResolver({
    identity: { datacenter: "dc1", nodeName: "self" },
    backend: { call },
    getToken: () => "",
    answers: createUntrackedStore(clock),
    members,
    metrics: { lastAnswers: counter, staleQueries: counter },
    logger: { warn() {} },
    clock,
  } as never);
  const settings = { ...SETTINGS, ...changes };
  /** Counts the instances in the answer. Without a response, the servers fail. */
  const count = async (response?: Response | Promise<Response>, service = "web") => {
    servers.response = response;
    const lookup = { kind: "instances", service, tag: "", connect: false, datacenter } as const;
    const found = await resolver.find(lookup, settings, new ResponseDependencyTracker());
    return found.kind === "instances" ? found.instances.length : found.kind;
  };
  const respondAt = (ms: number, instances: number) =>
    new Promise<Response>((resolve) => clock.after(ms, () => resolve(buildResult(instances))));
  return { clock, dead, count, respondAt };
}

describe("last DNS answers", () => {
  it("are served when the servers are late, and then without waiting", async () => {
    const { clock, count, respondAt } = setUp();
    await count(buildResult(2));
    const late = count(respondAt(60_000, 3));
    clock.advanceTo(LAST_ANSWER_DELAY_MS);
    assert.equal(await late, 2);
    assert.equal(await count(), 2);
    assert.equal(await count(respondAt(60_000, 3)), 2);
  });

  it("need no timer for each lookup that the servers answer in time", async () => {
    const { clock, count } = setUp();
    for (let ms = 0; ms < LAST_ANSWER_DELAY_MS; ms += 100) {
      clock.advanceTo(ms);
      await count(buildResult(2));
    }
    assert.equal(clock.timers, 1);
  });

  it("are served on time for a lookup that starts after another", async () => {
    const { clock, count, respondAt } = setUp();
    for (const _ of [1, 2]) await count(buildResult(2));
    clock.advanceTo(400);
    const late = count(respondAt(60_000, 3));
    clock.advanceTo(400 + LAST_ANSWER_DELAY_MS);
    assert.equal(await late, 2);
  });

  it("are not replaced by an older response that arrives later", async () => {
    const { clock, count, respondAt } = setUp();
    const older = count(respondAt(2_000, 1));
    clock.advanceTo(1_000);
    await count(buildResult(2));
    clock.advanceTo(2_000);
    await older;
    await setImmediate();
    assert.equal(await count(), 2);
  });

  for (const [name, settings, maxAgeMs] of [
    ["a day", {}, MAX_LAST_ANSWER_AGE_MS],
    ["max_stale", { maxStaleMs: 5_000 }, 5_000],
    ["cache_max_age", { useCache: true, cacheMaxAgeMs: 7_000 }, 7_000],
  ] as const)
    it(`expire after ${name}, including the server's own staleness`, async () => {
      const { clock, count } = setUp(settings);
      await count(buildResult(2, 1_000));
      clock.advanceTo(maxAgeMs - 1_001);
      assert.equal(await count(), 2);
      clock.advanceTo(maxAgeMs - 1_000);
      assert.equal(await count(), "failed");
    });

  it("are not served with allow_stale off", async () => {
    const { count } = setUp({ allowStale: false });
    await count(buildResult(2));
    assert.equal(await count(), "failed");
  });

  it("omit dead nodes of this datacenter only, and fail if no node is left", async () => {
    for (const [datacenter, expected] of Object.entries({ dc1: [1, "failed"], dc2: [2, 2] })) {
      const { dead, count } = setUp({}, datacenter);
      await count(buildResult(2));
      for (const [at, result] of expected.entries()) {
        dead.add(`node-${at}`);
        assert.equal(await count(), result);
      }
    }
  });

  it("omit dead nodes from the answer of a server without a leader too", async () => {
    const { dead, count } = setUp();
    dead.add("node-0");
    assert.equal(await count(buildResult(2)), 2);
    assert.equal(await count(buildResult(2, 0, false)), 1);
    assert.equal(await count(buildResult(2, 6_000)), 1);
  });

  for (const [settings, reuseMs] of [
    [{}, 0],
    [{ useCache: true }, 1_000],
    [{ useCache: true, cacheMaxAgeMs: 7_000 }, 7_000],
  ] as const)
    it(`are reused for ${reuseMs} ms for another datacenter with ${JSON.stringify(settings)}`, async () => {
      const { clock, count } = setUp(settings, "dc2");
      await count(buildResult(1));
      clock.advanceTo(Math.max(0, reuseMs - 1));
      assert.equal(await count(buildResult(2)), reuseMs > 0 ? 1 : 2);
      clock.advanceTo(reuseMs);
      assert.equal(await count(buildResult(3)), 3);
    });

  it("are evicted by size, but not by empty answers", async () => {
    const { count } = setUp();
    const hugeKey = "x".repeat(MAX_ANSWER_BYTES.dns / 2);
    await count(buildResult(2));
    await count(buildResult(0), hugeKey);
    assert.equal(await count(), 2);
    await count(buildResult(1), hugeKey);
    assert.equal(await count(), "failed");
  });

  it("are counted, unless the servers have rejected the token", async () => {
    for (const [code, expected] of [
      ["no-leader", 1],
      ["permission-denied", 0],
    ] as const) {
      let failure: ErrorCode | undefined;
      await using dns = await TestDns.start({
        get web() {
          if (failure !== undefined) throw new KvorumError(failure, "failed");
          return buildInstances("web", 1);
        },
      });
      const query = { server: "127.0.0.1", port: dns.port, text: "A web.service.consul" };
      await queryDns(query);
      failure = code;
      assert.equal((await queryDns(query))?.answer.length, expected);
      assert.equal(await dns.getCounter("last_answers"), expected);
    }
  });
});

describe("last DNS answers that the agent knows to be outdated", () => {
  const place = (node: string, address: string): readonly InstanceWithChecks[] =>
    buildInstances("pg", 1).map((one) => ({
      ...one,
      node: { ...one.node, node, address },
      service: { ...one.service, address: "", tags: ["Main"] },
    }));

  async function start(t: TestContext, settings: Partial<DnsSettings> = {}) {
    const own = {
      checkId: "pg",
      status: "passing",
      isDeregistered: false,
      instances: [] as readonly InstanceWithChecks[],
    };
    let stored: readonly InstanceWithChecks[] | undefined;
    const catalog = {
      get pg() {
        if (stored === undefined) throw new KvorumError("no-leader", "failed");
        return stored;
      },
    };
    const registrations = {
      services: () => own.instances.map(({ service }) => service),
      service: () => (own.isDeregistered ? undefined : {}),
      checksOf: () => [own],
    };
    const members = { member: () => ({ status: "alive" }) };
    const dns = await TestDns.start(catalog, settings, { members, registrations });
    t.after(() => dns[Symbol.asyncDispose]());
    /** Returns the response as text. Without `instances`, the servers fail. */
    const ask = async (name: string, instances?: typeof stored): Promise<string> => {
      stored = instances;
      const text = `A ${name}.service.consul`;
      return JSON.stringify(await queryDns({ server: "127.0.0.1", port: dns.port, text }));
    };
    return { own, ask };
  }

  for (const [older, newer] of [
    ["main.pg", "pg"],
    ["pg", "main.pg"],
  ] as const)
    it(`give ${older} the address that ${newer} has returned since`, async (t) => {
      for (const before of [place("a", "10.0.0.1"), []]) {
        const { ask } = await start(t);
        await ask(older, before);
        await ask(newer, place("b", "10.0.0.2"));
        assert.deepEqual((await ask(older)).match(/10\.0\.0\.\d/g), ["10.0.0.2"]);
      }
    });

  it("omit a local instance while it is critical", async (t) => {
    const { own, ask } = await start(t);
    await ask("pg", [...place("self", "10.0.0.1"), ...place("b", "10.0.0.2")]);
    own.status = "critical";
    assert.deepEqual((await ask("pg")).match(/10\.0\.0\.\d/g), ["10.0.0.2"]);
    own.status = "passing";
    assert.match(await ask("pg"), /10\.0\.0\.1/);
  });

  for (const failOpen of [false, true])
    it(`omit a deregistered local instance, ${failOpen ? "with" : "without"} fail_open`, async (t) => {
      const { own, ask } = await start(t, { failOpen });
      await ask("pg", place("self", "10.0.0.1"));
      own.isDeregistered = true;
      assert.match(await ask("pg"), /SERVFAIL/);
    });

  it("fail open for a critical local instance, unless it is in maintenance mode", async (t) => {
    const { own, ask } = await start(t, { failOpen: true });
    await ask("pg", place("self", "10.0.0.1"));
    own.status = "critical";
    assert.match(await ask("pg"), /10\.0\.0\.1/);
    own.checkId = "_node_maintenance";
    assert.match(await ask("pg"), /SERVFAIL/);
  });

  it("do not deny a service that was registered locally", async (t) => {
    const { own, ask } = await start(t);
    await ask("pg", []);
    assert.match(await ask("pg"), /NXDOMAIN/);
    own.instances = place("self", "10.0.0.1");
    assert.match(await ask("pg"), /SERVFAIL/);
  });
});
