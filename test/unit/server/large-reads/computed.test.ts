import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { FLOW_LEVELS } from "../../../../src/lib/platform/flow/levels.ts";
import { FairQueue } from "../../../../src/lib/platform/index.ts";
import { CancelledError } from "../../../../src/lib/util/errors.ts";
import { until } from "../../../support/until.ts";
import { LargeCluster } from "./large-cluster.ts";

/** Occupies every slot of a queue. The returned function makes those reads fail. */
function occupySlots(queue: FairQueue): () => void {
  let release = (): void => {};
  const held = new Promise((_resolve, reject) => {
    release = () => reject(new Error("released"));
  });
  for (let slot = 0; slot < FLOW_LEVELS.computed.capacity; slot++)
    void assert.rejects(
      queue.run({ caller: String(slot) }, () => held),
      /released/,
    );
  return release;
}

describe("a computed read that is waiting [slow]", () => {
  let cluster: LargeCluster;
  before(async () => {
    cluster = await LargeCluster.start();
  });
  after(() => cluster[Symbol.asyncDispose]());

  for (const [target, kind] of [
    ["internal/ui/overview", "overview"],
    ["query/web/execute", "prepared query"],
    ["usage/tasks", "Usage.Tasks"],
  ] as const)
    for (const server of ["leader", "follower"] as const)
      it(`is dropped when a client of ${target} disconnects from a ${server}`, async (t) => {
        const port = cluster.ports[server];
        const run = t.mock.method(FairQueue.prototype, "run");
        const findRead = () => run.mock.calls.find((call) => call.arguments[0].kind === kind);
        const response = await cluster.fetch(target, {}, port);
        assert.equal(response.status, 200, await response.text());
        const first = findRead() ?? assert.fail("the read is not limited");
        t.after(occupySlots(first.this as FairQueue));
        run.mock.resetCalls();

        const client = new AbortController();
        const request = assert.rejects(cluster.fetch(target, { signal: client.signal }, port));
        await until("the read is waiting", () => findRead() !== undefined);
        client.abort();
        await request;
        await assert.rejects(async () => findRead()?.result, CancelledError);
      });
});
