import type { NodeReport, TaskRow, TaskState, TaskStatus } from "../../../../src/model/index.ts";
import { hasEnded, isWanted, rank } from "../../../../src/orchestrator/plan/index.ts";

/** How the containers of a node behave. */
export interface Behaviour {
  /** Milliseconds until a task runs, and until it has stopped. */
  readonly startMs: number;
  readonly stopMs: number;
  /** Whether its image is to be had; whether it ever comes up. */
  prepares(task: TaskRow): boolean;
  starts(task: TaskRow): boolean;
  /** What becomes of a task that has run for so long; `undefined`: it runs on. */
  ends(task: TaskRow, ranMs: number): "complete" | "failed" | undefined;
}

/** By which an engine leads to a port of a container. */
const ENGINE_PORT = 32_768;

interface Container {
  state: TaskState;
  since: number;
  hasRun?: boolean;
  /** When it was told to stop. */
  signalledAt?: number;
}

/** An agent with its engine: takes up the work it is given, and tells how it goes. */
export class FakeNode {
  readonly id: string;
  alive = true;
  /** Cut off: its containers run on, but it hears and tells nothing. */
  connected = true;
  readonly #behaviour: Behaviour;
  readonly #containers = new Map<string, Container>();

  constructor(id: string, behaviour: Behaviour) {
    this.id = id;
    this.#behaviour = behaviour;
  }

  /** Tasks whose container runs now, whatever the store says. */
  get running(): readonly string[] {
    return this.alive ? [...this.#containers].filter(([, { state }]) => state === "running").map(([id]) => id) : [];
  }

  /** Everything on it stops, as when its power is cut. */
  die(): void {
    this.alive = false;
    for (const container of this.#containers.values()) if (container.state === "running") container.state = "failed";
  }

  /** Does what is due; gives the report, or `undefined` when nothing is new. */
  step(tasks: readonly TaskRow[], now: number): NodeReport | undefined {
    const assigned = new Set(tasks.map(({ id }) => id));
    for (const id of this.#containers.keys()) if (!assigned.has(id)) this.#containers.delete(id);
    const statuses = tasks.flatMap((task) => {
      const status = this.#advance(task, now);
      return status === undefined ? [] : [{ taskId: task.id, status }];
    });
    return statuses.length === 0 ? undefined : { nodeId: this.id, statuses };
  }

  #advance(task: TaskRow, now: number): TaskStatus | undefined {
    const container = this.#containers.get(task.id) ?? { state: task.status.state, since: now };
    this.#containers.set(task.id, container);
    const next = this.#next(task, container, now);
    if (next !== undefined && next !== container.state) Object.assign(container, { state: next, since: now });
    container.hasRun ||= container.state === "running";
    if (rank(container.state) <= rank(task.status.state)) return undefined;
    const exitCode = hasEnded({ status: { ...task.status, state: container.state } }) ? (container.state === "failed" ? 1 : 0) : undefined;
    const error = container.state === "failed" ? "task: non-zero exit (1)" : "";
    const ports = task.ports.map((port) => (port.PublishMode === "host" ? port : { ...port, PublishedPort: ENGINE_PORT }));
    const containerId = container.hasRun === true ? task.id : "";
    return { ...task.status, state: container.state, at: now, message: container.state, error, exitCode, ports, containerId };
  }

  #next(task: TaskRow, container: Container, now: number): TaskState | undefined {
    const { state, since } = container;
    if (rank(state) > rank("running")) return undefined;
    const { startMs, stopMs, prepares, starts, ends } = this.#behaviour;
    if (!isWanted(task)) {
      container.signalledAt ??= now;
      return now - container.signalledAt >= stopMs || state !== "running" ? "shutdown" : undefined;
    }
    if (state === "running") return ends(task, now - since);
    if (rank(state) < rank("preparing")) return "preparing";
    if (state === "preparing" && !prepares(task)) return "rejected";
    if (task.desiredState === "ready") return state === "preparing" ? "ready" : undefined;
    return starts(task) && now - since >= startMs ? "running" : undefined;
  }
}
