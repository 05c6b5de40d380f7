import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { MethodRequest, RpcBackend } from "../../../../src/model/index.ts";
import type { NodeAssignments, WorkloadChange } from "../../../../src/model/workload/index.ts";
import { MAX_ASSIGNMENT_HISTORY } from "../../../../src/server/state/limits.ts";
import { AssignmentWatcher } from "../../../../src/workloads/daemon/node/assignment-watcher.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { createSeededRandom } from "../../../support/numbers.ts";
import { Fixture, PLACED, secret, task } from "../../server/state/swarm-fixture.ts";

const node = (id: string): WorkloadChange => ({
  table: "nodes",
  seen: undefined,
  put: { id, spec: { Role: "worker" }, status: {} } as never,
});
const using = (id: string) => ({
  ForceUpdate: 0,
  ContainerSpec: { Secrets: [{ SecretID: id, SecretName: id }] },
});
const many = (count: number, nodeId: string): readonly WorkloadChange[] =>
  Array.from({ length: count }, (_, at) => task(`many${at}`, { nodeId }));

/** Creates a watcher for node n1 whose server responds without blocking. */
function createFixture({ takesDeltas = true } = {}) {
  const fixture = new Fixture();
  fixture.write([
    node("n1"),
    node("n2"),
    secret("s0", "s0"),
    secret("s1", "s1"),
    secret("s2", "s2"),
  ]);
  const sent: NodeAssignments[] = [];
  const call = (
    _method: string,
    { changesOnly, held, options }: MethodRequest<"Swarm.Assignments">,
  ) => {
    const { value, index } = fixture.store.workloads.assignments(
      "n1",
      undefined,
      changesOnly ? options.minIndex : 0,
      takesDeltas ? held : undefined,
    );
    sent.push(value);
    return { value, meta: { index } };
  };
  const { signal } = new AbortController();
  const clock = new ManualClock();
  const work = new AssignmentWatcher({
    backend: { call } as unknown as RpcBackend,
    clock,
    nodeId: "n1",
    signal,
  });
  let index = 0;
  const read = async (): Promise<NodeAssignments> => {
    const { value, meta } = await work.read(index, signal);
    index = meta.index;
    return value;
  };
  return { fixture, sent, clock, read };
}

function summary({ tasks, secrets }: NodeAssignments): readonly string[] {
  return [
    ...tasks.map(({ id, desiredState }) => `${id} ${desiredState}`),
    ...secrets.map(({ id }) => id),
  ].sort();
}

describe("assignment deltas", () => {
  it("include the secrets that tasks reference by name, and the volumes that are bound to the node [slow]", async () => {
    const { fixture, read } = createFixture();
    const next = createSeededRandom(11);
    const toVersions = ({ secrets, volumes = [] }: NodeAssignments): readonly string[] =>
      [...secrets, ...volumes].map(({ id, modifyIndex }) => `${id} ${modifyIndex}`).sort();
    let delivered = 0;
    for (let step = 0; step < 1_500; step++) {
      const name = `d${next(3)}`;
      const EnvSources = ["s0", name].map((Name) => ({ Name: "", Data: { Kind: "secret", Name } }));
      const row = { id: name, spec: { Name: name, Labels: {}, Entries: {} } };
      const bound = { ...row, id: `v${name}`, binding: { nodeId: `n${1 + next(2)}` } };
      const changes: readonly WorkloadChange[] = [
        task(`t${next(3)}`, {
          nodeId: `n${1 + next(2)}`,
          specIndex: step,
          spec: { ForceUpdate: 0, ContainerSpec: { EnvSources } } as never,
        }),
        { table: "secrets", seen: undefined, put: row },
        { table: "secrets", seen: undefined, delete: name },
        { table: "volumes", seen: undefined, put: bound as never },
      ];
      const before = fixture.store.workloads.assignments("n1");
      fixture.write(changes.filter(() => next(3) === 0));
      const { value, index } = fixture.store.workloads.assignments("n1");
      if (index === before.index) assert.deepEqual(toVersions(value), toVersions(before.value));
      if (next(2) === 0)
        assert.deepEqual(toVersions(await read()), toVersions(value), `step ${step}`);
      assert(!value.secrets.some(({ id }) => id === "s0"), "a secret without entries was sent");
      delivered += value.secrets.length;
    }
    assert(delivered > 100);
  });

  for (const takesDeltas of [true, false]) {
    it(`stay consistent with the store after random changes when the server ${takesDeltas ? "supports" : "does not support"} deltas [slow]`, async () => {
      const { fixture, sent, read } = createFixture({ takesDeltas });
      const next = createSeededRandom(7);
      for (let step = 0; step < 1_500; step++) {
        const number = next(6);
        const id = `t${number}`;
        const seen = fixture.store.workloads.view().tasks.get(id)?.modifyIndex ?? 0;
        const kind = next(5);
        if (kind === 0) fixture.write([{ table: "tasks", seen: undefined, delete: id }]);
        else if (kind === 1)
          fixture.report({ taskId: id, seen, status: { ...PLACED.status, state: "running" } });
        else if (kind === 2)
          assert.deepEqual(
            summary(await read()),
            summary(fixture.store.workloads.assignments("n1").value),
            `step ${step}`,
          );
        else
          fixture.write([
            task(id, {
              nodeId: `n${1 + next(2)}`,
              spec: using(`s${number % 3}`),
              desiredState: kind === 3 ? "running" : "shutdown",
            }),
          ]);
      }
      assert.equal(sent.filter(({ delta }) => delta !== undefined).length > 100, takesDeltas);
    });
  }

  it("omit the node's own status updates and the secrets that it already has", async () => {
    const { fixture, sent, read } = createFixture();
    const { index } = fixture.write([task("a", { nodeId: "n1", spec: using("s0") })]);
    await read();
    fixture.report({ taskId: "a", seen: index, status: { ...PLACED.status, state: "running" } });
    fixture.write([task("b", { nodeId: "n1", spec: using("s0") })]);
    assert.deepEqual(summary(await read()), ["a running", "b running", "s0"]);
    assert.deepEqual(
      [sent[1]?.tasks, sent[1]?.secrets, sent[1]?.delta?.tasks.map(({ id }) => id)],
      [[], [], ["b"]],
    );
  });

  it("are replaced by the full list when the node has fallen behind the server's history", async () => {
    const { fixture, read } = createFixture();
    fixture.write([task("a", { nodeId: "n1" })]);
    await read();
    fixture.write(many(MAX_ASSIGNMENT_HISTORY, "n1"));
    const { tasks, delta } = await read();
    assert.deepEqual([tasks.length, delta], [MAX_ASSIGNMENT_HISTORY + 1, undefined]);
  });

  it("are throttled only while thousands of tasks are changing [slow]", async () => {
    const { fixture, sent, clock, read } = createFixture();
    fixture.write([task("a", { nodeId: "n1" })]);
    await read();
    fixture.write([...many(2_000, "n2"), task("b", { nodeId: "n1" })]);
    assert.equal((await read()).delta?.pauseMs, 4);
    fixture.now += 10_000;
    fixture.write([task("c", { nodeId: "n1" })]);
    const later = read();
    assert.equal(sent.length, 2);
    clock.advanceTo(4);
    assert.equal((await later).delta?.pauseMs, 0);
  });
});
