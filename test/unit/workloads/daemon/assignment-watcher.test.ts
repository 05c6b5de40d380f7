import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { realClock } from "../../../../src/lib/platform/index.ts";
import { SyncFuture } from "../../../../src/lib/util/async/maybe-async.ts";
import type { ReadOptions, ReadResponse, RpcBackend } from "../../../../src/model/index.ts";
import type {
  AssignedNode,
  NodeAssignments,
  TaskRow,
} from "../../../../src/model/workload/index.ts";
import { AssignmentWatcher } from "../../../../src/workloads/daemon/node/assignment-watcher.ts";

interface RecordedCall {
  readonly options: ReadOptions;
  readonly changesOnly: boolean;
  readonly answer: SyncFuture<ReadResponse<NodeAssignments>>;
}

const NODE: AssignedNode = {
  id: "n1",
  role: "worker",
  observedRole: "worker",
  availability: "active",
};
const EMPTY_ASSIGNMENTS = {
  node: NODE,
  tasks: [],
  secrets: [],
  configs: [],
  networks: [],
} as const;
const createTask = (id: string, modifyIndex: number): TaskRow =>
  ({ id, modifyIndex }) as unknown as TaskRow;
const response = (
  index: number,
  value: Partial<NodeAssignments>,
): ReadResponse<NodeAssignments> => ({
  value: { ...EMPTY_ASSIGNMENTS, ...value },
  meta: { index, lastContactMs: 0, knownLeader: true },
});

/** Creates a watcher whose queries the test resolves manually. */
function createFixture() {
  const requested: RecordedCall[] = [];
  const backend = {
    call: (
      _method: string,
      request: { readonly options: ReadOptions; readonly changesOnly: boolean },
      onCancel: (cancel: () => void) => void,
    ) => {
      const response = new SyncFuture<ReadResponse<NodeAssignments>>();
      requested.push({ ...request, answer: response });
      onCancel(() => response.fail(new Error("cancelled")));
      return response.promise();
    },
  } as unknown as RpcBackend;
  const end = new AbortController();
  return {
    asked: requested,
    end,
    work: new AssignmentWatcher({ backend, clock: realClock, nodeId: "n1", signal: end.signal }),
  };
}
const ids = ({ value }: ReadResponse<NodeAssignments>): readonly string[] =>
  value.tasks.map(({ id }) => id);
const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

describe("AssignmentWatcher", () => {
  it("shares one query between readers, sends the first query to the leader, and then uses stale reads", async () => {
    const { asked: requested, end, work } = createFixture();
    const first = Promise.all([work.read(0, end.signal), work.read(0, end.signal)]);
    requested[0]?.answer.settle(response(5, { tasks: [createTask("a", 4)] }));
    assert.deepEqual((await first).map(ids), [["a"], ["a"]]);

    const second = Promise.all([work.read(5, end.signal), work.read(5, end.signal)]);
    requested[1]?.answer.settle(
      response(7, { tasks: [createTask("b", 7)], unchanged: [["a", 4]] }),
    );
    assert.deepEqual((await second).map(ids), [
      ["a", "b"],
      ["a", "b"],
    ]);
    assert.deepEqual(
      requested.map(({ changesOnly, options }) => [
        changesOnly,
        options.minIndex,
        options.consistency,
      ]),
      [
        [false, 0, "default"],
        [true, 5, "stale"],
      ],
    );
  });

  it("refetches from the leader if a server lags, and returns the cached assignments if a query reports no change", async () => {
    const { asked: requested, end, work } = createFixture();
    const first = work.read(0, end.signal);
    requested[0]?.answer.settle(response(5, { tasks: [createTask("a", 4)] }));
    await first;

    const second = work.read(5, end.signal);
    requested[1]?.answer.settle(response(3, { unchanged: "all" }));
    await turn();
    assert.deepEqual(
      [requested[2]?.changesOnly, requested[2]?.options.consistency],
      [false, "default"],
    );
    requested[2]?.answer.settle(response(5, { tasks: [createTask("a", 4)] }));
    assert.deepEqual(ids(await second), ["a"]);

    const third = work.read(5, end.signal);
    requested[3]?.answer.settle(response(5, { unchanged: "all" }));
    assert.deepEqual(ids(await third), ["a"]);
  });

  it("lets one reader abort without affecting others, and cancels the query when the session ends", async () => {
    const { asked: requested, end, work } = createFixture();
    const one = new AbortController();
    const [gone, stays] = [work.read(0, one.signal), work.read(0, end.signal)];
    one.abort();
    await assert.rejects(gone, { code: "unavailable" });
    assert.equal(requested.length, 1);
    end.abort();
    await assert.rejects(stays);
  });
});
