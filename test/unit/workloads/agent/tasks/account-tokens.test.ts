import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { JobSupervisor, type Logger } from "../../../../../src/lib/platform/index.ts";
import { KvorumError } from "../../../../../src/lib/util/errors.ts";
import { AccountTokenCache } from "../../../../../src/workloads/agent/tasks/account-tokens.ts";
import { ManualClock } from "../../../../support/manual-clock.ts";
import { supervisedTask } from "./supervised.ts";

/** Creates a cache for a token of ten minutes. The leader responds with `leader.token`. */
function createCache() {
  const clock = new ManualClock();
  const leader: { token: string | undefined; calls: number } = { token: "first", calls: 0 };
  const jobs = new JobSupervisor(clock);
  const disk = { isFull: false };
  const written: string[] = [];
  const file = { Path: "token", Mode: 0o644, Account: "app", LifetimeSeconds: 600 };
  const task = supervisedTask({ Volumes: [{ Name: "api", Files: [], Tokens: [file] }] });
  const fetchTokens = async (): Promise<readonly string[]> => {
    leader.calls += 1;
    if (leader.token === undefined) throw new KvorumError("no-leader", "No cluster leader");
    return [leader.token];
  };
  const logger = { debug: () => undefined } as unknown as Logger;
  const cache: AccountTokenCache = new AccountTokenCache(
    task,
    { clock, jobs, logger, fetchTokens },
    async () => {
      if (disk.isFull) throw new KvorumError("disk", "no space");
      written.push(...(await cache.get()));
    },
  );
  const advance = async (ms: number): Promise<void> => {
    clock.advanceTo(clock.now() + ms);
    await setImmediate();
  };
  return { jobs, disk, cache, clock, leader, written, advance };
}

describe("a task's service account tokens", () => {
  it("are refreshed after half of their lifetime, whatever the wall clock says", async () => {
    const { cache, clock, leader, written, advance } = createCache();
    await Promise.all([cache.get(), cache.get()]);
    leader.token = "second";
    clock.wallOffsetMs = 86_400_000;
    await advance(299_000);
    assert.deepEqual([await cache.get(), leader.calls], [["first"], 1]);
    await advance(1_000);
    assert.deepEqual(written, ["second"]);
    cache[Symbol.dispose]();
    await advance(3_600_000);
    assert.equal(leader.calls, 2);
  });

  it("stay available while there is no leader, and are replaced soon afterward", async () => {
    const { cache, leader, written, advance } = createCache();
    await cache.get();
    leader.token = undefined;
    for (let minute = 0; minute < 20; minute++) await advance(60_000);
    assert.deepEqual(await cache.get(), ["first"]);
    leader.token = "second";
    await advance(30_000);
    assert.deepEqual(written, ["second"]);
  });

  it("are retried and reported as an overdue job while they cannot be written", async () => {
    const { cache, jobs, disk, written, advance } = createCache();
    await cache.get();
    disk.isFull = true;
    await advance(300_000);
    await advance(30_000);
    assert.deepEqual(jobs.listOverdue()[0]?.fault, { kind: "failing", error: "no space" });
    disk.isFull = false;
    await advance(30_000);
    assert.deepEqual([written, jobs.listOverdue()], [["first"], []]);
    cache[Symbol.dispose]();
    assert.deepEqual(jobs.list(), []);
  });

  it("make a container wait for the leader, but not for a missing account", async () => {
    const { cache, leader, written, advance } = createCache();
    leader.token = undefined;
    await assert.rejects(cache.get(), { isWaitingForData: true, message: /No cluster leader/ });
    leader.token = "";
    assert.deepEqual(await cache.get(), [""]);
    leader.token = "first";
    await advance(1_000);
    assert.deepEqual(written, ["first"]);
  });
});
