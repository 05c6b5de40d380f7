import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { isQuotaError } from "../../../src/lib/util/errors.ts";
import { Scope } from "../../../src/lib/util/scope.ts";
import {
  DATA_WRITE,
  type KvWriteOp,
  labelUpkeep,
  NEUTRAL_WRITE,
  SAFE_TO_REPEAT,
  type ServerStats,
} from "../../../src/model/index.ts";
import type { WorkloadChange } from "../../../src/model/workload/index.ts";
import { writeAcl } from "../../../src/server/endpoints/acl/write.ts";
import {
  labelElection,
  labelKvOp,
  labelRegistration,
  labelTxnOp,
} from "../../../src/server/endpoints/write-labels.ts";
import { getDefaultQuotaBytes } from "../../../src/server/quota/capacity.ts";
import { listQuotaProblems } from "../../../src/server/quota/problems.ts";
import {
  type CommandBodies,
  type CommandType,
  measureSnapshot,
} from "../../../src/server/state/index.ts";
import { Transaction } from "../../../src/workloads/orchestrator/control/transaction.ts";
import { labelClientChange } from "../../../src/workloads/orchestrator/kubernetes/write-labels.ts";
import { until } from "../../support/until.ts";
import { createServerConfig, READ, TestCluster, WRITE } from "./cluster.ts";
import { Bench, MIB, QUOTA_BYTES, RESERVE_BYTES, set } from "./quota-bench.ts";
import { check, key, node, OTHER, SESSION, service, session } from "./state/harness.ts";
import { PLACED, pause, secret, task } from "./state/swarm-fixture.ts";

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
const MAINTENANCE = {
  node: "n1",
  nodeId: "",
  serviceId: "",
  serviceName: "",
  reason: "",
  hasAgent: true,
};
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
  "kv.expire": { admitted: [{ clockMs: 1, appliedIndex: 1, limit: 1 }] },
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
  "catalog.maintain": {
    admitted: [{ ...MAINTENANCE, isActive: false }],
    refused: [{ ...MAINTENANCE, isActive: true }],
  },
  "catalog.dismiss": { admitted: [{ service: "web" }] },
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
      batch(scale(1)),
      batch<WorkloadChange>({ table: "services", seen: undefined, delete: "s1" }),
    ],
    refused: [
      batch(secret("new", "new")),
      batch(resource("ConfigMap", "new")),
      batch(resource("ConfigMap", "old", { data: { a: "b" } })),
    ],
  },
  "swarm.plan": {
    admitted: [{ changes: [scale(1)], stepSizes: [1], epoch: "", at: 1 }],
    refused: [{ changes: [secret("new", "new")], stepSizes: [1], epoch: "", at: 1 }],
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
  "losses.write": {
    admitted: [
      batch({ table: "serverLosses", seen: 0, put: { id: "voters", voters: 3 } } as never),
    ],
  },
  "notify.write": {
    admitted: [batch({ table: "notices", seen: 0, put: { id: "new", problem: {} } } as never)],
  },
  "history.retain": {
    admitted: [{ prefix: key("a/") }],
    refused: [{ prefix: key("a/"), limits: { maxAgeMs: 1, maxBytes: 1 } }],
  },
  "history.trim": { admitted: [{ prefix: key("a/"), upTo: 1 }] },
  "history.purge": { admitted: [{ key: key("a/"), recurse: true }] },
  restore: { admitted: [{ step: "begin", id: "r" }] },
  "version.raise": { admitted: [{ version: 2 }] },
  "write.settle": { admitted: [{}] },
  checkpoint: { admitted: [{ id: "a" }] },
};

function populate({ harness }: Bench): void {
  harness.node();
  harness.service("web");
  harness.check("alive", { status: "critical", output: "connection timed out" });
  harness.session();
  harness.set("old", "value");
  harness.run("coordinates.update", { updates: [coordinate("")] });
  const tasks = [task("t1"), task("t500", { slot: 500 })];
  harness.run("swarm.write", batch(scale(2), ...tasks, resource("ConfigMap", "old")));
}

const FULL_BYTES = QUOTA_BYTES + RESERVE_BYTES;
const lock = (name: string, value: string) =>
  ({ ...set(name, value), verb: "lock", session: SESSION }) as const;

function writeKey(bench: Bench, op: KvWriteOp, token = ""): Promise<boolean> {
  return bench.submit("kv.write", op, labelKvOp(bench.context, op, token));
}

function syncAgent(bench: Bench, more: Parameters<typeof sync>[0]): Promise<boolean> {
  const labels = labelRegistration(bench.harness.store, register(more), true);
  return bench.submit("catalog.sync", sync(more), labels);
}

function createSession(bench: Bench, node: string): Promise<boolean> {
  const id = `${bench.harness.index}`.padStart(8, "0") + OTHER.slice(8);
  const body = { session: session({ id, node, name: "x".repeat(3000) }) };
  return bench.submit("session.create", body, labelElection(bench.context, "", node, 3000));
}

async function floodCatalog(bench: Bench): Promise<void> {
  const tags = ["x".repeat(10_000)];
  while (await syncAgent(bench, { service: service(`flood-${bench.harness.index}`, { tags }) }));
}

describe("the store quota", () => {
  it("admits only a bounded amount of small overwrites while disk space is short", async () => {
    await using bench = new Bench();
    populate(bench);
    bench.harness.set("old", "x".repeat(100_000));
    bench.diskShortage = "the disk is small";
    assert.equal(await writeKey(bench, lock("old", "x".repeat(100_000))), false);
    const overwrite = set("old", "x".repeat(3000));
    let admitted = 0;
    while (admitted < 2000 && bench.admits("kv.write", overwrite)) admitted++;
    assert.ok(admitted > 1000 && admitted < 1400, `${admitted}`);
    assert.equal(bench.admits("txn", { ops: [{ kind: "kv", op: overwrite }] }), false);
    assert.ok(await writeKey(bench, lock("old", "id")));
  });

  it("lets an operator restrict a policy at the quota, but not add one", async () => {
    await using bench = new Bench();
    const write = (id: string, rules: string) => {
      const put = { id, name: id, description: "", datacenters: [], rules };
      return writeAcl(bench.context, SAFE_TO_REPEAT, [
        { table: "aclPolicies", seen: undefined, put },
      ]);
    };
    await write("app", "");
    bench.fill(QUOTA_BYTES);
    await write("app", 'key_prefix "" { policy = "deny" }');
    await assert.rejects(write("new", ""), { code: "quota" });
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
    bench.quota.configure({ storeQuotaBytes: 100 * MIB });
    bench.diskShortage = "the disk is small";
    const before = bench.harness.store.sizeBytes;
    await floodCatalog(bench);
    const addedBytes = bench.harness.store.sizeBytes - before;
    assert.ok(addedBytes > 0.9 * MIB && addedBytes < 1.1 * MIB, `${addedBytes}`);
    assert.ok(await createSession(bench, "n1"));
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

  it("counts the proposals in flight", async () => {
    await using bench = new Bench();
    const write = set("big", "x".repeat(0.75 * MIB));
    const reservedBytes = bench.quota.reserve("kv.write", write, DATA_WRITE);
    assert.equal(bench.admits("kv.write", write), false);
    bench.quota.release(reservedBytes ?? 0);
    assert.equal(bench.admits("kv.write", write), true);
  });

  it("cuts each step of a plan before its first group that does not fit", async () => {
    await using bench = new Bench();
    populate(bench);
    bench.fill(QUOTA_BYTES);
    const stop = { change: task("t1", { desiredState: "shutdown" }), label: NEUTRAL_WRITE };
    const refused = { change: task("new"), label: DATA_WRITE };
    const upkeep = { change: task("other"), label: labelUpkeep("workloads", "web") };
    const steps = [[[stop], [stop, refused], [stop]], [[upkeep]]];
    assert.deepEqual(bench.quota.trimToFit(steps), [[[stop]], [[upkeep]]]);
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
    const generate = (namespace: string, at: number) =>
      bench.submit(
        "swarm.write",
        batch(add(namespace, `${namespace}${at}`)),
        labelUpkeep("workloads", namespace, "Pod"),
      );
    bench.quota.configure({ storeQuotaBytes: 5 * MIB });
    for (let at = 0; await bench.submit("swarm.write", batch(add("team-a", `a${at}`))); at++);
    assert.ok(bench.sizeBytes > 2.5 * MIB);
    assert.ok(await generate("team-a", 0), "a rollout");
    for (let at = 1; await generate("team-a", at); at++);
    for (let at = 0; at < 10; at++)
      assert.ok(
        await bench.submit("swarm.write", batch(add("team-b", `b${at}`))),
        "another tenant",
      );
    assert.ok(bench.admits("swarm.write", batch(add("default", "b"))));
    assert.ok(bench.admits("kv.write", set("new", "x".repeat(MIB))));
    bench.fill(5 * MIB);
    assert.ok(await generate("team-b", 0), "another tenant's upkeep in a full store");
  });

  it("applies the tenant limit to a namespace as soon as an ACL policy grants writes to it", async () => {
    await using bench = new Bench();
    const data = { text: "x".repeat(20_000) };
    const add = (name: string) =>
      batch(resource("ConfigMap", name, { metadata: { name, namespace: "team" }, data }));
    for (let at = 0; bench.sizeBytes < 0.85 * QUOTA_BYTES; at++)
      assert.ok(await bench.submit("swarm.write", add(`a${at}`)));
    assert.ok(bench.admits("swarm.write", add("next")));
    const rules = 'kubernetes_namespace "team" { policy = "write" }';
    const put = { id: "p", name: "p", description: "", rules, datacenters: [] };
    bench.harness.run("acl.write", batch({ table: "aclPolicies" as const, seen: undefined, put }));
    assert.equal(bench.admits("swarm.write", add("next")), false);
  });

  it("warns after refusing a tenant's write, until that tenant has room again", async () => {
    await using bench = new Bench();
    const rules = 'kubernetes_namespace "team" { policy = "write" }';
    const put = { id: "p", name: "p", description: "", rules, datacenters: [] };
    bench.harness.run("acl.write", batch({ table: "aclPolicies" as const, seen: undefined, put }));
    const data = { text: "x".repeat(20_000) };
    const add = (name: string) =>
      resource("ConfigMap", name, { metadata: { name, namespace: "team" }, data });
    for (let at = 0; await bench.submit("swarm.write", batch(add(`a${at}`))); at++)
      assert.deepEqual(listQuotaProblems(bench.quota), []);
    assert.match(listQuotaProblems(bench.quota)[0]?.Message ?? "", /Namespace team cannot grow/);
    bench.quota.configure({ storeQuotaBytes: 2 * QUOTA_BYTES });
    assert.deepEqual(listQuotaProblems(bench.quota), []);
  });

  it("admits suspending and deleting an object without any room, unless the edit adds more", async () => {
    await using bench = new Bench();
    bench.fill(FULL_BYTES);
    const specs = {
      CronJob: { suspend: true },
      Job: { suspend: true },
      Deployment: { paused: true },
    };
    for (const [kind, spec] of Object.entries(specs)) {
      const admits = (more: object): boolean => {
        const change = resource(kind, "old", more);
        const label = labelClientChange(bench.harness.store.workloads.view(), change);
        return bench.admits("swarm.write", batch(change), label);
      };
      bench.harness.run("swarm.write", batch(resource(kind, "old", { spec: {} })));
      assert.ok(admits({ spec }) && admits({ spec, ...DELETED }), kind);
      assert.equal(admits({ spec, metadata: { name: "old", labels: { a: "b" } } }), false);
    }
  });

  it("counts a client's scaling and backups as no growth, and other edits as upkeep", async () => {
    await using bench = new Bench();
    const volume = { id: "v", spec: { Name: "data" } };
    const created = { table: "volumes", seen: 0, put: volume } as WorkloadChange;
    bench.harness.run("swarm.write", batch(scale(2), created));
    const classes: unknown[] = [];
    const write: Transaction["context"]["write"] = async (changes, { label }) => {
      classes.push(...changes.map((change) => label?.(change).class));
      return { index: 1, conflicts: [] };
    };
    const spec = { Name: "web", Mode: { Replicated: { Replicas: 1 } } };
    for (const [table, row] of [
      ["volumes", { ...volume, backup: { job: { id: "job" } } }],
      ["services", { id: "s1", spec, previousSpec: spec }],
      ["services", { id: "s1", spec: { ...spec, Labels: { a: "b" } } }],
      ["services", { id: "s2", spec }],
    ] as const) {
      const tx = new Transaction({
        write,
        view: () => bench.harness.store.workloads.view(),
      } as never);
      tx.put(table, row as never);
      await tx.commit(SAFE_TO_REPEAT);
    }
    assert.deepEqual(classes, ["neutral", "neutral", "upkeep", "data"]);
  });

  it("keeps a part of the reserve from a token that floods it with locks", async () => {
    await using bench = new Bench();
    populate(bench);
    bench.fill(QUOTA_BYTES);
    for (let at = 0; await writeKey(bench, lock(`lock/${at}`, "x".repeat(3000)), "flood"); at++);
    assert.ok(await writeKey(bench, lock("lock/other", "x".repeat(3000)), "other"));
  });

  it("admits small keys beside a lock for a minute, within the directory's share", async (t) => {
    await using bench = new Bench();
    populate(bench);
    bench.fill(QUOTA_BYTES);
    const write = (name: string, bytes = 3000) => writeKey(bench, set(name, "x".repeat(bytes)));
    assert.equal(await write("pool/.lock"), false);
    for (const name of ["pool/contender", "flood/lock", "root"])
      assert.ok(await writeKey(bench, lock(name, "")));
    for (let at = 0; await write(`flood/${at}`); at++);
    assert.ok(await write("pool/.lock"));
    for (const name of ["pool/a/b/c", "pools/a", "other"]) assert.equal(await write(name), false);
    assert.equal(await write("pool/large", 5000), false);
    const { clock } = bench.context.platform;
    const later = clock.now() + 60_000;
    t.mock.method(clock, "now", () => later);
    assert.equal(await write("pool/late"), false);
  });

  for (const ratio of [1, 1.09, 3])
    it(`keeps failovers working through floods and terms at ${ratio} times the quota`, async () => {
      await using bench = new Bench();
      populate(bench);
      bench.harness.node("n2");
      bench.fill(ratio * QUOTA_BYTES);
      const advertise = (directory: string): boolean => {
        const op = { kind: "kv", op: set(`${directory}/leader/id`, "address") } as const;
        return bench.admits("txn", { ops: [op] }, labelTxnOp(bench.context, op, ""));
      };
      for (let term = 1; term <= 4; term++) {
        await bench.startTerm();
        while (await createSession(bench, "n1"));
        await floodCatalog(bench);
        assert.ok(await syncAgent(bench, { node: node("n2"), service: service(`web${term}`) }));
        assert.ok(await createSession(bench, "n2"));
        assert.ok(await writeKey(bench, lock("core/lock", "id")));
        assert.deepEqual([advertise("core"), advertise("other")], [true, false]);
        const tags = Array(term).fill("active");
        assert.ok(await syncAgent(bench, { service: service("web", { tags }) }));
        assert.ok(await syncAgent(bench, { service: service("t1") }), "a task");
        assert.ok(await syncAgent(bench, { checks: [check(`m${term}`, { type: "maintenance" })] }));
        assert.equal(bench.admits("kv.write", set("new", "")), false);
      }
      assert.ok(bench.sizeBytes < ratio * QUOTA_BYTES + RESERVE_BYTES);
      assert.deepEqual(bench.harness.store.configEntries.find("", undefined).value, []);
    });

  it("stores the check status and maintenance of a service whose update is refused [slow]", async () => {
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
    const name = (at: number): string => `${at}`.padEnd(10_000);
    let count = 0;
    while (await bench.submit("kv.write", set(name(count), ""))) count += 1;
    assert.equal(bench.quota.memory.getStatus().level, "full");
    for (let at = 0; at < count / 2; at++) {
      assert.ok(await bench.submit("kv.write", { verb: "delete", key: key(name(at)) }));
      await pause();
    }
    assert.equal(bench.quota.memory.getStatus().level, "ok");
    assert.deepEqual(
      bench.lines.map((line) => /nearing|reached|cleared|no longer/.exec(line)?.[0]),
      ["nearing", "reached", "cleared", "no longer"],
    );
  });

  it("applies the limits of the smallest server until it is removed", async () => {
    await using bench = new Bench();
    bench.quota.configure({ storeQuotaBytes: 4 * MIB });
    const capacity = { quotaBytes: MIB, restoreBytes: 2 * MIB };
    bench.quota.memory.recordCapacity({ id: "small", name: "s2", capacity } as ServerStats);
    const write = set("big", "x".repeat(2 * MIB));
    assert.throws(() => bench.quota.reserve("kv.write", write, DATA_WRITE), /"s2" is 1\.0 MiB/);
    assert.throws(() => bench.quota.memory.reserveRestore(3 * MIB), {
      code: "quota",
      message: /"s2"/,
    });
    bench.servers.pop();
    await bench.startTerm();
    assert.equal(bench.admits("kv.write", write), true);
  });

  it("forgets the quotas of other servers when its term ends", async () => {
    await using bench = new Bench();
    bench.quota.configure({ storeQuotaBytes: 4 * MIB });
    bench.fill(2 * MIB);
    {
      await using term = new Scope();
      bench.quota.start(term);
      const capacity = { quotaBytes: MIB, restoreBytes: 2 * MIB };
      bench.quota.memory.recordCapacity({ id: "small", name: "s2", capacity } as ServerStats);
      assert.equal(bench.quota.memory.getStatus().level, "full");
    }
    assert.equal(bench.quota.memory.getStatus().level, "ok");
  });

  it("has room to restore a backup of a full store with the default quota", async () => {
    const memory = { heapBytes: 128 * MIB, totalBytes: 512 * MIB };
    await using bench = new Bench(memory);
    bench.quota.configure({});
    populate(bench);
    bench.fill(getDefaultQuotaBytes(memory));
    const { store } = bench.harness;
    const limitBytes = bench.quota.memory.restoreRoomBytes;
    const sizeBytes = await measureSnapshot(store.snapshot().chunks(), { limitBytes, pause });
    assert.equal(sizeBytes, store.sizeBytes);
    using _first = bench.quota.memory.reserveRestore(sizeBytes);
    assert.throws(() => bench.quota.memory.reserveRestore(sizeBytes), {
      code: "quota",
      message: /another restore/,
    });
  });

  it("refuses through a follower at the lowest server's quota, until data is deleted [slow]", async () => {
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
