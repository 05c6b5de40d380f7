import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { JobSupervisor } from "../../../src/lib/platform/index.ts";
import { Scope } from "../../../src/lib/util/scope.ts";
import type { AutopilotConfig } from "../../../src/model/index.ts";
import type { ServerContext } from "../../../src/server/context.ts";
import type { Member } from "../../../src/server/interfaces.ts";
import { Autopilot } from "../../../src/server/leader/autopilot.ts";
import { ManualClock } from "../../support/manual-clock.ts";
import { createWarningLog } from "../../support/warning-log.ts";
import { StoreHarness } from "./state/harness.ts";

const CONFIG = {
  cleanupDeadServers: true,
  lastContactThresholdMs: 200,
  maxTrailingLogs: 10,
  minQuorum: 0,
  serverStabilizationTimeMs: 4000,
  redundancyZoneTag: "",
  disableUpgradeMigration: false,
  upgradeVersionTag: "",
};

/** A server as gossip, Raft and its own status describe it. */
interface Peer extends Pick<Member, "status" | "voter"> {
  readonly failedForMs: number;
  /** Defaults to the ID. */
  readonly name?: string;
  readonly server?: boolean;
  readonly isInRaft: boolean;
  /** The time since it last answered the leader's Raft messages. */
  readonly silentMs: number;
  /** Changes to a healthy status, or `undefined` if it does not respond. */
  readonly stats: object | undefined;
}

const HEALTHY: Peer = {
  status: "alive",
  voter: true,
  failedForMs: 0,
  isInRaft: true,
  silentMs: 0,
  stats: {},
};
const DEAD = { status: "failed", failedForMs: 10_000, silentMs: 3000, stats: undefined } as const;
const DEMOTED_NODE = {
  agentId: "c",
  spec: { Role: "worker" },
  observedRole: "manager",
  status: { state: "down" },
};

/** The autopilot of leader `a`, whose log ends at index 100. `b` and `c` are voters too. */
class Leader {
  readonly clock = new ManualClock();
  readonly term = new Scope();
  readonly bench = new StoreHarness();
  readonly warnings: string[] = [];
  readonly autopilot: Autopilot;
  readonly peers: Record<string, Partial<Peer>>;
  /** The gossip members that are not servers. */
  readonly clients: object[] = [];
  readonly swarm = { cluster: {}, nodes: new Map<string, object>() };
  readonly settings = {
    id: "a",
    autopilot: CONFIG,
    failedAfterMs: 3000,
    deadAfterMs: 60_000,
    usesSwarmCertificates: true,
  };
  readonly raft = { lastLogTerm: 2, lastLogIndex: 100, appliedIndex: 100, heartbeatPostponedMs: 0 };
  /** The IDs of the servers whose capacity was reported to the quota. */
  readonly polled: string[] = [];
  replication: object | undefined;
  onMembersChanged = (): void => undefined;
  onPropose = (): void => undefined;
  readonly #actions: string[] = [];

  constructor(peers: Leader["peers"] = {}, config: Partial<AutopilotConfig> = {}, pooled = true) {
    this.peers = { a: {}, b: {}, c: {}, ...peers };
    this.settings.autopilot = { ...CONFIG, ...config };
    this.autopilot = new Autopilot(this.#createContext(pooled));
  }

  /** Runs the first round, and returns its actions. */
  async start(): Promise<string> {
    await this.autopilot.start(this.term);
    return this.advance(0);
  }

  async advance(ms = 2000): Promise<string> {
    this.clock.advanceTo(this.clock.now() + ms);
    await setImmediate();
    assert.ok(!this.warnings.includes("Autopilot round failed"));
    return this.#actions.splice(0).join(", ");
  }

  #createContext(pooled: boolean): ServerContext {
    const { bench, swarm, peers } = this;
    const ignore = (): void => undefined;
    const list = () =>
      Object.entries(peers).map(([id, changes]) => {
        const peer = { id, name: id, ...HEALTHY, ...changes };
        return { ...peer, failedAtMs: this.clock.now() - peer.failedForMs };
      });
    const listInRaft = () => list().filter(({ isInRaft }) => isInRaft);
    const raft = {
      status: () => ({
        ...this.raft,
        peers: listInRaft().map(({ id, silentMs }) => ({ id, lastContactMs: silentMs })),
        configuration: {
          servers: listInRaft().map(({ id, name, voter }) => ({
            id,
            name,
            suffrage: voter ? "voter" : "learner",
          })),
        },
      }),
      isInContact: () => true,
      propose: async (command: Uint8Array) => {
        this.onPropose();
        return bench.store.apply(++bench.index, command);
      },
      changeMembership: async ({ kind, id }: { kind: string; id: string }) => {
        this.#actions.push(`${kind} ${id}`);
        peers[id] = { ...peers[id], isInRaft: kind !== "remove", voter: kind === "promote" };
      },
    };
    const call = async ({ id }: { id: string }): Promise<object> => {
      const { stats, name = id } = { ...HEALTHY, ...peers[id] };
      if (stats === undefined) throw new Error("unreachable");
      return { id, name, empty: true, lastTerm: 2, lastIndex: 100, lastContactMs: 0, ...stats };
    };
    const members = {
      pooled,
      servers: list,
      members: () => [...list(), ...this.clients],
      hasLeft: () => false,
      forceLeave: async (name: string) => this.#actions.push(`force-leave ${name}`),
      onChange: (listener: () => void) => {
        this.onMembersChanged = listener;
        return { [Symbol.dispose]: ignore };
      },
    };
    return {
      raft,
      members,
      rpc: { call, getDialError: ignore, measureLink: ignore },
      verifier: {},
      leadership: { view: {} },
      replication: { peerStats: [], getHealth: () => this.replication },
      presentedTokens: { list: () => [] },
      settings: this.settings,
      platform: { clock: this.clock, jobs: new JobSupervisor(this.clock), log: {} },
      logger: createWarningLog(this.warnings),
      metrics: { autopilotHealthy: { set: ignore }, autopilotTolerance: { set: ignore } },
      logVersions: { checkCanJoin: ignore, hasMinimum: true },
      quota: {
        reserve: () => 0,
        release: ignore,
        memory: { recordCapacity: ({ id }: { id: string }) => this.polled.push(id) },
      },
      state: {
        serverLoss: () => undefined,
        autopilot: () => bench.store.autopilot(),
        workloads: { view: () => swarm, cluster: () => ({ value: swarm.cluster }) },
      },
    } as unknown as ServerContext;
  }
}

describe("autopilot's cleanup of dead servers", () => {
  const REMOVED = "remove c, force-leave c";
  for (const [title, peers, config, expected] of [
    [
      "removes a dead voter if minQuorum voters remain",
      { c: DEAD, d: {} },
      { minQuorum: 3 },
      REMOVED,
    ],
    ["never shrinks three voters to two", { c: DEAD }, {}, ""],
    ["keeps a dead voter if fewer would remain", { c: DEAD, d: {} }, { minQuorum: 4 }, ""],
    ["keeps half of the voters", { c: DEAD, d: DEAD }, {}, ""],
    [
      "removes two of five voters",
      { c: DEAD, d: DEAD, e: {} },
      {},
      `${REMOVED}, remove d, force-leave d`,
    ],
    ["does not count a dead learner", { c: { ...DEAD, voter: false } }, { minQuorum: 2 }, REMOVED],
    ["can be disabled", { c: DEAD, d: {} }, { cleanupDeadServers: false }, ""],
    ["keeps a server that failed recently", { c: { ...DEAD, failedForMs: 9999 }, d: {} }, {}, ""],
    ["keeps a server that Raft still reaches", { c: { ...DEAD, silentMs: 2999 }, d: {} }, {}, ""],
    [
      "keeps a server that gossip still reaches",
      { c: { ...DEAD, status: "alive" }, d: {} },
      {},
      "",
    ],
    [
      "only dismisses a server outside Raft",
      { c: { ...DEAD, isInRaft: false } },
      {},
      "force-leave c",
    ],
    [
      "removes a server that left, except the leader",
      { a: { status: "left" }, c: { status: "left" } },
      {},
      "remove c",
    ],
  ] as const)
    it(title, async () => assert.equal(await new Leader(peers, config).start(), expected));

  it("keeps a dead voter if the others could not commit its removal", async () => {
    const leader = new Leader({ c: DEAD, d: {} });
    leader.replication = { followers: { b: "stalled", d: "stalled" } };
    assert.equal(await leader.start(), "");
  });

  it("keeps a voter that returns while its loss is being recorded", async () => {
    const leader = new Leader({ d: {} });
    await leader.start();
    leader.peers["c"] = DEAD;
    leader.onPropose = () => {
      leader.peers["c"] = { ...DEAD, silentMs: 0 };
    };
    assert.equal(await leader.advance(), "");
  });

  it("waits for the longer timeout without a gossip pool, and does not warn meanwhile", async () => {
    const leader = new Leader({ c: DEAD }, { minQuorum: 9 }, false);
    assert.deepEqual([await leader.start(), leader.warnings], ["", []]);
    assert.equal(
      await new Leader({ c: { ...DEAD, failedForMs: 60_000 }, d: {} }, {}, false).start(),
      REMOVED,
    );
  });

  it("skips the wait only in the round that promotes a replacement", async () => {
    const failed = { ...DEAD, failedForMs: 0 };
    const leader = new Leader(
      { c: failed, d: { voter: false }, e: {} },
      { serverStabilizationTimeMs: 0 },
    );
    assert.equal(await leader.start(), `promote d, ${REMOVED}`);
    leader.peers["b"] = failed;
    assert.equal(await leader.advance(), "");
  });

  it("removes a manager that was demoted while it is down", async () => {
    const run = (change: object, silentMs = 3000): Promise<string> => {
      const leader = new Leader({ c: { silentMs } });
      leader.swarm.nodes.set("node", { ...DEMOTED_NODE, ...change });
      return leader.start();
    };
    assert.deepEqual([await run({}), await run({}, 0)], ["remove c", ""]);
    for (const change of [
      { agentId: "z" },
      { spec: { Role: "manager" } },
      { observedRole: "worker" },
      { status: { state: "ready" } },
    ])
      assert.equal(await run(change), "");
  });

  it("removes a failed server that now runs as a client, but no other failed server", async () => {
    const failed = { ...DEAD, server: true };
    const leader = new Leader({ d: failed, e: failed }, { cleanupDeadServers: false });
    leader.clients.push({ id: "d", name: "d", server: false, status: "alive" });
    assert.equal(await leader.start(), "remove d");
  });

  it("removes deleted nodes, and dismisses failed ones whose certificates are revoked", async () => {
    for (const usesSwarmCertificates of [true, false]) {
      const leader = new Leader({ c: DEAD, d: DEAD }, { cleanupDeadServers: false });
      leader.swarm.cluster = { removedAgents: { a: 1, b: 1, c: 1 } };
      leader.settings.usesSwarmCertificates = usesSwarmCertificates;
      assert.equal(
        await leader.start(),
        usesSwarmCertificates ? `remove b, ${REMOVED}` : "remove b, remove c",
      );
      assert.deepEqual(
        leader.autopilot.health().servers.map(({ id }) => id),
        ["a", "d"],
      );
    }
  });
});

describe("autopilot's rounds", () => {
  it("add a server, and promote it after it has been healthy without interruption", async () => {
    const leader = new Leader({ d: { isInRaft: false, voter: false } });
    assert.equal(await leader.start(), "add-learner d");
    leader.peers["d"] = { voter: false, stats: undefined };
    for (let round = 0; round < 3; round++) assert.equal(await leader.advance(), "");
    leader.peers["d"] = { voter: false };
    for (const expected of ["", "", "promote d", ""])
      assert.equal(await leader.advance(), expected);
    assert.match(leader.autopilot.health().servers[3]?.stableSince ?? "", /00:00:08/);
  });

  it("poll the other servers every 2 s, and 100 ms after a membership change", async () => {
    const leader = new Leader({ c: { status: "left" } });
    await leader.start();
    for (const [ms, polled] of [
      [1999, "b"],
      [1, "bb"],
    ] as const) {
      await leader.advance(ms);
      assert.equal(leader.polled.join(""), polled);
    }
    leader.onMembersChanged();
    await leader.advance(100);
    assert.equal(leader.polled.join(""), "bbb");
  });

  it("change nothing once the term has ended, and start the next term without history", async () => {
    const peers = {
      c: DEAD,
      d: { voter: false },
      e: { isInRaft: false },
      f: { status: "left" },
    } as const;
    const leader = new Leader(peers, { serverStabilizationTimeMs: 0 });
    leader.swarm.cluster = { removedAgents: { c: 1 } };
    await leader.autopilot.start(leader.term);
    leader.clock.advanceTo(0);
    await leader.term[Symbol.asyncDispose]();
    assert.equal(await leader.advance(), "");
    await leader.autopilot.start(new Scope());
    assert.deepEqual(leader.autopilot.health(), {
      healthy: false,
      failureTolerance: 0,
      servers: [],
    });
    assert.equal(leader.bench.index, 1, "only the first term stores the configuration");
  });
});

describe("autopilot's health report", () => {
  for (const [peer, healthy] of [
    [{ stats: { lastContactMs: 200, lastIndex: 90, raft: { appliedIndex: 90 } } }, true],
    [{ stats: { lastContactMs: 201 } }, false],
    [{ stats: { lastIndex: 89 } }, false],
    [{ stats: { raft: { appliedIndex: 89 } } }, false],
    [{ stats: { lastTerm: 1 } }, false],
    [{ status: "leaving" }, false],
  ] as const)
    it(`is ${healthy ? "healthy" : "unhealthy"} for ${JSON.stringify(peer)}`, async () => {
      const leader = new Leader({ c: peer });
      await leader.start();
      const health = leader.autopilot.health();
      assert.deepEqual([health.healthy, health.failureTolerance], [healthy, healthy ? 1 : 0]);
    });

  it("subtracts a postponed heartbeat, and ignores contact at a threshold of 0", async () => {
    const peers = {
      b: { stats: { lastContactMs: 900 } },
      c: { stats: { lastContactMs: undefined } },
    };
    const leader = new Leader(peers, { lastContactThresholdMs: 0 });
    leader.raft.heartbeatPostponedMs = 400;
    await leader.start();
    const { healthy, servers } = leader.autopilot.health();
    assert.deepEqual(
      [healthy, servers.map(({ lastContactMs }) => lastContactMs)],
      [true, [0, 500, -1]],
    );
  });

  it("compares applied indexes with the leader's of the previous round", async () => {
    const leader = new Leader({ c: { stats: { raft: { appliedIndex: 100 } } } });
    await leader.start();
    leader.raft.appliedIndex = 500;
    for (const healthy of [true, false]) {
      await leader.advance();
      assert.equal(leader.autopilot.health().healthy, healthy);
    }
  });

  it("lists joining servers and departed voters, but no other former servers", async () => {
    const leader = new Leader({ b: { voter: false }, d: { voter: false }, e: {} });
    await leader.start();
    Object.assign(leader.peers, {
      b: { isInRaft: false },
      c: { status: "left" },
      d: { status: "left" },
      e: { ...DEAD, isInRaft: false },
    });
    assert.deepEqual(
      leader.autopilot.health().servers.map(({ id }) => id),
      ["a", "b", "c"],
    );
  });
});

describe("autopilot's stored configuration", () => {
  it("changes unconditionally or at the expected index, and wakes its watchers", () => {
    const bench = new StoreHarness();
    for (const [cas, value] of [
      [5, false],
      [0, true],
      [0, false],
      [2, true],
      [undefined, true],
    ] as const) {
      const write = (): void =>
        assert.deepEqual(bench.run("autopilot.set", { config: CONFIG, cas }), {
          kind: "done",
          value,
        });
      assert.equal(
        bench.wakes((watch) => bench.store.autopilot(watch), write),
        value,
      );
    }
    const { index, value } = bench.store.autopilot();
    assert.deepEqual([index, value], [5, { ...CONFIG, createIndex: 2, modifyIndex: 5 }]);
  });
});

describe("autopilot's checks of a joining server", () => {
  for (const [condition, stats, expected] of [
    ["it has a log of another epoch", { empty: false, epoch: "other.0" }, ""],
    ["another server responds at its address", { id: "e" }, ""],
    ["it has left", { hasLeft: true }, "force-leave d"],
  ] as const)
    it(`do not add it if ${condition}`, async () => {
      assert.equal(await new Leader({ d: { isInRaft: false, stats } }).start(), expected);
    });

  it("remove a dead voter of the same name first, and record the loss", async () => {
    const leader = new Leader(
      { c: DEAD, d: { name: "c", isInRaft: false } },
      { cleanupDeadServers: false },
    );
    assert.equal(await leader.start(), "remove c, add-learner d");
    assert.deepEqual(leader.bench.store.serverLoss()?.servers, [{ id: "c", name: "c" }]);
  });

  it("do not add it if a live voter has the same name", async () => {
    assert.equal(await new Leader({ d: { name: "c", isInRaft: false } }).start(), "");
  });

  it("do not add it if it was removed from the cluster", async () => {
    const leader = new Leader({ d: { isInRaft: false } });
    leader.swarm.cluster = { removedAgents: { d: 1 } };
    assert.equal(await leader.start(), "");
  });
});
