import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { AssignedWork } from "../../../../src/daemon/lifecycle/assigned-work.ts";
import { realClock } from "../../../../src/lib/platform/index.ts";
import { Later } from "../../../../src/lib/util/later.ts";
import type { AssignedNode, Assignments, Backend, Read, ReadOptions, TaskRow } from "../../../../src/model/index.ts";

interface Asked {
  readonly options: ReadOptions;
  readonly changesOnly: boolean;
  readonly answer: Later<Read<Assignments>>;
}

const NODE: AssignedNode = { id: "n1", role: "worker", observedRole: "worker", availability: "active" };
const NOTHING = { node: NODE, tasks: [], secrets: [], configs: [], networks: [] } as const;
const taskOf = (id: string, modifyIndex: number): TaskRow => ({ id, modifyIndex }) as unknown as TaskRow;
const told = (index: number, value: Partial<Assignments>): Read<Assignments> => ({
  value: { ...NOTHING, ...value },
  meta: { index, lastContactMs: 0, knownLeader: true },
});

/** Questions to the servers, answered by the test. */
function world() {
  const asked: Asked[] = [];
  const backend = {
    call: (_method: string, request: { readonly options: ReadOptions; readonly changesOnly: boolean }, onCancel: (cancel: () => void) => void) => {
      const answer = new Later<Read<Assignments>>();
      asked.push({ ...request, answer });
      onCancel(() => answer.fail(new Error("cancelled")));
      return answer.promise();
    },
  } as unknown as Backend;
  const end = new AbortController();
  return { asked, end, work: new AssignedWork({ backend, clock: realClock, nodeId: "n1", signal: end.signal }) };
}
const ids = ({ value }: Read<Assignments>): readonly string[] => value.tasks.map(({ id }) => id);
const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

describe("AssignedWork", () => {
  it("asks once for all who follow it, the leader first and then any server", async () => {
    const { asked, end, work } = world();
    const first = Promise.all([work.read(0, end.signal), work.read(0, end.signal)]);
    asked[0]?.answer.settle(told(5, { tasks: [taskOf("a", 4)] }));
    assert.deepEqual((await first).map(ids), [["a"], ["a"]]);

    const second = Promise.all([work.read(5, end.signal), work.read(5, end.signal)]);
    asked[1]?.answer.settle(told(7, { tasks: [taskOf("b", 7)], unchanged: [["a", 4]] }));
    assert.deepEqual((await second).map(ids), [
      ["a", "b"],
      ["a", "b"],
    ]);
    assert.deepEqual(
      asked.map(({ changesOnly, options }) => [changesOnly, options.minIndex, options.consistency]),
      [
        [false, 0, "default"],
        [true, 5, "stale"],
      ],
    );
  });

  it("asks the leader for the whole when a server is behind, and tells at the end of a wait what has not changed", async () => {
    const { asked, end, work } = world();
    const first = work.read(0, end.signal);
    asked[0]?.answer.settle(told(5, { tasks: [taskOf("a", 4)] }));
    await first;

    const second = work.read(5, end.signal);
    asked[1]?.answer.settle(told(3, { unchanged: "all" }));
    await turn();
    assert.deepEqual([asked[2]?.changesOnly, asked[2]?.options.consistency], [false, "default"]);
    asked[2]?.answer.settle(told(5, { tasks: [taskOf("a", 4)] }));
    assert.deepEqual(ids(await second), ["a"]);

    const third = work.read(5, end.signal);
    asked[3]?.answer.settle(told(5, { unchanged: "all" }));
    assert.deepEqual(ids(await third), ["a"]);
  });

  it("lets one who follows it go while others wait on, and ends its question with the session", async () => {
    const { asked, end, work } = world();
    const one = new AbortController();
    const [gone, stays] = [work.read(0, one.signal), work.read(0, end.signal)];
    one.abort();
    await assert.rejects(gone, { code: "unavailable" });
    assert.equal(asked.length, 1);
    end.abort();
    await assert.rejects(stays);
  });
});
