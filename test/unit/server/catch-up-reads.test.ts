import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { utf8ToByteString } from "../../../src/lib/util/byte-string.ts";
import { until } from "../../support/until.ts";
import { createServerConfig, READ, TestCluster, WRITE } from "./cluster.ts";

const options = { ...READ, consistency: "stale" } as const;
const key = utf8ToByteString("last");

describe("stale reads on a new server", () => {
  it("fail without a leader, instead of reporting an empty store", async () => {
    await using cluster = new TestCluster();
    const { backend } = await cluster.add(1, { rpcHoldTimeoutMs: 10 });

    await assert.rejects(async () => backend.call("KV.Get", { key, options }), {
      code: "no-leader",
    });
    await assert.rejects(backend.saveSnapshot({ options }), { code: "no-leader" });
  });

  it("include every earlier write while the server catches up [slow]", async () => {
    await using cluster = await TestCluster.start(1);
    const { leader } = cluster;
    for (const name of [...Array(20).keys(), "last"]) {
      const value = Buffer.alloc(name === "last" ? 1 : 400_000);
      await leader.backend.call("KV.Apply", {
        write: { verb: "set", key: utf8ToByteString(`${name}`), value, flags: 0n },
        options: WRITE,
      });
    }
    const { commitIndex } = leader.raft.status();
    const { backend, raft, rpcAddress } = await cluster.add(2, { rpcHoldTimeoutMs: 60_000 });

    const readUntilCaughtUp = async (): Promise<void> => {
      do {
        await setImmediate();
        if (raft.status().leader === undefined) continue;
        assert.equal((await backend.call("KV.Get", { key, options })).value?.key, key);
      } while (raft.status().appliedIndex < commitIndex);
    };
    await Promise.all([
      leader.backend.call("Operator.RaftAddPeer", { address: rpcAddress, options: WRITE }),
      readUntilCaughtUp(),
    ]);
  });
});

describe("a server that has received the log but not applied it", () => {
  it("is unhealthy and gives no overview until it has caught up [slow]", async (t) => {
    const autopilot = { ...createServerConfig(1).autopilot, maxTrailingLogs: 0 };
    await using cluster = await TestCluster.start(1, { autopilot });
    const { leader } = cluster;
    const { backend, raft, rpcAddress } = await cluster.add(2, { rpcHoldTimeoutMs: 10 });
    const getStatus = raft.status.bind(raft);
    const lag = t.mock.method(raft, "status", () => ({ ...getStatus(), appliedIndex: 0 }));
    await leader.backend.call("Operator.RaftAddPeer", { address: rpcAddress, options: WRITE });
    const getHealth = async () =>
      (await leader.backend.call("Operator.AutopilotHealth", { options: READ })).servers.find(
        ({ name }) => name === "s2",
      );
    const getOverview = async () =>
      backend.call("Internal.Overview", { service: "", workloads: false, options: WRITE });

    await until(
      "autopilot has seen the whole log",
      async () => (await getHealth())?.lastIndex === leader.raft.status().lastLogIndex,
    );
    assert.equal((await getHealth())?.healthy, false);
    await assert.rejects(getOverview(), /catching up/);
    lag.mock.restore();
    await until("the server is healthy", async () => (await getHealth())?.healthy);
    assert.equal((await getOverview()).Partial, false);
  });
});
