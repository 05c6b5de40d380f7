import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { removePeer } from "../../../../src/api/consul/remove-peer.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { TestCluster, WRITE } from "../cluster.ts";

describe("a change of the Raft peers [slow]", () => {
  for (const hasEffect of [true, false])
    it(`succeeds if its first attempt fails ${hasEffect ? "after" : "before"} the commit`, async (t) => {
      await using cluster = await TestCluster.start(2);
      const { raft } = cluster.leader;
      const { backend } = cluster.followers[0] ?? assert.fail();
      const { rpcAddress: address } = await cluster.add(3);
      const commit = raft.changeMembership.bind(raft);
      const failing = new Set(["add-learner", "remove"]);
      t.mock.method(raft, "changeMembership", async (change: Parameters<typeof commit>[0]) => {
        if (!failing.delete(change.kind)) return commit(change);
        if (hasEffect) await commit(change);
        throw new KvorumError("leadership-lost", "leadership lost");
      });
      const countServers = () => raft.status().configuration.servers.length;
      const remove = () =>
        removePeer(backend, { id: "", address, byAddress: true, options: WRITE });

      await backend.call("Operator.RaftAddPeer", { address, options: WRITE });
      assert.equal(countServers(), 3);
      await remove();
      assert.deepEqual([countServers(), failing.size], [2, 0]);
      await assert.rejects(remove(), { code: "unknown-server" });
    });
});
