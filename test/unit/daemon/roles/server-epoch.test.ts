import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  type ServerEpochParts,
  ServerEpochTracker,
} from "../../../../src/daemon/roles/history/server-epoch.ts";
import type { NodeOptions } from "../../../../src/daemon/roles/options.ts";
import { voters } from "../../cluster/storage/fixture.ts";

const OWN_EPOCH = "c.1";
const END = { term: 2, index: 10 };
const CONTAINING = {
  ancestors: [{ epoch: OWN_EPOCH, committed: END, termEnds: [] }],
  released: [],
};
const RELEASING = { ancestors: [], released: [{ serverId: "self", epoch: OWN_EPOCH, end: END }] };
const RECOVERED_LEADER = { epoch: "c.2", raft: { role: "leader" } };

interface ServerOptions {
  /** Makes the server start without its files, and overrides fields of their description. */
  readonly unused?: object;
  /** The content of the server's `epoch.json`. */
  readonly stored?: ServerEpochParts["stored"];
  readonly isDiskFull?: boolean;
  /** True if gossip has not brought the peers' epochs. */
  readonly lacksTags?: boolean;
}

/** Runs one epoch check against peers that report these statuses, and returns its effects. */
async function checkEpochs(statuses: readonly object[], options: ServerOptions = {}) {
  const peers = statuses.map((status, at) => ({
    name: `peer${at}`,
    address: `peer${at}`,
    lastIndex: 20,
    ...status,
  }));
  const unused = options.unused && {
    epoch: OWN_EPOCH,
    end: END,
    isEndKnown: true,
    isCovered: true,
    ...options.unused,
  };
  const actions: string[] = [];
  const written = new Map<string, string>();
  const raft = {
    fault: undefined as object | undefined,
    status: () => ({
      id: "self",
      term: unused ? 0 : END.term,
      lastLogIndex: unused ? 0 : END.index,
      configuration: unused
        ? { servers: [] }
        : { epoch: OWN_EPOCH, servers: voters(["self", "peer0", "peer1"]) },
    }),
    followEpoch: (epoch: string) => actions.push(`follow ${epoch}`),
    markReplaced: (cause: string) => {
      raft.fault = { kind: "replaced", cause };
    },
  };
  const files = {
    replace: async (path: string, content: Buffer) => {
      if (options.isDiskFull) throw new Error(`Cannot write ${path}`);
      written.set(path, String(content));
    },
  };
  const restart = async (whileStopped: () => Promise<void>) => {
    actions.push("restart");
    await whileStopped();
  };
  const node = { config: { dataDir: "data" }, platform: { files }, restart };
  const parts = {
    raft,
    storage: { id: "self", unused },
    rpc: { call: async (peer: { name: string }) => peers.find(({ name }) => name === peer.name) },
    stored: options.stored,
    listPeers: () =>
      peers.map((peer) => (options.lacksTags ? { ...peer, epoch: undefined } : peer)),
  };
  await using tracker = new ServerEpochTracker(
    node as unknown as NodeOptions,
    parts as unknown as ServerEpochParts,
  );
  const faultAtStart = raft.fault;
  await tracker.update();
  return {
    actions,
    faultAtStart,
    isCovered: unused?.isCovered,
    rivals: tracker.rivals,
    absent: tracker.listAbsentPeers(),
    marker: written.get("data/raft/replaced"),
    record: JSON.parse(written.get("data/epoch.json") ?? "{}"),
  };
}

describe("the epoch check of a server that uses its log", () => {
  it("records a later recovery, and restarts without its files", async () => {
    const { actions, marker, record } = await checkEpochs([RECOVERED_LEADER]);
    assert.deepEqual([actions, marker], [["restart"], "recovery"]);
    assert.deepEqual([record.own, record.newest], [OWN_EPOCH, "c.2"]);
  });

  it("fails if it cannot record the epoch", async () => {
    await assert.rejects(checkEpochs([], { isDiskFull: true }), /Cannot write data\/epoch\.json/);
  });

  it("stops using its log at startup if it has recorded a later recovery", async () => {
    const { faultAtStart } = await checkEpochs([], { stored: { newest: "c.2" } });
    assert.deepEqual(faultAtStart, { kind: "replaced", cause: "recovery" });
  });

  it("restarts if an unrelated cluster has released its log", async () => {
    const { actions } = await checkEpochs([{ epoch: "other.0", lineage: RELEASING }]);
    assert.deepEqual(actions, ["restart"]);
  });

  it("keeps its log beside an earlier epoch, and reports an unrelated one", async () => {
    const { actions, rivals, record } = await checkEpochs([{ epoch: "c.0" }, { epoch: "other.5" }]);
    assert.deepEqual([actions, rivals, record.rivalEpochs], [[], ["peer1"], ["other.5"]]);
  });

  it("reports a server that has started a second cluster since its last gossip", async () => {
    const { rivals } = await checkEpochs([{ epoch: "other.0" }], { lacksTags: true });
    assert.deepEqual(rivals, ["peer0"]);
  });

  it("ignores the epoch of an empty or replaced peer", async () => {
    const { actions } = await checkEpochs([
      { epoch: "c.2", lastIndex: 0 },
      { epoch: "c.2", condition: { kind: "replaced" } },
    ]);
    assert.deepEqual(actions, []);
  });

  it("accepts a recovery from an unknown server only if it names this server", async () => {
    const stranger = { ...RECOVERED_LEADER, isStranger: true };
    const released = [{ serverId: "other", epoch: OWN_EPOCH, end: END }];
    for (const lineage of [CONTAINING, { ancestors: [], released }]) {
      const { actions } = await checkEpochs([{ ...stranger, lineage }, { epoch: "c.0" }]);
      assert.deepEqual(actions, []);
    }
    const { actions } = await checkEpochs([{ ...stranger, lineage: RELEASING }]);
    assert.deepEqual(actions, ["restart"]);
  });

  it("restarts after a known peer's recovery, even if an unknown server also responds", async () => {
    const known = { ...RECOVERED_LEADER, lineage: CONTAINING };
    const { actions } = await checkEpochs([known, { epoch: "c.0", isStranger: true }]);
    assert.deepEqual(actions, ["restart"]);
  });

  it("records the other voters, and lists those that are not running", async () => {
    const { record, absent } = await checkEpochs([{ epoch: OWN_EPOCH }]);
    assert.deepEqual([record.peers, absent], [["peer0", "peer1"], ["peer1"]]);
  });
});

describe("the epoch check of a server that has started without its files", () => {
  const replaced = { replacedBy: "recovery", isCovered: false };
  const successor = { ...RECOVERED_LEADER, lineage: CONTAINING };

  it("follows a leader that has its writes, and lets the files be deleted", async () => {
    const { actions, isCovered } = await checkEpochs([successor], { unused: replaced });
    assert.deepEqual([actions, isCovered], [["follow c.2"], true]);
  });

  it("follows a leader that has released its log, but keeps the files", async () => {
    const peers = [{ ...RECOVERED_LEADER, lineage: RELEASING }, { epoch: OWN_EPOCH }];
    const { actions, isCovered } = await checkEpochs(peers, { unused: {} });
    assert.deepEqual([actions, isCovered], [["follow c.2"], false]);
  });

  it("keeps files in which no entry is readable", async () => {
    const unused = { end: { term: 0, index: 0 } };
    for (const epoch of ["c.2", "other.0"]) {
      const { actions, isCovered } = await checkEpochs([{ ...successor, epoch }], { unused });
      assert.deepEqual([actions, isCovered], [[`follow ${epoch}`], false]);
    }
  });

  it("does not follow a recovery that lacks its last write", async () => {
    const unused = { end: { ...END, index: END.index + 1 } };
    assert.deepEqual((await checkEpochs([successor], { unused })).actions, ["restart"]);
  });

  it("does not follow a recovery if its own log has diverged", async () => {
    const unused = { ...replaced, replacedBy: "divergence" };
    assert.deepEqual((await checkEpochs([successor], { unused })).actions, []);
  });

  it("does not follow a recovery that a later one has replaced", async () => {
    const { actions } = await checkEpochs([successor], {
      unused: replaced,
      stored: { newest: "c.3" },
    });
    assert.deepEqual(actions, []);
  });

  it("waits while the recovered cluster has no leader", async () => {
    const follower = { ...successor, raft: { role: "follower" } };
    assert.deepEqual((await checkEpochs([follower], { unused: {} })).actions, []);
  });

  it("does not follow an unrelated leader while a peer has its own epoch", async () => {
    const peers = [{ epoch: OWN_EPOCH }, { ...RECOVERED_LEADER, epoch: "other.0" }];
    const unused = { end: { term: 0, index: 0 } };
    assert.deepEqual((await checkEpochs(peers, { unused })).actions, []);
  });

  it("remembers the other voters while none of them is running", async () => {
    const stored = { newest: OWN_EPOCH, own: OWN_EPOCH, peers: ["peer0"] };
    const { actions, absent } = await checkEpochs([], { unused: {}, stored });
    assert.deepEqual([actions, absent], [[], ["peer0"]]);
  });

  it("does not follow an unrelated leader if its own epoch is unknown", async () => {
    const unused = { epoch: undefined, end: { term: 0, index: 0 } };
    const peers = [{ ...RECOVERED_LEADER, epoch: "other.0" }];
    assert.deepEqual((await checkEpochs(peers, { unused })).actions, []);
  });
});
