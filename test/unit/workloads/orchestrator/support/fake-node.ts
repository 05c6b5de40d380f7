import { deepEqual } from "../../../../../src/lib/util/deep-equal.ts";
import type {
  NodeReport,
  TaskRow,
  TaskState,
  TaskStatus,
} from "../../../../../src/model/workload/index.ts";
import {
  getTaskStateRank,
  isTaskTerminal,
  shouldTaskRun,
} from "../../../../../src/workloads/orchestrator/plan/index.ts";

/** Configures how a fake node's containers behave. */
export interface Behaviour {
  /** Time that a task takes to start and to stop. */
  readonly startMs: number;
  readonly stopMs: number;
  /** Whether the image pull succeeds, and whether the task ever starts. */
  prepares(task: TaskRow): boolean;
  starts(task: TaskRow): boolean;
  /** Returns how a task exits after running for `ranMs`, or `undefined` if it keeps running. */
  ends(task: TaskRow, ranMs: number): "complete" | "failed" | undefined;
  /** Returns whether a running task is ready, or `undefined` if it reports no readiness. */
  ready?(task: TaskRow, ranMs: number): boolean | undefined;
  /**
   * Returns the number of times that a task's container has restarted. This applies only to tasks
   * that report readiness.
   */
  restarts?(task: TaskRow, ranMs: number): number;
}

/** The host port that the fake engine maps to a container port. */
const ENGINE_PORT = 32_768;

interface Container {
  state: TaskState;
  since: number;
  hasRun?: boolean;
  /** When the container received the stop signal. */
  signalledAt?: number;
}

/** A fake agent and engine that runs its assigned tasks and reports their status. */
export class FakeNode {
  readonly id: string;
  alive = true;
  /**
   * When false, the node is partitioned: its containers keep running, but it sends and receives
   * nothing.
   */
  connected = true;
  readonly #behaviour: Behaviour;
  readonly #containers = new Map<string, Container>();

  constructor(id: string, behaviour: Behaviour) {
    this.id = id;
    this.#behaviour = behaviour;
  }

  /** IDs of the tasks whose containers are actually running, regardless of the store. */
  get running(): readonly string[] {
    return this.alive
      ? [...this.#containers].filter(([, { state }]) => state === "running").map(([id]) => id)
      : [];
  }

  /** Stops all containers, simulating a power failure. */
  die(): void {
    this.alive = false;
    for (const container of this.#containers.values())
      if (container.state === "running") container.state = "failed";
  }

  /** Advances all tasks and returns a report, or `undefined` if nothing changed. */
  step(tasks: readonly TaskRow[], now: number, wall = now): NodeReport | undefined {
    const assigned = new Set(tasks.map(({ id }) => id));
    for (const id of this.#containers.keys()) if (!assigned.has(id)) this.#containers.delete(id);
    const statuses = tasks.flatMap((task) => {
      const status = this.#advance(task, now, wall);
      return status === undefined ? [] : [{ taskId: task.id, status }];
    });
    return statuses.length === 0 ? undefined : { nodeId: this.id, statuses };
  }

  #advance(task: TaskRow, now: number, wall: number): TaskStatus | undefined {
    // Like an agent, start a task again if a restore has canceled the request to stop it.
    const isRestored = this.#containers.get(task.id)?.state === "shutdown" && shouldTaskRun(task);
    if (isRestored) this.#containers.delete(task.id);
    const container = this.#containers.get(task.id) ?? { state: task.status.state, since: now };
    this.#containers.set(task.id, container);
    const next = this.#next(task, container, now);
    if (next !== undefined && next !== container.state)
      Object.assign(container, { state: next, since: now });
    container.hasRun ||= container.state === "running";
    const health = this.#getHealth(task, container, now);
    const advance = getTaskStateRank(container.state) - getTaskStateRank(task.status.state);
    const isUnchanged = deepEqual(
      health.containers ?? task.status.containers,
      task.status.containers,
    );
    if (advance < 0 || (advance === 0 && isUnchanged)) return undefined;
    const exitCode = isTaskTerminal({ status: { ...task.status, state: container.state } })
      ? container.state === "failed"
        ? 1
        : 0
      : undefined;
    const error = container.state === "failed" ? "task: non-zero exit (1)" : "";
    const ports = task.ports.map((port) =>
      port.PublishMode === "host" ? port : { ...port, PublishedPort: ENGINE_PORT },
    );
    const containerId = container.hasRun === true ? task.id : "";
    return {
      ...task.status,
      state: container.state,
      at: wall,
      message: container.state,
      error,
      exitCode,
      ports,
      containerId,
      ...health,
    };
  }

  #getHealth(
    task: TaskRow,
    { state, since }: Container,
    now: number,
  ): Pick<TaskStatus, "ready" | "containers"> {
    const ready = state === "running" ? this.#behaviour.ready?.(task, now - since) : undefined;
    if (ready === undefined) return {};
    const restarts = this.#behaviour.restarts?.(task, now - since) ?? 0;
    const main = { name: "main", state: "running", containerId: task.id, started: true } as const;
    return { ready, containers: [{ ...main, ready, restarts }] };
  }

  #next(task: TaskRow, container: Container, now: number): TaskState | undefined {
    const { state, since } = container;
    if (getTaskStateRank(state) > getTaskStateRank("running")) return undefined;
    const { startMs, stopMs, prepares, starts, ends } = this.#behaviour;
    if (!shouldTaskRun(task)) {
      container.signalledAt ??= now;
      return now - container.signalledAt >= stopMs || state !== "running" ? "shutdown" : undefined;
    }
    if (state === "running") return ends(task, now - since);
    if (getTaskStateRank(state) < getTaskStateRank("preparing")) return "preparing";
    if (state === "preparing" && !prepares(task)) return "rejected";
    if (task.desiredState === "ready") return state === "preparing" ? "ready" : undefined;
    return starts(task) && now - since >= startMs ? "running" : undefined;
  }
}
