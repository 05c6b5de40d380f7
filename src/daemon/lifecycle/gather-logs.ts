import type { Clock, Random } from "../../lib/platform/index.ts";
import {
  type Backend,
  LOGS_EVENT,
  type LogPiece,
  type LogSource,
  type NodeRow,
  newSwarmId,
  type TaskLogOptions,
  type TaskLogs,
  type TaskRow,
} from "../../model/index.ts";
import { LOG_SILENCE_MS, LOG_WAIT_MS } from "./limits.ts";
import { encodeQuestion } from "./log-event.ts";

export interface GatherOptions {
  readonly backend: Backend;
  readonly clock: Clock;
  readonly random: Random;
}

const WRITE = { datacenter: "", token: "" } as const;
const READ = { ...WRITE, consistency: "default", maxStaleMs: undefined, minIndex: 0, maxWaitMs: 0, filter: "" } as const;
/** A task that has come no further has written nothing. */
const SILENT: readonly TaskRow["status"]["state"][] = ["new", "pending", "assigned", "accepted", "preparing", "ready", "rejected"];

/**
 * What tasks have written, from all nodes of the cluster, as it comes: the lines of each task are in order. Nodes that do not answer are named, and not waited for.
 * Ends when all others have told everything; with `follow` when the signal is given.
 */
export async function* gatherLogs(
  of: LogSource,
  { wish, signal }: { readonly wish: TaskLogOptions; readonly signal: AbortSignal },
  { backend, clock, random }: GatherOptions,
): AsyncGenerator<TaskLogs> {
  const session = newSwarmId(random);
  const take = async (begin: boolean): Promise<readonly LogPiece[]> =>
    backend.call("Swarm.TakeLogs", { session, begin, waitMs: begin ? 0 : LOG_WAIT_MS, options: WRITE });
  const awaited = new AwaitedTasks(wish.follow);
  await take(true);
  for (let first = true; !signal.aborted; first = false) {
    // Whoever follows a service also wants its later tasks.
    if ((first || wish.follow) && awaited.add(await tasksOf(backend, of)))
      await backend.call("Event.Fire", { name: LOGS_EVENT, payload: encodeQuestion({ session, of, wish }), options: WRITE });
    const { value: nodes } = await backend.call("Swarm.Nodes", { options: READ });
    // A service's history may name nodes that were removed or left behind by a restore. Their
    // output can never be read, so it does not make the service's log incomplete.
    const lost = awaited.giveUp(nodes).filter(({ id }) => "taskId" in of || nodes.some((node) => node.id === id));
    if (lost.length > 0) yield { kind: "missing", nodes: lost.map(({ id, name }) => ({ id, name })) };
    // Missing nodes are listed when the stream ends, which a follower would never see.
    if (wish.follow) for (const { id, name, taskId } of lost) yield { kind: "fault", taskId, fault: `node ${name || id} is not available` };
    if (awaited.isOver && !wish.follow) return;
    const began = clock.now();
    const pieces = await take(false);
    // Time in which the reader was busy does not count.
    awaited.waited(clock.now() - began);
    for (const { taskId, lines, isLast, fault } of pieces) {
      awaited.heard(taskId, isLast);
      if (lines.length > 0) yield { kind: "lines", taskId, lines };
      if (fault !== "") yield { kind: "fault", taskId, fault };
    }
  }
}

interface LostNode {
  readonly id: string;
  readonly name: string;
  /** One of the tasks that the node ran. */
  readonly taskId: string;
}

interface Awaited {
  readonly nodeId: string;
  silentMs: number;
  wasHeard: boolean;
}

/** Tasks of which something is still to come. */
class AwaitedTasks {
  readonly #follow: boolean;
  readonly #known = new Set<string>();
  readonly #open = new Map<string, Awaited>();
  /** Nodes that were named already. */
  readonly #lost = new Set<string>();

  constructor(follow: boolean) {
    this.#follow = follow;
  }

  get isOver(): boolean {
    return this.#open.size === 0;
  }

  /** Whether there are new ones among them. */
  add(tasks: readonly TaskRow[]): boolean {
    const fresh = tasks.filter(({ id }) => !this.#known.has(id));
    for (const { id, nodeId } of fresh) {
      this.#known.add(id);
      this.#open.set(id, { nodeId, silentMs: 0, wasHeard: false });
    }
    return fresh.length > 0;
  }

  heard(taskId: string, isLast: boolean): void {
    const task = this.#open.get(taskId);
    if (task === undefined) return;
    task.silentMs = 0;
    task.wasHeard = true;
    if (isLast) this.#open.delete(taskId);
  }

  waited(ms: number): void {
    // A task that is followed may be silent for as long as it likes.
    for (const task of this.#open.values()) if (!this.#follow || !task.wasHeard) task.silentMs += ms;
  }

  /** Waits no longer for tasks of nodes that are down, gone or silent for too long. Gives those nodes, each once. */
  giveUp(nodes: readonly NodeRow[]): readonly LostNode[] {
    const lost: LostNode[] = [];
    for (const [taskId, { nodeId, silentMs }] of this.#open) {
      const node = nodes.find(({ id }) => id === nodeId);
      if (node !== undefined && node.status.state !== "down" && silentMs < LOG_SILENCE_MS) continue;
      this.#open.delete(taskId);
      if (this.#lost.has(nodeId)) continue;
      this.#lost.add(nodeId);
      lost.push({ taskId, id: nodeId, name: node?.description?.Hostname ?? node?.agentName ?? "" });
    }
    return lost;
  }
}

async function tasksOf(backend: Backend, of: LogSource): Promise<readonly TaskRow[]> {
  const { value } = await backend.call("Swarm.Tasks", { options: READ });
  return value.filter((task) => ("taskId" in of ? task.id === of.taskId : task.serviceId === of.serviceId) && !SILENT.includes(task.status.state));
}
