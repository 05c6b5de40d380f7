import type { ReadResponse } from "../../../../../src/model/index.ts";
import type {
  NodeAssignments,
  NodeReport,
  TaskRow,
  TaskState,
  TaskStatus,
} from "../../../../../src/model/workload/index.ts";
import type { TaskDispatcherClient } from "../../../../../src/workloads/agent/tasks/index.ts";
import { until } from "../../../../support/until.ts";

export const NODE = "node00000000000000000test1";

/** Fake servers that assign tasks to one node and record its reports. */
export class FakeServers implements TaskDispatcherClient {
  readonly tasks = new Map<string, TaskRow>();
  readonly reports: NodeReport[] = [];
  /** The reported states of each task, in order. */
  readonly states = new Map<string, TaskState[]>();
  assigned: Pick<NodeAssignments, "secrets" | "configs" | "networks" | "volumes"> = {
    secrets: [],
    configs: [],
    networks: [],
  };
  away = false;
  #index = 1;
  readonly #waiting = new Set<() => void>();

  async assignments(minIndex: number, signal: AbortSignal): Promise<ReadResponse<NodeAssignments>> {
    while (!signal.aborted && (this.#index <= minIndex || this.away)) {
      await new Promise<void>((resolve) => {
        this.#waiting.add(resolve);
        signal.addEventListener("abort", () => resolve(), { once: true });
      });
    }
    const value = {
      node: { id: NODE, role: "worker", observedRole: "worker", availability: "active" } as const,
      tasks: [...this.tasks.values()],
      ...this.assigned,
    };
    return { value, meta: { index: this.#index, lastContactMs: 0, knownLeader: true } };
  }

  async report(report: NodeReport): Promise<{ readonly known: boolean }> {
    if (this.away) throw new Error("servers are unavailable");
    this.reports.push(report);
    for (const { taskId, status } of report.statuses) {
      const task = this.tasks.get(taskId);
      if (task !== undefined) this.tasks.set(taskId, { ...task, status });
      this.states.set(taskId, [...(this.states.get(taskId) ?? []), status.state]);
    }
    return { known: true };
  }

  assign(task: TaskRow): void {
    this.tasks.set(task.id, task);
    this.#change();
  }

  /** Replaces some of the rows that tasks depend on. */
  provide(rows: Partial<FakeServers["assigned"]>): void {
    this.assigned = { ...this.assigned, ...rows };
    this.#change();
  }

  setDesiredState(id: string, desiredState: TaskState): void {
    const task = this.tasks.get(id);
    if (task === undefined) throw new Error(`no task ${id}`);
    this.assign({ ...task, desiredState });
  }

  /** Replaces all tasks with those of a backup, under a new index, as a snapshot restore does. */
  restore(backup: readonly TaskRow[]): void {
    this.tasks.clear();
    for (const row of backup) this.tasks.set(row.id, { ...row, modifyIndex: 1e6 + this.#index });
    this.#change();
  }

  forget(id: string): void {
    this.tasks.delete(id);
    this.#change();
  }

  /**
   * Resolves when the task reports the given state. Fails immediately if it ends in another state.
   */
  async reached(id: string, state: TaskState): Promise<TaskStatus> {
    let last: TaskStatus | undefined;
    const found = await until(
      `task ${id} is ${state}`,
      () => {
        last = this.tasks.get(id)?.status;
        return last !== undefined && (last.state === state || FINAL.includes(last.state))
          ? last
          : undefined;
      },
      undefined,
      5,
    );
    if (found.state !== state)
      throw new Error(`task ${id} is ${found.state}, not ${state}: ${found.error}`);
    return found;
  }

  /** Resolves with a task's terminal status. */
  ended(id: string): Promise<TaskStatus> {
    return until(`task ${id} has ended`, () => {
      const status = this.tasks.get(id)?.status;
      return status !== undefined && FINAL.includes(status.state) ? status : undefined;
    });
  }

  /** Wakes pending long polls. */
  #change(): void {
    this.#index++;
    for (const wake of this.#waiting) wake();
    this.#waiting.clear();
  }
}

const FINAL: readonly TaskState[] = ["complete", "shutdown", "failed", "rejected"];

let taskCount = 0;

/** Builds a task in the `assigned` state. */
export function task(spec: TaskRow["spec"]["ContainerSpec"], more: Partial<TaskRow> = {}): TaskRow {
  taskCount++;
  return {
    id: `task${String(taskCount).padStart(4, "0")}${process.pid}`.padEnd(25, "0"),
    createIndex: taskCount,
    modifyIndex: taskCount,
    createdAt: 0,
    updatedAt: 0,
    serviceId: "service",
    slot: 1,
    nodeId: NODE,
    spec: { ...(spec === undefined ? {} : { ContainerSpec: spec }), ForceUpdate: 0 },
    serviceName: "web",
    serviceLabels: {},
    specIndex: 1,
    desiredState: "running",
    status: {
      state: "assigned",
      at: 0,
      message: "",
      error: "",
      containerId: "",
      pid: 0,
      exitCode: undefined,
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
