import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { BugError } from "../../../../../src/lib/util/assert.ts";
import { quote } from "../../../../../src/model/index.ts";
import {
  type NodeRow,
  type ServiceRow,
  type ServiceSpec,
  TASK_STATES,
  type TaskRow,
} from "../../../../../src/model/workload/index.ts";
import { StateStore } from "../../../../../src/server/state/index.ts";
import {
  type PlanContext,
  ServiceDraft,
} from "../../../../../src/workloads/orchestrator/plan/draft.ts";
import { buildNewService } from "../../../../../src/workloads/orchestrator/plan/index.ts";
import { PlanState } from "../../../../../src/workloads/orchestrator/plan/plan-state.ts";
import { planService } from "../../../../../src/workloads/orchestrator/plan/service.ts";
import { ServiceTaskIndex } from "../../../../../src/workloads/orchestrator/plan/service-tasks.ts";
import { seeded } from "../support/fake-swarm.ts";

/** Set `SEEDS=100000` to run more seeds. */
const SEEDS = Number(process.env["SEEDS"] ?? 1_000);
const NOW = 1_000_000;
const STORED = { createIndex: 1, modifyIndex: 1, createdAt: 0, updatedAt: 0 };

function createNode(id: string, state = "ready", Availability = "active"): NodeRow {
  const spec = { Labels: {}, Role: "worker", Availability };
  const description = { Hostname: id, Platform: {}, Resources: {}, Engine: {}, FeatureLevel: 1 };
  return { ...STORED, id, agentId: id, spec, description, status: { state } } as NodeRow;
}

function createService(more: Partial<ServiceSpec> = {}): ServiceRow {
  const spec = { Name: "web", Labels: {}, TaskTemplate: { ForceUpdate: 0 }, Mode: {}, ...more };
  return { ...STORED, ...buildNewService("web", spec, 0) };
}

function createTask(
  id: string,
  state: TaskRow["status"]["state"],
  more: Partial<TaskRow>,
): TaskRow {
  return {
    ...STORED,
    id,
    serviceId: "web",
    serviceName: "web",
    serviceLabels: {},
    slot: 1,
    nodeId: "",
    spec: { ForceUpdate: 0 },
    specIndex: 0,
    desiredState: "running",
    status: {
      state,
      at: 0,
      message: "",
      error: "",
      containerId: "",
      pid: 0,
      exitCode: 0,
      ports: [],
    },
    networks: [],
    ports: [],
    genericResources: [],
    jobIteration: undefined,
    notBefore: undefined,
    reason: undefined,
    ...more,
  };
}

const EMPTY_VIEW = new StateStore({ pause: async () => undefined }).workloads.view();

function createDraft(
  service: ServiceRow,
  nodes: readonly NodeRow[],
  tasks: readonly TaskRow[],
  unmetDependency?: string,
): ServiceDraft {
  const state = new PlanState();
  const index = new ServiceTaskIndex();
  for (const node of nodes) state.putNode(node);
  for (const task of tasks) {
    state.putTask(task.id, task);
    index.put(task);
  }
  let ids = 0;
  const context: PlanContext = {
    now: NOW,
    index: 100,
    view: EMPTY_VIEW,
    taskHistory: 1,
    silentAgents: () => new Set(),
    findUnmetDependency: () => (unmetDependency ? quote(unmetDependency) : undefined),
    newId: () => `new${ids++}`,
    newVolumeId: () => "volume",
    nextRun: () => NOW,
  };
  return new ServiceDraft(context, state, service, index);
}

/** Builds a service, nodes and tasks whose fields are chosen independently of each other. */
function createRandomDraft(seed: number): ServiceDraft {
  const random = seeded(seed);
  const pick = <const T>(...values: readonly T[]): T => values[random.int(values.length)] as T;
  const createTaskSpec = (ForceUpdate: number): TaskRow["spec"] => ({
    ForceUpdate,
    ...pick({}, { RestartPolicy: { Condition: "none" } }, { RestartPolicy: { Delay: 1e9 } }),
    ...pick({}, {}, { ContainerSpec: { Mounts: [{ Type: "volume", Source: "data" }] } }),
    ...pick({}, { Placement: { AllowPaused: true } }, { Placement: { MaxReplicas: 1 } }),
  });
  const taskSpecs = [createTaskSpec(0), createTaskSpec(1)] as const;
  const service = createService({
    TaskTemplate: taskSpecs[0],
    Labels: pick({}, { "kvorum.rebalance": "auto" }, { "kvorum.schedule.overlap": "allow" }),
    Mode: pick(
      { Replicated: { Replicas: random.int(4) } },
      {},
      { Global: {} },
      { ReplicatedJob: { TotalCompletions: 2, ...pick({}, { MaxFailures: 1 }) } },
      { GlobalJob: {} },
    ),
    UpdateConfig: {
      Parallelism: random.int(2),
      MaxFailureRatio: 0,
      Order: pick("stop-first", "start-first"),
      ...pick({}, { Recreate: true }, { Budget: { MaxSurge: 1, MaxUnavailable: random.int(2) } }),
      ...pick({}, {}, { Partition: 1 }, { Manual: true }),
    },
    ...pick({}, {}, { Identity: "ordered" }, { Identity: "parallel" }, { Suspended: true }),
  });
  const state = pick(undefined, "updating", "paused", "rollback_started");
  const updateStatus = state && { state, startedAt: 0, completedAt: undefined, message: "" };
  const nodes = ["n1", "n2", "n3"].map((id) =>
    createNode(
      id,
      pick("ready", "ready", "ready", "down", "disconnected", "unknown"),
      pick("active", "active", "active", "pause", "drain"),
    ),
  );
  const tasks = Array.from({ length: random.int(8) }, (_, at) => {
    const specIndex = pick(0, 1);
    const by = pick("scale", "update", "rollback", "restart", "policy", "rebalance", "user");
    return createTask(`t${at}`, pick("running", "pending", pick(...TASK_STATES)), {
      createIndex: random.int(9),
      slot: random.int(4),
      nodeId: pick("", "n1", "n2", "n3", "removed"),
      spec: taskSpecs[specIndex],
      specIndex,
      desiredState: pick("running", "running", "ready", "complete", "shutdown", "remove"),
      jobIteration: pick(service.job?.iteration, service.job?.iteration, 7),
      reason: { kind: pick("pending", "placed", "stopped"), at: 0, index: 1, by, message: "" },
    });
  });
  const job = pick(service.job, service.job, service.job, undefined);
  const dependency = pick(undefined, undefined, undefined, "waiting for db");
  return createDraft({ ...service, updateStatus, job }, nodes, tasks, dependency);
}

describe("the planner's invariants", () => {
  const pending = createTask("pending", "pending", { slot: 1 });
  const running = createTask("running", "running", { slot: 2, nodeId: "n1" });
  const stopped = createTask("stopped", "running", { slot: 3, desiredState: "shutdown" });
  const assign = (nodeId: string): TaskRow => ({
    ...pending,
    nodeId,
    status: { ...pending.status, state: "assigned" },
  });
  const scaled = { kind: "pending", at: 0, index: 0, by: "scale", message: "" } as const;
  const mistakes: Record<string, (draft: ServiceDraft) => void> = {
    "a second replica in a slot": (draft) =>
      draft.put(createTask("second", "new", { slot: 2, modifyIndex: 0, reason: scaled })),
    "an assignment to a missing node": (draft) => draft.put(assign("removed")),
    "an assignment to a drained node": (draft) => draft.put(assign("drained")),
    "a move of an existing task": (draft) => draft.put({ ...running, nodeId: "n2" }),
    "a change of a task's spec": (draft) => draft.put({ ...pending, spec: { ForceUpdate: 1 } }),
    "a change of a reported status": (draft) => draft.put({ ...running, status: pending.status }),
    "a revival of a stopped task": (draft) => draft.put({ ...stopped, desiredState: "running" }),
    "a deletion of a running task": (draft) => draft.delete(running),
  };
  for (const [name, makeMistake] of Object.entries(mistakes))
    it(`reject ${name}`, () => {
      const nodes = [createNode("n1"), createNode("n2"), createNode("drained", "ready", "drain")];
      const draft = createDraft(createService(), nodes, [pending, running, stopped]);
      assert.throws(() => makeMistake(draft), BugError);
    });

  it("hold when the stored rows are inconsistent [slow]", () => {
    let changes = 0;
    for (let seed = 1; seed <= SEEDS; seed++) {
      const draft = createRandomDraft(seed);
      assert.doesNotThrow(() => [...planService(draft)], `seed ${seed}`);
      changes += draft.buildStep().flat().length;
    }
    assert.ok(changes > SEEDS, "the plans change tasks");
  });
});
