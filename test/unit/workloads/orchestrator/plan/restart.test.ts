import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { quote, readMessage } from "../../../../../src/model/index.ts";
import {
  getServiceView,
  type ServiceRow,
  type ServiceSpec,
  type TaskRow,
  type TaskSpec,
  type TaskStatus,
} from "../../../../../src/model/workload/index.ts";
import type {
  ServiceDraft,
  StopReason,
} from "../../../../../src/workloads/orchestrator/plan/draft.ts";
import type { TaskPlacementStatus } from "../../../../../src/workloads/orchestrator/plan/placement/placement-checker.ts";
import {
  getRelocationCause,
  planRestarts,
  splitByJobRun,
} from "../../../../../src/workloads/orchestrator/plan/restart.ts";
import {
  buildRestartHistory,
  endedWithinMonitorPeriod,
  getRestartDelayMs,
  isRestartAllowed,
} from "../../../../../src/workloads/orchestrator/plan/restart-policy.ts";
import { listUntranslated } from "../support/views.ts";

const NOW = 100_000;
const UPDATE = { Parallelism: 1, MaxFailureRatio: 0, Order: "stop-first" } as const;
const DOWN = { kind: "lost", gone: false } as const;
const GONE = { kind: "lost", gone: true } as const;
const DRAINED = { kind: "moving", by: "drain", message: quote("drained") } as const;

function task(state: TaskStatus["state"], fields: Partial<TaskRow> = {}, ranMs?: number): TaskRow {
  const status = {
    state,
    error: "",
    at: NOW,
    startedAt: ranMs === undefined ? undefined : NOW - ranMs,
  };
  return {
    id: "t1",
    slot: 1,
    nodeId: "n1",
    createdAt: NOW - 10,
    updatedAt: NOW,
    desiredState: "running",
    spec: { ForceUpdate: 0 },
    status,
    ...fields,
  } as TaskRow;
}

function policy(
  RestartPolicy: NonNullable<TaskSpec["RestartPolicy"]>,
  spec: Partial<TaskSpec> = {},
): Pick<TaskRow, "spec"> {
  return { spec: { ForceUpdate: 0, RestartPolicy, ...spec } };
}

function service(fields: Partial<ServiceSpec> = {}, row: object = {}): ServiceRow {
  const spec: ServiceSpec = {
    Name: "web",
    Labels: {},
    TaskTemplate: { ForceUpdate: 0 },
    Mode: { Replicated: { Replicas: 2 } },
    ...fields,
  };
  return {
    spec,
    endpoint: { spec: {}, ports: [], virtualIps: [] },
    ...row,
  } as unknown as ServiceRow;
}

describe("a restart policy", () => {
  it("restarts by its condition, but never a completed job", () => {
    const decide = (fields: Partial<TaskRow>): boolean[] =>
      [task("complete", fields), task("failed", fields)].map((each) => isRestartAllowed(each, NOW));
    assert.deepEqual(decide({}), [true, true]);
    assert.deepEqual(decide(policy({ Condition: "none" })), [false, false]);
    assert.deepEqual(decide(policy({ Condition: "on-failure" })), [false, true]);
    assert.deepEqual(decide({ jobIteration: 0 }), [false, true]);
  });

  for (const [MaxAttempts, windowMs, count, ageMs, isAllowed] of [
    [3, 0, 2, 0, true],
    [3, 0, 3, 0, false],
    [3, 1000, 2, 999, true],
    [3, 1000, 3, 999, false],
    [3, 1000, 3, 1000, true],
    // Only 32 times are stored, so the window shrinks in proportion.
    [64, 1000, 32, 499, false],
    [64, 1000, 32, 500, true],
  ] as const)
    it(`of ${MaxAttempts} attempts in ${windowMs} ms ${isAllowed ? "allows" : "refuses"} another, ${ageMs} ms after ${count}`, () => {
      const restarts = { count, times: Array(count).fill(NOW - ageMs) };
      const ended = task("failed", {
        ...policy({ MaxAttempts, Window: windowMs * 1e6 }),
        restarts,
      });
      assert.equal(isRestartAllowed(ended, NOW), isAllowed);
    });

  it("backs off after consecutive exits within 5 s", () => {
    const delay = (inRow: number, ranMs = 4999): number =>
      getRestartDelayMs(task("failed", { restarts: { count: 9, times: [], inRow } }, ranMs));
    assert.deepEqual(
      [delay(0), delay(1), delay(4), delay(5), delay(9), delay(9, 5000)],
      [0, 5000, 5000, 10_000, 60_000, 0],
    );
  });

  it("records early exits, and the times of restarts only for a window", () => {
    const monitored = service({ UpdateConfig: { ...UPDATE, Monitor: 5e9 } });
    assert.deepEqual(buildRestartHistory(task("failed", {}, 5000), monitored, NOW), {
      count: 1,
      times: [],
      exits: { count: 1, since: NOW },
    });
    assert.deepEqual(buildRestartHistory(task("failed", policy({ Window: 1e9 })), monitored, NOW), {
      count: 1,
      times: [NOW],
      earlyAt: NOW,
      inRow: 1,
      exits: { count: 1, since: NOW },
    });
  });

  it("uses the rollback's monitor period during a rollback", () => {
    const spec = {
      UpdateConfig: { ...UPDATE, Monitor: 1e9 },
      RollbackConfig: { ...UPDATE, Monitor: 3e9 },
    };
    const isEarly = (state: string): boolean =>
      endedWithinMonitorPeriod(
        task("failed", {}, 2000),
        service(spec, { updateStatus: { state } }),
      );
    assert.deepEqual(["updating", "rollback_started"].map(isEarly), [false, true]);
  });
});

interface Situation {
  readonly fitness?: TaskPlacementStatus;
  readonly spec?: Partial<ServiceSpec>;
  readonly isNodeRemoved?: boolean;
  readonly isOutdated?: boolean;
  readonly canRecover?: boolean;
  readonly replacesEnded?: boolean;
}

/** Plans one slot, whose newest task comes first. Returns the decisions and the new task. */
function plan(
  slot: readonly TaskRow[],
  situation: Situation = {},
): { decisions: string; added: TaskRow | undefined } {
  const { fitness = { kind: "good" }, canRecover = true } = situation;
  const row = service(situation.spec);
  const decisions: string[] = [];
  let added: TaskRow | undefined;
  const draft = {
    service: row,
    view: getServiceView(row.spec),
    context: { now: NOW, newId: () => "new" },
    planState: { canRecover },
    openSlots: () => [[1, slot]],
    slot: () => slot,
    task: (each: TaskRow) => each,
    getFitness: () => fitness,
    findNode: () => (situation.isNodeRemoved ? undefined : {}),
    isCurrent: () => !situation.isOutdated,
    scheduleReplan: (at: number) => decisions.push(`wait ${at - NOW}`),
    stop: (_task: TaskRow, { by }: StopReason) => decisions.push(`stop by ${by}`),
    put: (created: TaskRow) => {
      added = created;
      decisions.push(`add ${created.desiredState}`);
    },
  };
  planRestarts(draft as unknown as ServiceDraft, situation.replacesEnded);
  return { decisions: decisions.join(", "), added };
}

const NEVER = policy({ Condition: "none" });

describe("planning after a task has ended", () => {
  const REPLACED = "stop by restart, add ready";
  for (const [title, slot, situation, expected] of [
    ["replaces it", [task("complete")], {}, REPLACED],
    ["can leave it for a later plan", [task("failed")], { replacesEnded: false }, ""],
    ["ignores it if it was stopped", [task("failed", { desiredState: "shutdown" })], {}, ""],
    ["obeys the policy", [task("failed", NEVER)], {}, "stop by policy"],
    ["overrides the policy if a restore undid its stop", [task("shutdown", NEVER)], {}, REPLACED],
    [
      "only stops it if it has a successor",
      [task("running"), task("running"), task("failed")],
      {},
      "stop by restart",
    ],
    [
      "only stops it if its job run has completed",
      [task("failed", { jobIteration: 1 }), task("complete", { jobIteration: 1 })],
      {},
      "stop by restart",
    ],
    [
      "treats each job run separately",
      [task("failed", { jobIteration: 2 }), task("complete", { jobIteration: 1 })],
      { spec: { Mode: { ReplicatedJob: {} } } },
      REPLACED,
    ],
    [
      "waits for the rest of its start delay",
      [task("rejected", { desiredState: "ready", notBefore: NOW + 1 })],
      {},
      "wait 1",
    ],
    [
      "replaces it when that delay ends",
      [task("rejected", { desiredState: "ready", notBefore: NOW })],
      {},
      REPLACED,
    ],
    [
      "ignores that delay if it was started",
      [task("failed", { notBefore: NOW + 1 })],
      {},
      REPLACED,
    ],
    [
      "waits for a lower ordinal",
      [task("failed", { slot: 2 })],
      { spec: { Identity: "ordered" } },
      "",
    ],
  ] as const)
    it(title, () => assert.equal(plan(slot, situation).decisions, expected));

  it("delays the replacement, unless a job has backed off already", () => {
    const failed = task("failed", policy({ Delay: 1e9 }));
    const starts = [false, true].map(
      (BackOff) =>
        plan([failed], { spec: { Mode: { ReplicatedJob: { BackOff } } } }).added?.notBefore,
    );
    assert.deepEqual(starts, [NOW + 1000, undefined]);
  });

  it("keeps only a global task on its node", () => {
    assert.deepEqual(
      [0, 1].map((slot) => plan([task("failed", { slot })]).added?.nodeId),
      ["n1", ""],
    );
  });

  it("counts a restart but not a move, and starts again for a new spec", () => {
    const count = (state: TaskStatus["state"], isOutdated: boolean): unknown =>
      plan([task(state, { restarts: { count: 2, times: [] } })], { fitness: DOWN, isOutdated })
        .added?.restarts?.count;
    assert.deepEqual([count("failed", false), count("running", false)], [3, 2]);
    assert.deepEqual([count("failed", true), count("running", true)], [undefined, undefined]);
  });

  it("names the cause", () => {
    const failed = task("failed");
    const explain = (error: string): unknown =>
      plan([{ ...failed, status: { ...failed.status, error } }]).added?.reason?.message;
    assert.deepEqual(["", "exit 1"].map(explain), [
      "follows task t1, failed",
      "follows task t1, failed: exit 1",
    ]);
    assert.deepEqual(
      [DOWN, GONE].map((fitness) => getRelocationCause(fitness).message.Text),
      ["node is down", "node has left the cluster"],
    );
  });

  for (const state of ["complete", "failed", "rejected", "shutdown", "orphaned"] as const)
    it(`names the end state ${state} in a translatable sentence`, () => {
      const reason = readMessage(plan([task(state)]).added?.reason) ?? assert.fail();
      assert.equal(reason.Text, `follows task t1, ${state}`);
      assert.deepEqual(listUntranslated(reason), []);
    });

  it("finds no job run in an empty slot", () => assert.deepEqual(splitByJobRun([]), []));
});

describe("planning for a task that must leave its node", () => {
  const running = task("running");
  const withVolumes = (...volumes: object[]): Partial<TaskRow> =>
    ({ volumes }) as unknown as TaskRow;
  const [LOCAL, REMOTE] = [withVolumes({ options: {} }, {}), withVolumes({ options: {} })];
  const MOUNTED = policy(
    {},
    { ContainerSpec: { Mounts: [{ Type: "volume", Source: "data", Target: "/data" }] } },
  );
  const IN_PLACE = policy({ Condition: "none" }, { ContainerRestart: "always" });
  const STATEFUL = { Identity: "parallel" } as const;
  const MOVED = "stop by node-down, add running";
  for (const [title, subject, situation, expected] of [
    ["lets it run in case its node returns", running, { fitness: DOWN }, "add running"],
    ["stops it if it has not started", task("preparing"), { fitness: DOWN }, MOVED],
    ["stops it if its node has left", task("running", REMOTE), { fitness: GONE }, MOVED],
    [
      "lets it run if that node has its claim",
      task("running", LOCAL),
      { fitness: GONE },
      "add running",
    ],
    [
      "lets it run if that node has its mount",
      task("running", MOUNTED),
      { fitness: GONE },
      "add running",
    ],
    [
      "stops it once that node is removed",
      task("running", LOCAL),
      { fitness: GONE, isNodeRemoved: true },
      MOVED,
    ],
    ["limits concurrent failovers", running, { fitness: DOWN, canRecover: false }, "wait 250"],
    ["does not limit a drain", running, { fitness: DRAINED, canRecover: false }, "add ready"],
    [
      "starts first on request",
      running,
      { fitness: DRAINED, spec: { UpdateConfig: { ...UPDATE, Order: "start-first" } } },
      "add running",
    ],
    [
      "starts first with a budget",
      running,
      {
        fitness: DRAINED,
        spec: { UpdateConfig: { ...UPDATE, Budget: { MaxSurge: 1, MaxUnavailable: 0 } } },
      },
      "add running",
    ],
    ["moves no global task", task("running", { slot: 0 }), { fitness: DOWN }, ""],
    ["moves no sidecar", task("running", { networkTaskId: "owner" }), { fitness: DOWN }, ""],
    ["never duplicates a lost identity", running, { fitness: DOWN, spec: STATEFUL }, ""],
    [
      "first stops a drained identity",
      running,
      { fitness: DRAINED, spec: STATEFUL },
      "stop by drain",
    ],
    [
      "lets the scheduler ignore the policy",
      task("ready", NEVER),
      { fitness: { ...DRAINED, by: "scheduler" } },
      "stop by scheduler, add ready",
    ],
    ["without restarts, keeps a lost replica", task("running", NEVER), { fitness: DOWN }, ""],
    ["without restarts, keeps a lost pod", task("preparing", IN_PLACE), { fitness: DOWN }, ""],
    [
      "without restarts, waits for its data",
      task("running", { ...NEVER, ...LOCAL }),
      { fitness: GONE },
      "",
    ],
    [
      "without restarts, ends it before its start",
      task("preparing", NEVER),
      { fitness: DOWN },
      "stop by policy",
    ],
    [
      "without restarts, ends a lost job",
      task("running", { ...NEVER, jobIteration: 0 }),
      { fitness: DOWN },
      "stop by policy",
    ],
    [
      "without restarts, ends it if its node has left",
      task("running", NEVER),
      { fitness: GONE },
      "stop by policy",
    ],
    [
      "without restarts, ends it in a drain",
      task("running", { ...NEVER, ...LOCAL }),
      { fitness: DRAINED },
      "stop by policy",
    ],
  ] as const)
    it(title, () => assert.equal(plan([subject], situation).decisions, expected));
});
