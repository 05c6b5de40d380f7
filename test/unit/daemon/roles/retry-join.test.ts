import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { setImmediate } from "node:timers/promises";
import { buildLanServerTags } from "../../../../src/cluster/gossip/index.ts";
import { startConfiguredJoins } from "../../../../src/daemon/roles/membership/joins.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { createWarningLog } from "../../../support/warning-log.ts";

const INTERVAL_MS = 30_000;
const SERVER_TAGS = buildLanServerTags({ datacenter: "dc1", id: "id", port: 8300 });

/** Starts the joins of `s1`, which expects three servers. Servers have names that start with s. */
async function startServer(t: TestContext, names: string[], responding: number) {
  const site = { names, responding, joins: 0, isExhausted: false };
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
    join: async () => {
      site.joins++;
      return { joined: site.responding, errors: [] };
    },
  };
  const join = { startJoin: [], retryJoin: ["s2"], retryIntervalMs: INTERVAL_MS, retryMax: 2 };
  await startConfiguredJoins({
    config: { join, bootstrapExpect: 3 },
    platform: { clock, log: { logger: createWarningLog() } },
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
  return { site, pass };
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
