import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { setImmediate } from "node:timers/promises";
import { buildLanServerTags } from "../../../../src/cluster/gossip/index.ts";
import { startConfiguredJoins } from "../../../../src/daemon/roles/membership/joins.ts";
import { JobSupervisor } from "../../../../src/lib/platform/index.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { until } from "../../../support/until.ts";
import { createWarningLog } from "../../../support/warning-log.ts";

const INTERVAL_MS = 30_000;
const SERVER_TAGS = buildLanServerTags({ datacenter: "dc1", id: "id", port: 8300 });

/** Starts the joins of `s1`, which expects three servers. Servers have names that start with s. */
async function startServer(t: TestContext, names: string[], responding: number, settings = {}) {
  const site = { names, responding, joins: 0, isExhausted: false, printed: "", runs: 0 };
  const tried: string[] = [];
  const warnings: string[] = [];
  const logger = createWarningLog(warnings);
  const scope = new Scope();
  t.after(() => scope[Symbol.asyncDispose]());
  const clock = new ManualClock();
  const lan = {
    name: "s1",
    members: () =>
      site.names.map((name) => ({
        name,
        ip: "127.0.0.1",
        status: "alive",
        tags: name.startsWith("s") ? SERVER_TAGS : new Map(),
      })),
    join: async (addresses: readonly string[]) => {
      if (addresses.length === 0) return { joined: 0, errors: [] };
      tried.push(...addresses);
      site.joins++;
      return { joined: site.responding, errors: [] };
    },
  };
  const join = { startJoin: [], retryJoin: ["s2"], retryIntervalMs: INTERVAL_MS, retryMax: 2 };
  const run = async () => {
    site.runs++;
    return { exitCode: 0, output: { retained: Buffer.from(site.printed) } };
  };
  await startConfiguredJoins({
    config: { join: { ...join, lookups: [], ...settings }, bootstrapExpect: 3 },
    platform: {
      clock,
      jobs: new JobSupervisor(clock),
      log: { logger },
      web: {},
      processes: { run },
    },
    pools: { lan },
    scope,
    onExhausted: () => {
      site.isExhausted = true;
    },
  } as unknown as Parameters<typeof startConfiguredJoins>[0]);
  await setImmediate();
  const pass = async (ms: number) => {
    for (const end = clock.now() + ms; clock.now() < end; await setImmediate())
      clock.advanceTo(clock.now() + 500);
  };
  return { site, pass, tried, warnings };
}

describe("retry_join", () => {
  it("joins once even if other members have found the agent first", async (t) => {
    const { site, pass } = await startServer(t, ["s1", "s2", "s3"], 1);
    await pass(3 * INTERVAL_MS);
    assert.equal(site.joins, 1);
  });

  it("retries quickly until the expected servers are known, but not after one fails", async (t) => {
    const { site, pass } = await startServer(t, ["s1", "client", "s2"], 1);
    await pass(500);
    assert.equal(site.joins, 2);
    site.names.push("s3");
    await pass(1_000);
    site.names.pop();
    await pass(3 * INTERVAL_MS);
    assert.equal(site.joins, 3);
    site.names = ["s1"];
    await pass(INTERVAL_MS);
    assert.equal(site.joins, 4);
  });

  it("gives up after retry_max full intervals, unless the agent has met a member", async (t) => {
    for (const names of [["s1"], ["s1", "client"]]) {
      const { site, pass } = await startServer(t, names, 0);
      await pass(INTERVAL_MS - 500);
      assert.equal(site.isExhausted, false);
      await pass(500);
      assert.equal(site.isExhausted, names.length === 1);
    }
  });
});

describe("retry_join with a lookup", () => {
  const lookups = [{ kind: "exec", command: ["servers"], redacted: "exec=servers" }];

  it("logs and retries a failed lookup, which does not count toward retry_max", async (t) => {
    const { site, pass, warnings } = await startServer(t, ["s1"], 0, { retryJoin: [], lookups });
    await until("four logged attempts", async () => {
      await pass(INTERVAL_MS);
      return warnings.length >= 4;
    });
    assert.equal(site.isExhausted, false);
    assert.deepEqual([...new Set(warnings)], ["Failed to look up addresses to join"]);
    site.printed = "127.0.0.2";
    await until("the agent gives up", async () => {
      await pass(INTERVAL_MS);
      return site.isExhausted;
    });
  });

  it("looks the addresses up again only after the servers are lost", async (t) => {
    const { site, pass, tried } = await startServer(t, ["s1", "s2", "s3"], 1, { lookups });
    await until("the first lookup", () => site.runs > 0);
    await pass(2 * INTERVAL_MS);
    assert.deepEqual([site.runs, tried], [1, ["s2"]]);
    site.names = ["s1"];
    site.printed = "127.0.0.7";
    await pass(INTERVAL_MS);
    await until("the second lookup", () => tried.length > 2);
    assert.deepEqual(tried, ["s2", "s2", "127.0.0.7"]);
  });
});
