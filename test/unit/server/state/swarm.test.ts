import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  applyAssignmentChanges,
  type WorkloadChange,
} from "../../../../src/model/workload/index.ts";
import { StateStore, WatchSet } from "../../../../src/server/state/index.ts";
import { hashState } from "../../../support/state-hash.ts";
import { Fixture, PLACED, pause, secret, type TaskPut, task } from "./swarm-fixture.ts";

describe("the orchestrator's tables", () => {
  it("track a row's indexes and timestamps, and find it by ID and name", () => {
    const { store, write } = bound(new Fixture());
    write([secret("a", "db")]);
    write([secret("a", "db", 1)]);
    const view = store.workloads.view();
    assert.deepEqual(view.secrets.get("a"), {
      id: "a",
      spec: { Name: "db", Labels: {} },
      createIndex: 1,
      modifyIndex: 2,
      createdAt: 1001,
      updatedAt: 1002,
    });
    assert.equal(view.idOf("secrets", "db"), "a");
  });

  it("wake a blocking list when a row of its table changes", () => {
    const { store, write } = bound(new Fixture());
    const watch = new WatchSet();
    store.workloads.list("secrets", watch);
    let woken = 0;
    watch.wait(() => woken++);
    write([secret("a", "db")]);
    assert.equal(woken, 1);
  });

  it("skip conflicting changes and report the reasons", () => {
    const { store, write } = bound(new Fixture());
    write([secret("a", "db")]);
    assert.deepEqual(
      write([
        secret("a", "x", 7),
        secret("b", "y", 3),
        secret("a", "z", 0),
        secret("c", "db", 0),
        secret("d", "new", 0),
      ]).conflicts,
      [
        { at: 0, why: "stale" },
        { at: 1, why: "missing" },
        { at: 2, why: "exists" },
        { at: 3, why: "name" },
      ],
    );
    assert.deepEqual(
      store.workloads.list("secrets").value.map(({ spec }) => spec.Name),
      ["db", "new"],
    );
  });

  it("apply an atomic batch entirely or not at all, and allow a name to move between rows in one batch", () => {
    const { store, write } = bound(new Fixture());
    write([secret("a", "db")]);
    assert.equal(write([secret("b", "other", 0), secret("a", "db", 9)], true).conflicts.length, 1);
    assert.equal(store.workloads.list("secrets").value.length, 1);
    assert.deepEqual(
      write([secret("b", "db", 0), { table: "secrets", seen: 1, delete: "a" }], true).conflicts,
      [],
    );
    assert.equal(store.workloads.view().idOf("secrets", "db"), "b");
  });

  it("refuse an atomic batch in which two rows take the same name", () => {
    const { store, write } = bound(new Fixture());
    const { conflicts } = write([secret("a", "db", 0), secret("b", "db", 0)], true);
    assert.deepEqual(conflicts, [{ at: 1, why: "name" }]);
    assert.deepEqual(store.workloads.list("secrets").value, []);
  });

  it("wake a node's agent for assignment changes but not for its own status reports", () => {
    const { store, write } = bound(new Fixture());
    write([task("t1", { nodeId: "n1" })]);
    let woken = 0;
    const wait = (): void => {
      const watch = new WatchSet();
      store.workloads.assignments("n1", watch);
      watch.wait(() => woken++);
    };
    wait();
    write([
      task("t1", {
        nodeId: "n1",
        status: {
          state: "running",
          at: 5,
          message: "",
          error: "",
          containerId: "c",
          pid: 1,
          exitCode: undefined,
          ports: [],
        },
      }),
    ]);
    write([task("t2", { nodeId: "n2" })]);
    assert.equal(woken, 0);
    write([task("t1", { nodeId: "n1", desiredState: "shutdown" })]);
    assert.equal(woken, 1);
    wait();
    write([{ table: "tasks", seen: undefined, delete: "t1" }]);
    assert.equal(woken, 2);
    assert.deepEqual(store.workloads.assignments("n1").value.tasks, []);
  });

  it("share equal specs among the tasks of a batch", () => {
    const fixture = new Fixture();
    fixture.write([task("a"), task("b"), task("c", { spec: { ForceUpdate: 1 } })]);
    const [a, b, c] = ["a", "b", "c"].map(
      (id) => fixture.store.workloads.view().tasks.get(id)?.spec,
    );
    assert.deepEqual([a, c], [{ ForceUpdate: 0 }, { ForceUpdate: 1 }]);
    assert.equal(a, b);
  });

  it("apply status reports and skip those for a stale or missing task", () => {
    const fixture = new Fixture();
    fixture.write([task("a", { nodeId: "n1" })]);
    const status = { ...PLACED.status, state: "running", at: 5 } as const;
    const reports = ([1, 7] as const).map((seen) => ({ taskId: "a", seen, status }));
    assert.deepEqual(fixture.report(...reports, { taskId: "b", seen: 1, status }).conflicts, [
      { at: 1, why: "stale" },
      { at: 2, why: "missing" },
    ]);
    const {
      spec,
      status: after,
      modifyIndex,
    } = fixture.store.workloads.view().tasks.get("a") ?? {};
    assert.deepEqual(
      { spec, after, modifyIndex },
      { spec: PLACED.spec, after: status, modifyIndex: 2 },
    );
  });

  it("send a node incremental changes from which it can rebuild its assignments", () => {
    const fixture = new Fixture();
    const { workloads } = fixture.store;
    fixture.write([
      task("a", { nodeId: "n1" }),
      task("b", { nodeId: "n1" }),
      task("c", { nodeId: "n1" }),
    ]);
    const known = workloads.assignments("n1");
    assert.deepEqual(
      applyAssignmentChanges(
        known.value,
        workloads.assignments("n1", undefined, known.index).value,
      ),
      known.value,
    );

    fixture.report({ taskId: "b", seen: 1, status: { ...PLACED.status, state: "running" } });
    fixture.write([{ table: "tasks", seen: undefined, delete: "c" }, task("d", { nodeId: "n1" })]);
    const { value: changes } = workloads.assignments("n1", undefined, known.index);
    assert.deepEqual(
      changes.tasks.map(({ id }) => id),
      ["b", "d"],
    );
    assert.deepEqual(
      applyAssignmentChanges(known.value, changes),
      workloads.assignments("n1").value,
    );
    // A node with a different base state must request the full assignments.
    assert.equal(applyAssignmentChanges({ ...known.value, tasks: [] }, changes), undefined);
  });

  it("report the members of a node's networks and wake the node only when the members change", () => {
    const { store, write } = bound(new Fixture());
    const network = (id: string): WorkloadChange => ({
      table: "networks",
      seen: undefined,
      put: {
        id,
        spec: {
          Name: id,
          Labels: {},
          Driver: "overlay",
          Options: {},
          Internal: false,
          Attachable: false,
          Ingress: false,
          EnableIPv6: false,
        },
        ipam: { Driver: "default", Config: [] },
        driverOptions: {},
      },
    });
    const on = (
      networkId: string,
      nodeId: string,
      ...addresses: readonly string[]
    ): Partial<TaskPut> => ({
      nodeId,
      networks: [{ networkId, aliases: [], addresses }],
    });
    write([
      network("x"),
      network("y"),
      task("t1", on("x", "n1", "10.0.0.2/24")),
      task("t2", on("x", "n2", "10.0.0.3/24", "fd00::3/64")),
    ]);
    const members = (): unknown =>
      store.workloads.nodeNetworks("n1").value.networks.map((one) => [one.network.id, one.members]);
    assert.deepEqual(members(), [["x", { n1: ["10.0.0.2"], n2: ["10.0.0.3 fd00::3"] }]]);
    const watch = new WatchSet();
    store.workloads.nodeNetworks("n1", watch);
    let woken = 0;
    watch.wait(() => woken++);
    write([
      task("t3", on("y", "n2", "10.0.1.2/24")),
      task("t2", {
        ...on("x", "n2", "10.0.0.3/24", "fd00::3/64"),
        status: { ...PLACED.status, state: "running" },
      }),
    ]);
    assert.equal(woken, 0);
    write([
      task("t2", {
        ...on("x", "n2", "10.0.0.3/24", "fd00::3/64"),
        status: { ...PLACED.status, state: "failed" },
      }),
    ]);
    assert.equal(woken, 1);
    assert.deepEqual(members(), [["x", { n1: ["10.0.0.2"] }]]);
  });

  it("assign a task to its preassigned node only after the scheduler confirms that the task fits", () => {
    const { store, write } = bound(new Fixture());
    write([task("t1", { nodeId: "n1", status: { ...PLACED.status, state: "pending" } })]);
    const watch = new WatchSet();
    assert.deepEqual(store.workloads.assignments("n1", watch).value.tasks, []);
    let woken = 0;
    watch.wait(() => woken++);
    write([task("t1", { nodeId: "n1" })]);
    assert.equal(woken, 1);
    assert.equal(store.workloads.assignments("n1").value.tasks.length, 1);
  });

  it("are restored from a snapshot with their indexes", async () => {
    const { store, write } = bound(new Fixture());
    write([secret("a", "db"), task("t1", { nodeId: "n1" }), task("t2")]);
    const chunks = [...store.snapshot().chunks()];
    const other = new StateStore({ pause });
    await other.restore(async () => chunks.shift() ?? new Uint8Array(0), { index: 1 });
    assert.equal(hashState(other), hashState(store));
    const view = other.workloads.view();
    assert.equal(view.idOf("secrets", "db"), "a");
    assert.deepEqual(
      [view.tasksOfNode("n1"), view.tasksOfService("s1")].map((rows) => rows.map(({ id }) => id)),
      [["t1"], ["t1", "t2"]],
    );
  });
});

function bound(fixture: Fixture): Pick<Fixture, "store" | "write"> {
  return { store: fixture.store, write: fixture.write.bind(fixture) };
}
