import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { CancelledError } from "../../../../src/lib/util/errors.ts";
import {
  MAX_COMPUTED_READS_PER_KIND,
  MAX_WAITING_COMPUTED_READS,
  READ_STREAM_QUEUE_MS,
} from "../../../../src/server/limits.ts";
import { ComputedReadLimiter } from "../../../../src/server/reads/computed-reads.ts";
import { until } from "../../../support/until.ts";
import { LargeCluster } from "./large-cluster.ts";

const BUSY = { code: "too-many-requests" };

/** Occupies every slot of a kind. The returned function makes those reads fail. */
function occupySlots(limiter: ComputedReadLimiter, kind: string): () => void {
  let release = (): void => {};
  const held = new Promise((_resolve, reject) => {
    release = () => reject(new Error("released"));
  });
  for (let slot = 0; slot < MAX_COMPUTED_READS_PER_KIND; slot++)
    void assert.rejects(
      limiter.run(kind, undefined, () => held),
      /released/,
    );
  return release;
}

describe("ComputedReadLimiter", () => {
  it("bounds the running and waiting reads of a kind, without delaying other kinds", async () => {
    const limiter = new ComputedReadLimiter({ now: () => 0 });
    const release = occupySlots(limiter, "a");
    let started = 0;
    const read = () => limiter.run("a", undefined, () => started++);
    const waiting = Array.from({ length: MAX_WAITING_COMPUTED_READS }, read);
    await assert.rejects(read(), BUSY);
    assert.equal(await limiter.run("b", undefined, () => "done"), "done");
    await setImmediate();
    assert.equal(started, 0);
    release();
    assert.deepEqual(await Promise.all(waiting), [...waiting.keys()]);
  });

  it("rejects a read whose turn comes too late, and frees the slots", async () => {
    let now = 0;
    const limiter = new ComputedReadLimiter({ now: () => now });
    const release = occupySlots(limiter, "a");
    const late = limiter.run("a", undefined, () => "done");
    now = READ_STREAM_QUEUE_MS;
    release();
    await assert.rejects(late, BUSY);
    assert.equal(await limiter.run("a", undefined, () => "done"), "done");
  });
});

describe("a computed read that is waiting", () => {
  let cluster: LargeCluster;
  before(async () => {
    cluster = await LargeCluster.start();
  });
  after(() => cluster[Symbol.asyncDispose]());

  for (const target of ["internal/ui/overview", "query/web/execute", "usage/tasks"])
    for (const server of ["leader", "follower"] as const)
      it(`is dropped when a client of ${target} disconnects from a ${server}`, async (t) => {
        const port = cluster.ports[server];
        const run = t.mock.method(ComputedReadLimiter.prototype, "run");
        const response = await cluster.fetch(target, {}, port);
        assert.equal(response.status, 200, await response.text());
        const first = run.mock.calls[0] ?? assert.fail("the read is not limited");
        t.after(occupySlots(first.this as ComputedReadLimiter, first.arguments[0]));
        run.mock.resetCalls();

        const client = new AbortController();
        const request = assert.rejects(cluster.fetch(target, { signal: client.signal }, port));
        await until("the read is waiting", () => run.mock.callCount() > 0);
        client.abort();
        await request;
        await assert.rejects(async () => run.mock.calls[0]?.result, CancelledError);
      });
});
