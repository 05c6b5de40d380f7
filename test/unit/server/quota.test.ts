import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { createRealPlatform } from "../../../src/lib/platform/index.ts";
import { isQuotaError } from "../../../src/lib/util/errors.ts";
import { asNodeId } from "../../../src/lib/util/ids.ts";
import { Scope } from "../../../src/lib/util/scope.ts";
import type { ServerStats } from "../../../src/model/index.ts";
import { TASK_ID_ANNOTATION } from "../../../src/model/kubernetes/index.ts";
import type { WorkloadChange } from "../../../src/model/workload/index.ts";
import { ACL_DISABLED_SETTINGS } from "../../../src/server/access/tokens.ts";
import { getDefaultQuotaBytes } from "../../../src/server/quota/capacity.ts";
import { listQuotaProblems } from "../../../src/server/quota/problems.ts";
import { StoreQuota, type StoreQuotaOptions } from "../../../src/server/quota/quota.ts";
import {
  type CommandBodies,
  type CommandType,
  LOG_VERSION,
  measureSnapshot,
  type WriteOrigin,
} from "../../../src/server/state/index.ts";
import { until } from "../../support/until.ts";
import { createServerConfig, READ, TestCluster, WRITE } from "./cluster.ts";
import {
  bytes,
  check,
  key,
  node,
  OTHER,
  SESSION,
  StoreHarness,
  service,
  session,
} from "./state/harness.ts";
import { PLACED, pause, secret, task } from "./state/swarm-fixture.ts";

const MIB = 2 ** 20;
const QUOTA_BYTES = 4 * MIB;
const RESERVE_BYTES = QUOTA_BYTES / 10;

/** A leader's quota and store, without Raft. */
class Bench implements AsyncDisposable {
  readonly #scope = new Scope();
  readonly harness = new StoreHarness();
  readonly lines: string[] = [];
  readonly servers = [{ id: "self" }, { id: "small" }];
  readonly quota: StoreQuota;
  diskShortage: string | undefined;

  constructor(memory = { heapBytes: 1024 * MIB, totalBytes: 2048 * MIB }) {
    const { harness } = this;
    const write = (text: string): void => void this.lines.push(text);
    const platform = createRealPlatform(this.#scope, { log: { level: "info", write } });
    const raft = {
      status: () => ({ configuration: { servers: this.servers } }),
      readBarrier: async () => harness.index,
      getDiskShortage: () => this.diskShortage,
      propose: async (entry: Uint8Array) => harness.store.apply(++harness.index, entry),
    };
    this.quota = new StoreQuota({
      settings: {
        id: asNodeId("self"),
        nodeName: "s1",
        storeQuotaBytes: QUOTA_BYTES,
        access: { ...ACL_DISABLED_SETTINGS, enabled: true },
      },
      platform: { ...platform, memory },
      raft: raft as unknown as StoreQuotaOptions["raft"],
      state: harness.store,
      logVersions: { common: LOG_VERSION },
    });
    this.startTerm();
  }

  startTerm(): void {
    this.quota.start(this.#scope);
  }

  /** Reports whether the quota admits a command by its estimate, without applying it. */
  admits<T extends CommandType>(type: T, body: CommandBodies[T], origin: WriteOrigin = "client") {
    try {
      const reservedBytes = this.quota.reserve(type, body, origin);
      this.quota.release(reservedBytes ?? 0);
      return reservedBytes !== undefined;
    } catch (error) {
      if (isQuotaError(error)) return false;
      throw error;
    }
  }

  /** Applies a command if the quota admits it. */
  submit<T extends CommandType>(type: T, body: CommandBodies[T], origin: WriteOrigin = "client") {
    if (!this.admits(type, body, origin)) return false;
    this.harness.run(type, body);
    this.quota.release(0);
    return true;
  }

  /** Grows the store to `sizeBytes`, bypassing the quota. */
  fill(sizeBytes: number): void {
    this.harness.set("filler");
    this.harness.set("filler", "x".repeat(Math.ceil(sizeBytes - this.harness.store.sizeBytes)));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#scope[Symbol.asyncDispose]();
  }
}

const set = (name: string, value: string) =>
  ({ verb: "set", key: key(name), value: bytes(value), flags: 0n }) as const;
const batch = <C>(...changes: C[]) => ({ changes, whole: true, at: 1_700_000_000_000 });
const register = (more: Partial<CommandBodies["catalog.register"]>) => ({
  node: node("n1"),
  skipNodeUpdate: false,
  service: undefined,
  checks: [],
  ...more,
});
const sync = (more: Partial<CommandBodies["catalog.register"]>) => ({
  registration: register(more),
  heeds: { service: 0, checks: [0] },
});
const scale = (Replicas: number, more: object = {}): WorkloadChange =>
  ({
    table: "services",
    seen: undefined,
    put: { id: "s1", spec: { Name: "web", Mode: { Replicated: { Replicas } } }, ...more },
  }) as WorkloadChange;
const resource = (kind: string, name: string, more: object = {}): WorkloadChange =>
  ({
    table: "resources",
    seen: undefined,
    put: { id: `${kind}/default/${name}`, object: { kind, metadata: { name }, ...more } },
  }) as WorkloadChange;
const coordinate = (segment: string) => ({
  node: "n1",
  segment,
  coord: { vec: [0], error: 0, adjustment: 0, height: 0 },
});
const FAILING = check("alive", { status: "critical", output: "connection refused" });
const DELETED = { metadata: { name: "old", deletionTimestamp: "2030-01-01T00:00:00Z" } };

/** The bodies that a store without any room admits and refuses, for each command. */
const AT_QUOTA: {
  readonly [T in CommandType]: {
    readonly admitted?: readonly CommandBodies[T][];
    readonly refused?: readonly CommandBodies[T][];
  };
} = {
  "kv.write": {
    admitted: [
      set("old", "other"),
      set("old", ""),
      { ...set("old", "value"), verb: "lock", session: SESSION },
      { ...set("old", "value"), verb: "unlock", session: SESSION },
      { verb: "delete", key: key("old") },
      { verb: "delete-cas", key: key("old"), index: 1 },
      { verb: "delete-tree", prefix: key("") },
    ],
    refused: [
      set("new", ""),
      set("old", "longer"),
      { ...set("new", ""), verb: "cas", index: 0 },
      { ...set("new", "x".repeat(5_000)), verb: "lock", session: SESSION },
      { ...set("old", "x".repeat(5_000)), verb: "unlock", session: SESSION },
    ],
  },
  "kv.compact": { admitted: [{ upTo: 1, from: "" }] },
  "kv.reap": { admitted: [{ upTo: 1 }] },
  txn: {
    admitted: [
      { ops: [{ kind: "kv", op: set("old", "other") }] },
      { ops: [{ kind: "check", verb: "set", index: 0, check: FAILING }] },
      { ops: [{ kind: "node", verb: "get", index: 0, node: node("n2") }] },
    ],
    refused: [
      { ops: [{ kind: "kv", op: set("new", "") }] },
      { ops: [{ kind: "node", verb: "set", index: 0, node: node("n2") }] },
      { ops: [{ kind: "service", verb: "cas", index: 0, service: service("new") }] },
      { ops: [{ kind: "check", verb: "set", index: 0, check: check("new") }] },
    ],
  },
  "txn.remove": {
    admitted: [
      { ops: [{ kind: "service", verb: "delete", index: 0, service: service("web") }], at: 1 },
    ],
    refused: [{ ops: [{ kind: "kv", op: set("new", "") }], at: 1 }],
  },
  "session.create": { refused: [{ session: session({ id: OTHER, name: "x".repeat(5_000) }) }] },
  "session.destroy": { admitted: [{ id: SESSION }] },
  "catalog.register": {
    admitted: [register({ service: service("web") }), register({ checks: [FAILING] })],
    refused: [
      register({ node: node("n2") }),
      register({ service: service("new") }),
      register({ checks: [check("new")] }),
    ],
  },
  "catalog.sync": {
    admitted: [sync({ checks: [FAILING] })],
    refused: [sync({ service: service("new") })],
  },
  "catalog.deregister": { admitted: [{ node: "n1", serviceId: "", checkId: "" }] },
  "catalog.remove": { admitted: [{ node: "n1", serviceId: "web", checkId: "", at: 1 }] },
  "catalog.reap": { admitted: [{ before: 1 }] },
  "query.set": {
    refused: [{ query: { id: OTHER, name: "q", session: "", template: { type: "" } } as never }],
  },
  "query.delete": { admitted: [{ id: OTHER }] },
  "coordinates.update": {
    admitted: [{ updates: [coordinate("")] }],
    refused: [{ updates: [coordinate("other")] }],
  },
  "autopilot.set": { admitted: [{ config: createServerConfig(1).autopilot, cas: 0 }] },
  "swarm.write": {
    admitted: [
      batch(scale(1, { previousSpec: { Name: "web" } })),
      batch<WorkloadChange>({ table: "services", seen: undefined, delete: "s1" }),
      batch(task("t1", { desiredState: "shutdown", nodeId: "another node" })),
      batch(resource("ConfigMap", "old", DELETED)),
    ],
    refused: [
      batch(scale(3)),
      batch(secret("new", "new")),
      batch(resource("ConfigMap", "new")),
      batch(resource("ConfigMap", "old", { data: { a: "b" } })),
    ],
  },
  "swarm.report": {
    admitted: [{ reports: [{ taskId: "t1", seen: 1, status: PLACED.status }], at: 1 }],
  },
  "acl.write": {
    admitted: [batch({ table: "aclTokens" as const, seen: undefined, delete: "old" })],
    refused: [batch({ table: "aclTokens", seen: 0, put: { id: "new", policies: [] } } as never)],
  },
  "config.write": {
    admitted: [batch({ table: "configEntries" as const, seen: undefined, delete: "old" })],
    refused: [batch({ table: "configEntries", seen: 0, put: { id: "new" } } as never)],
  },
  "notify.write": {
    admitted: [batch({ table: "notices", seen: 0, put: { id: "new", problem: {} } } as never)],
  },
  restore: { admitted: [{ step: "begin", id: "r" }] },
  "version.raise": { admitted: [{ version: 2 }] },
};

function populate({ harness }: Bench): void {
  harness.node();
  harness.service("web");
  harness.check("alive", { status: "passing", output: "" });
  harness.session();
  harness.set("old", "value");
  harness.run("coordinates.update", { updates: [coordinate("")] });
  const tasks = [task("t1"), task("t500", { slot: 500 })];
  harness.run("swarm.write", batch(scale(2), ...tasks, resource("ConfigMap", "old")));
}

describe("the store quota", () => {
  it("admits only small lock values while disk space is short", async () => {
    await using bench = new Bench();
    populate(bench);
    const large = set("old", "x".repeat(100_000));
    assert.ok(bench.submit("kv.write", large));
    bench.diskShortage = "the disk is small";
    for (const verb of ["lock", "unlock"] as const) {
      const op = { ...large, verb, session: SESSION };
      assert.equal(bench.admits("kv.write", op), false);
      assert.equal(bench.admits("txn", { ops: [{ kind: "kv", op }] }), false);
      assert.ok(bench.admits("kv.write", { ...set("old", "id"), verb, session: SESSION }));
    }
    assert.ok(bench.admits("kv.write", { verb: "delete", key: key("old") }));
  });

  it("limits writes that free nothing while disk space is short, but no real delete", async () => {
    await using bench = new Bench();
    populate(bench);
    bench.diskShortage = "the disk is small";
    const absent = key("x".repeat(25_000));
    const admitted = Array.from({ length: 200 }, (_, at) =>
      at % 2 === 0
        ? bench.admits("kv.write", { verb: "delete", key: absent })
        : bench.admits("kv.write", { verb: "delete-tree", prefix: absent }),
    );
    assert.ok(admitted.filter(Boolean).length < 100);
    assert.ok(bench.admits("session.destroy", { id: SESSION }));
    while (bench.admits("kv.write", { verb: "delete", key: key("absent") }));
    assert.ok(bench.admits("kv.write", { verb: "delete", key: key("old") }));
    assert.ok(bench.admits("kv.write", { verb: "delete-tree", prefix: key("ol") }));
  });

  it("admits a bounded number of registrations, and then sessions, while disk space is short", async () => {
    await using bench = new Bench();
    populate(bench);
    bench.quota.configure(100 * MIB);
    bench.diskShortage = "the disk is small";
    const before = bench.harness.store.sizeBytes;
    const tags = ["x".repeat(10_000)];
    const registration = (at: number) => sync({ service: { ...service(`web${at}`), tags } });
    for (let at = 0; at < 200; at++) bench.submit("catalog.sync", registration(at), "agent");
    const addedBytes = bench.harness.store.sizeBytes - before;
    assert.ok(addedBytes > 0.4 * MIB && addedBytes < 0.6 * MIB, `${addedBytes}`);
    assert.ok(bench.admits("session.create", { session: session({ id: OTHER }) }));
    assert.equal(bench.admits("kv.write", set("new", "")), false);
  });

  for (const [type, { admitted = [], refused = [] }] of Object.entries(AT_QUOTA)) {
    it(`admits ${type} above the quota only if it adds no data`, async () => {
      await using bench = new Bench();
      populate(bench);
      const decide = (bodies: readonly unknown[]): boolean[] =>
        bodies.map((body) => bench.admits(type as CommandType, body as never));
      assert.ok(admitted.length + refused.length > 0);
      assert.deepEqual(
        decide(refused),
        refused.map(() => true),
      );
      // At the quota, and with the reserve used up as well.
      for (const sizeBytes of [QUOTA_BYTES, 2 * QUOTA_BYTES]) {
        bench.fill(sizeBytes);
        assert.deepEqual(
          decide(admitted),
          admitted.map(() => true),
        );
        assert.deepEqual(
          decide(refused),
          refused.map(() => false),
        );
      }
    });
  }

  for (const [table, origin, stored, progress] of [
    ["volumes", "client", { spec: { Name: "data" } }, { backup: { job: { id: "job" } } }],
    ["certificates", "leader", { issued: { certificate: "old" } }, { order: { url: "order" } }],
  ] as const)
    it(`records the progress of backups and renewals in ${table} beyond the reserve`, async () => {
      await using bench = new Bench();
      const put = (more: object) =>
        batch({ table, seen: undefined, put: { id: "a", ...stored, ...more } } as WorkloadChange);
      assert.ok(bench.submit("swarm.write", put({})));
      bench.fill(QUOTA_BYTES + RESERVE_BYTES);
      assert.ok(bench.admits("swarm.write", put(progress), origin));
      assert.equal(bench.admits("swarm.write", put({ id: "b" }), origin), false);
    });

  it("counts the proposals in flight", async () => {
    await using bench = new Bench();
    const write = set("big", "x".repeat(3 * MIB));
    const reservedBytes = bench.quota.reserve("kv.write", write, "client");
    assert.equal(bench.admits("kv.write", write), false);
    bench.quota.release(reservedBytes ?? 0);
    assert.equal(bench.admits("kv.write", write), true);
  });

  it("stops a growing controller within the reserve, and still replaces tasks", async () => {
    await using bench = new Bench();
    populate(bench);
    bench.fill(QUOTA_BYTES);
    const generate = (at: number) => batch(resource("PersistentVolumeClaim", `claim-${at}`));
    for (let at = 0; bench.submit("swarm.write", generate(at), "leader"); at++);
    assert.ok(bench.harness.store.sizeBytes < QUOTA_BYTES + RESERVE_BYTES * 0.6);

    const wanted = [
      task("t500", { slot: 500, desiredState: "shutdown" }),
      task("replaces t500", { slot: 500 }),
      task("of a small service", { slot: 2 }),
      resource("Pod", "p", { metadata: { annotations: { [TASK_ID_ANNOTATION]: "t1" } } }),
    ];
    const huge = { id: "huge", spec: { Name: "huge", Mode: { Replicated: { Replicas: 1e6 } } } };
    bench.harness.run("swarm.write", batch(scale(1e6, huge)));
    const changes = [task("of a huge service", { serviceId: "huge" }), ...wanted];
    assert.deepEqual(bench.quota.selectChanges(changes, "leader"), wanted);
    assert.equal(bench.admits("catalog.sync", sync({ service: service("t1") })), true);
  });

  it("leaves room for keys and other namespaces when a tenant and its controllers fill their share", async () => {
    await using bench = new Bench();
    populate(bench);
    const rules = 'kubernetes_namespace_prefix "team-" { policy = "write" }';
    const put = { id: "p", name: "p", description: "", rules, datacenters: [] };
    bench.harness.run("acl.write", batch({ table: "aclPolicies" as const, seen: undefined, put }));
    const data = { text: "x".repeat(20_000) };
    const add = (namespace: string, name: string) =>
      resource("ConfigMap", name, { metadata: { name, namespace }, data });
    const spec = { ...PLACED.spec, Namespace: "team-a", Instance: {}, Labels: data } as never;
    const addPod = (at: number) => task(`pod-${at}`, { slot: 2, spec });
    for (let at = 0; bench.submit("swarm.write", batch(add("team-a", `a${at}`))); at++);
    assert.ok(bench.harness.store.sizeBytes > QUOTA_BYTES * 0.5);
    for (let at = 0; at < 10; at++)
      assert.ok(bench.submit("swarm.write", batch(add("team-b", `b${at}`))), "another tenant");
    const metadata = { name: "web-2", namespace: "team-a", annotations: data };
    const revision = resource("ReplicaSet", "web-2", { metadata });
    assert.ok(bench.admits("swarm.write", batch(revision), "leader"), "a rollout");
    for (let at = 0; bench.submit("swarm.write", batch(addPod(at)), "leader"); at++);
    assert.ok(bench.harness.store.sizeBytes < QUOTA_BYTES * 0.9);
    const pod = bench.harness.store.workloads.view().tasks.get("pod-0") ?? assert.fail();
    const larger = { ...pod.spec, Labels: { text: "x".repeat(25_000) } };
    assert.equal(bench.quota.hasRoomToUpdate([pod], pod.spec), true);
    assert.equal(bench.quota.hasRoomToUpdate([pod], larger), false);
    const other = add("default", "b");
    assert.deepEqual(bench.quota.selectChanges([addPod(-1), other], "leader"), [other]);
    assert.ok(bench.admits("swarm.write", batch(other)));
    assert.ok(bench.admits("kv.write", set("new", "x".repeat(QUOTA_BYTES / 10))));
  });

  it("warns after refusing a tenant's write, until that tenant has room again", async () => {
    await using bench = new Bench();
    const rules = 'kubernetes_namespace "team" { policy = "write" }';
    const put = { id: "p", name: "p", description: "", rules, datacenters: [] };
    bench.harness.run("acl.write", batch({ table: "aclPolicies" as const, seen: undefined, put }));
    const data = { text: "x".repeat(20_000) };
    const add = (name: string) =>
      resource("ConfigMap", name, { metadata: { name, namespace: "team" }, data });
    for (let at = 0; bench.submit("swarm.write", batch(add(`a${at}`))); at++)
      assert.deepEqual(listQuotaProblems(bench.quota), []);
    assert.match(listQuotaProblems(bench.quota)[0]?.Message ?? "", /Namespace team cannot grow/);
    bench.quota.configure(2 * QUOTA_BYTES);
    assert.deepEqual(listQuotaProblems(bench.quota), []);
  });

  it("admits suspending a workload without any room, unless the edit adds more", async () => {
    await using bench = new Bench();
    bench.fill(2 * QUOTA_BYTES);
    const specs = {
      CronJob: { suspend: true },
      Job: { suspend: true },
      Deployment: { paused: true },
    };
    for (const [kind, spec] of Object.entries(specs)) {
      const edit = (more: object) => batch(resource(kind, "a", more));
      bench.harness.run("swarm.write", edit({ spec: {} }));
      assert.equal(bench.admits("swarm.write", edit({ spec })), true, kind);
      assert.equal(bench.admits("swarm.write", edit({ spec: { ...spec, replicas: 9 } })), false);
      const metadata = { name: "a", labels: { a: "b" } };
      assert.equal(bench.admits("swarm.write", edit({ spec, metadata })), false);
    }
  });

  it("keeps a part of the election reserve from a token that floods it", async () => {
    await using bench = new Bench();
    populate(bench);
    bench.fill(QUOTA_BYTES);
    const create = (token: string, at: number): void => {
      const write = set(`lock/${at}`, "x".repeat(3000));
      const lock = { ...write, verb: "lock", session: SESSION } as const;
      bench.quota.release(bench.quota.reserve("kv.write", lock, "client", token) ?? 0);
      bench.harness.set(`lock/${at}`, "x".repeat(3000));
    };
    assert.throws(() => {
      for (let at = 0; at < 1000; at++) create("flood", at);
    }, isQuotaError);
    assert.ok(bench.harness.store.sizeBytes > QUOTA_BYTES + RESERVE_BYTES * 0.65);
    assert.doesNotThrow(() => create("other", 1e6));
  });

  it("keeps a reserve for upkeep in a store that is already larger", async () => {
    await using bench = new Bench();
    populate(bench);
    bench.fill(3 * QUOTA_BYTES);
    bench.startTerm();
    assert.equal(bench.admits("swarm.write", batch(task("new")), "leader"), true);
    assert.equal(bench.admits("kv.write", set("new", "")), false);
  });

  for (const sizeBytes of [QUOTA_BYTES, 1.09 * QUOTA_BYTES, 3 * QUOTA_BYTES]) {
    it(`keeps room for each priority over many terms in a store of ${sizeBytes} bytes`, async () => {
      await using bench = new Bench();
      populate(bench);
      bench.fill(sizeBytes);
      let count = 0;
      const createSession = (name: string) => {
        const id = `${++count}`.padStart(8, "0") + OTHER.slice(8);
        return { session: session({ id, node: name }) };
      };
      const createService = () => sync({ service: service(`flood-${++count}`) });
      const lock = { ...set("core/lock", "id"), verb: "lock", session: SESSION } as const;
      const advertise = (id: string) => ({
        ops: [{ kind: "kv", op: set(`core/leader/${id}`, "address") } as const],
      });
      const maintenance = sync({ checks: [check("_node_maintenance", { type: "maintenance" })] });
      for (let term = 0; term < 4; term++) {
        bench.startTerm();
        await pause();
        while (bench.submit("session.create", createSession("n1")));
        assert.equal(bench.admits("catalog.sync", createService(), "agent") || term > 0, true);
        while (bench.submit("catalog.sync", createService(), "agent"));
        assert.ok(bench.admits("session.create", createSession("n2")));
        assert.ok(bench.submit("kv.write", lock));
        assert.ok(bench.admits("txn", advertise("id")));
        assert.equal(bench.admits("txn", advertise("other")), false);
        assert.equal(bench.admits("kv.write", set("new", "")), false);
        assert.ok(bench.admits("catalog.sync", maintenance, "agent"));
        assert.ok(bench.admits("swarm.write", batch(task("new")), "leader"));
      }
      assert.ok(bench.harness.store.sizeBytes < sizeBytes + RESERVE_BYTES);
      assert.deepEqual(bench.harness.store.configEntries.find("", undefined).value, []);
    });
  }

  it("lets a service change a few short tags beyond the reserve", async () => {
    await using bench = new Bench();
    populate(bench);
    const checks = [check("sealed", { serviceId: "web" })];
    const route = "route".repeat(100);
    const retag = (...tags: string[]): boolean =>
      bench.submit("catalog.sync", sync({ service: service("web", { tags }), checks }), "agent");
    assert.equal(retag(route, "active"), true);
    bench.fill(2 * QUOTA_BYTES);
    assert.equal(retag(route, "standby"), true);
    assert.equal(retag(route, "active", "initialized"), true);
    assert.equal(retag(route, "a", "b", "c", "d", "e"), false);
    // Trading the free tags for other data would let a client repeat this without a bound.
    assert.equal(retag(`${route}more`), false);
  });

  it("stores the check status and maintenance of a service whose update is refused", async () => {
    await using cluster = await TestCluster.start(1);
    const { leader } = cluster;
    const write = async (more: Parameters<typeof register>[0]) =>
      leader.backend.call("Catalog.Register", {
        registration: register(more),
        sentAt: 1,
        options: WRITE,
      });
    const alive = check("alive", { serviceId: "web", status: "passing" });
    await write({ service: service("web"), checks: [alive] });
    const limits = { ...createServerConfig(2).limits, storeQuotaBytes: 100_000 };
    const { rpcAddress: address } = await cluster.add(2, { limits });
    await leader.backend.call("Operator.RaftAddPeer", { address, options: WRITE });
    await cluster.waitForVoters(2);
    const maintenance = check("off", { serviceId: "web", type: "maintenance", status: "critical" });
    const update = write({
      service: service("web", { tags: ["x".repeat(300_000)] }),
      checks: [{ ...alive, status: "critical" }, maintenance],
    });
    await assert.rejects(update, { code: "quota" });
    const { value } = await leader.backend.call("Health.Node", { node: "n1", options: READ });
    assert.deepEqual(
      value.map(({ checkId, status }) => `${checkId}=${status}`),
      ["alive=critical", "off=critical"],
    );
  });

  it("logs each level once, and clears the alarm although deletes leave tombstones", async () => {
    await using bench = new Bench();
    const name = (at: number): string => `${at}`.padEnd(20_000);
    let count = 0;
    while (bench.submit("kv.write", set(name(count), ""))) count += 1;
    assert.equal(bench.quota.getStatus().level, "full");
    for (let at = 0; at < count / 2; at++) {
      assert.ok(bench.submit("kv.write", { verb: "delete", key: key(name(at)) }));
      await pause();
    }
    assert.equal(bench.quota.getStatus().level, "ok");
    assert.deepEqual(
      bench.lines.map((line) => /nearing|reached|cleared|no longer/.exec(line)?.[0]),
      ["nearing", "reached", "cleared", "no longer"],
    );
  });

  it("applies the limits of the smallest server until it is removed", async () => {
    await using bench = new Bench();
    const capacity = { quotaBytes: MIB, restoreBytes: 2 * MIB };
    bench.quota.recordCapacity({ id: "small", name: "s2", capacity } as ServerStats);
    const write = set("big", "x".repeat(2 * MIB));
    assert.throws(() => bench.quota.reserve("kv.write", write, "client"), /"s2" is 1\.0 MiB/);
    assert.throws(() => bench.quota.reserveRestore(3 * MIB), { code: "quota", message: /"s2"/ });
    bench.servers.pop();
    bench.startTerm();
    assert.equal(bench.admits("kv.write", write), true);
  });

  it("forgets the quotas of other servers when its term ends", async () => {
    await using bench = new Bench();
    bench.fill(2 * MIB);
    {
      await using term = new Scope();
      bench.quota.start(term);
      const capacity = { quotaBytes: MIB, restoreBytes: 2 * MIB };
      bench.quota.recordCapacity({ id: "small", name: "s2", capacity } as ServerStats);
      assert.equal(bench.quota.getStatus().level, "full");
    }
    assert.equal(bench.quota.getStatus().level, "ok");
  });

  it("has room to restore a backup of a full store with the default quota", async () => {
    const memory = { heapBytes: 128 * MIB, totalBytes: 512 * MIB };
    await using bench = new Bench(memory);
    bench.quota.configure(0);
    populate(bench);
    bench.fill(getDefaultQuotaBytes(memory));
    const { store } = bench.harness;
    const limitBytes = bench.quota.restoreRoomBytes;
    const sizeBytes = await measureSnapshot(store.snapshot().chunks(), { limitBytes, pause });
    assert.equal(sizeBytes, store.sizeBytes);
    using _first = bench.quota.reserveRestore(sizeBytes);
    assert.throws(() => bench.quota.reserveRestore(sizeBytes), {
      code: "quota",
      message: /another restore/,
    });
  });

  it("refuses through a follower at the lowest server's quota, until data is deleted", async () => {
    await using cluster = await TestCluster.start(1);
    const limits = { ...createServerConfig(2).limits, storeQuotaBytes: MIB };
    const { leader } = cluster;
    const follower = await cluster.add(2, { limits });
    await leader.backend.call("Operator.RaftAddPeer", {
      address: follower.rpcAddress,
      options: WRITE,
    });
    await cluster.waitForVoters(2);
    const put = async (at: number) =>
      follower.backend.call("KV.Apply", {
        write: set(`big/${at}`, "x".repeat(100_000)),
        options: WRITE,
      });
    const outcomes = await Promise.allSettled(Array.from({ length: 20 }, (_, at) => put(at)));
    const errors = outcomes.flatMap((each) => (each.status === "rejected" ? [each.reason] : []));
    assert.equal(errors.length, 10);
    assert.ok(errors.every(isQuotaError));
    await assert.rejects(put(20), /holds 1\.0 MiB.*"s2" is 1\.0 MiB.*limits\.store_quota_bytes/);
    const listProblems = async (server = leader, workloads = false) => {
      const request = { service: "", workloads, options: READ };
      const { Problems } = await server.backend.call("Internal.Overview", request);
      return Problems.map(({ Code }) => Code).filter((code) => code.startsWith("store"));
    };
    assert.deepEqual(await listProblems(), ["store-full"]);
    for (const workloads of [false, true])
      await until(
        "the follower reports the leader's alarm",
        async () => (await listProblems(follower, workloads)).join() === "store-full",
      );

    const write = { verb: "delete-tree", prefix: key("big/") } as const;
    await follower.backend.call("KV.Apply", { write, options: WRITE });
    await until("the alarm clears", async () => (await listProblems()).length === 0);
    assert.equal(await put(20), true);
  });
});
