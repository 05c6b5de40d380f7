import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { describe, it } from "node:test";
import { CancelledError } from "../../../src/lib/util/errors.ts";
import { CallCancellation } from "../../../src/server/cancel.ts";
import { SnapshotEndpoint } from "../../../src/server/endpoints/snapshot.ts";
import { until } from "../../support/until.ts";
import { READ, TestCluster, WRITE } from "./cluster.ts";

describe("concurrent restores", () => {
  it("all succeed, except one whose client disconnects from a follower after the upload [slow]", async (t) => {
    await using cluster = await TestCluster.start(2);
    const { backend } = cluster.followers[0] ?? assert.fail();
    const archive = await buffer((await backend.saveSnapshot({ options: READ })).chunks);
    const createRequest = () => ({ options: WRITE, body: Readable.from([archive]) });
    await Promise.all([1, 2, 3].map(() => backend.restoreSnapshot(createRequest())));

    const { generation } = cluster.leader.state;
    const client = new CallCancellation();
    const { restore } = SnapshotEndpoint.prototype;
    const { mock } = t.mock.method(
      SnapshotEndpoint.prototype,
      "restore",
      async function (this: SnapshotEndpoint, ...[{ body }, cancel]: Parameters<typeof restore>) {
        await buffer(body);
        client.fire();
        await until("the leader learns of the cancellation", () => cancel.fired);
        return restore.call(this, createRequest(), cancel);
      },
    );
    await assert.rejects(backend.restoreSnapshot(createRequest(), client.onCancel), CancelledError);
    await assert.rejects(async () => mock.calls[0]?.result, CancelledError);
    assert.equal(cluster.leader.state.generation, generation);
  });
});
