import { LOG_IDLE_TIMEOUT_MS, LOG_POLL_TIMEOUT_MS } from "../../daemon/lifecycle/limits.ts";
import type { Clock, RandomSource } from "../../lib/platform/index.ts";
import {
  DEFAULT_READ_OPTIONS,
  LOCAL_WRITE,
  type RpcBackend,
  TASK_LOG_REQUEST_EVENT,
} from "../../model/index.ts";
import {
  encodeLogRequest,
  generateSwarmId,
  isTaskAwaitingHealth,
  type LogRequestEvent,
  type LogSource,
  type NodeRow,
  type TaskLogChunk,
  type TaskLogEvent,
  type TaskLogOptions,
  type TaskRow,
} from "../../model/workload/index.ts";

export interface ClusterLogStreamOptions {
  readonly backend: RpcBackend;
  readonly clock: Clock;
  readonly random: RandomSource;
}

/** Each request is a gossip event, so more new tasks than this share one request. */
const MAX_TASK_REQUESTS = 16;
/** A returning node can miss a gossip event, but never responds for a task that it has deleted. */
const MAX_RESUME_REQUESTS = 5;
/** Task states in which there is no output yet. */
const STATES_WITHOUT_OUTPUT: readonly TaskRow["status"]["state"][] = [
  "new",
  "pending",
  "assigned",
  "accepted",
  "preparing",
  "ready",
  "rejected",
];

/**
 * Streams task logs from all nodes as they arrive. The lines of each task stay in order.
 * Unresponsive nodes are reported and skipped. The stream ends when all responsive nodes have
 * finished or, with `follow`, when the signal aborts. With `follow`, the log of a task continues
 * after its last line when its node returns.
 */
export async function* streamClusterTaskLogs(
  source: LogSource,
  { logOptions, signal }: { readonly logOptions: TaskLogOptions; readonly signal: AbortSignal },
  { backend, clock, random }: ClusterLogStreamOptions,
): AsyncGenerator<TaskLogEvent> {
  const session = generateSwarmId(random);
  const take = async (begin: boolean): Promise<readonly TaskLogChunk[]> =>
    backend.call("Swarm.TakeLogs", {
      session,
      begin,
      waitMs: begin ? 0 : LOG_POLL_TIMEOUT_MS,
      options: LOCAL_WRITE,
    });
  const pending = new PendingTasks(logOptions.follow);
  await take(true);
  for (let first = true; !signal.aborted; first = false) {
    // In follow mode, list the tasks on every iteration to pick up newly created ones.
    const tasks = first || logOptions.follow ? await listTasksWithOutput(backend, source) : [];
    const started = logOptions.follow ? tasks.filter((task) => !isAboutToStart(task)) : tasks;
    const initial = { session, of: source, logOptions };
    const { value: nodes } = await backend.call("Swarm.Nodes", { options: DEFAULT_READ_OPTIONS });
    const requests = [
      ...planRequests(initial, pending.add(started), first),
      ...(logOptions.follow ? pending.planResumption(initial, nodes, clock.now()) : []),
    ];
    for (const request of requests)
      await backend.call("Event.Fire", {
        name: TASK_LOG_REQUEST_EVENT,
        payload: encodeLogRequest(request),
        options: LOCAL_WRITE,
      });
    // Old tasks may refer to nodes that were removed or dropped by a snapshot restore. Their logs
    // can never be read, so those nodes are not reported as missing.
    const lost = pending
      .giveUp(nodes)
      .filter(({ id }) => "taskId" in source || nodes.some((node) => node.id === id));
    if (lost.length > 0)
      yield { kind: "missing", nodes: lost.map(({ id, name }) => ({ id, name })) };
    // Unavailable nodes are normally reported when the stream ends. A stream in follow mode never
    // ends, so report them now.
    if (logOptions.follow)
      for (const { id, name, taskId } of lost)
        yield { kind: "fault", taskId, fault: `node ${name || id} is not available` };
    if (pending.isOver && !logOptions.follow) return;
    const began = clock.now();
    const chunks = await take(false);
    // Time spent by the consumer does not count toward the timeout.
    pending.recordWait(clock.now() - began);
    for (const { taskId, lines, isLast, fault } of chunks) {
      const recovered = pending.recordOutput(taskId, isLast, lines.at(-1)?.at);
      if (recovered !== undefined) yield { kind: "missing", nodes: [], recovered };
      if (lines.length > 0) yield { kind: "lines", taskId, lines };
      if (fault !== "") yield { kind: "fault", taskId, fault };
    }
  }
}

/**
 * Returns the requests for the output of newly listed tasks. A task that appears later gets its own
 * request, because repeating the initial one would replay the output of every task that has ended.
 * All of its lines are new, so `tail` does not apply.
 */
function planRequests(
  initial: LogRequestEvent,
  tasks: readonly TaskRow[],
  isFirst: boolean,
): readonly LogRequestEvent[] {
  if (tasks.length > (isFirst ? 0 : MAX_TASK_REQUESTS)) return [initial];
  const logOptions = { ...initial.logOptions, tail: -1 };
  return tasks.map(({ id }) => ({ ...initial, of: { taskId: id }, logOptions }));
}

/** Reports whether a task's only container has yet to start, so its log stream would end at once. */
function isAboutToStart(task: TaskRow): boolean {
  const { state, containers } = task.status;
  return state === "starting" && containers === undefined && !isTaskAwaitingHealth(task);
}

function isAgentRunning({ status }: NodeRow): boolean {
  return status.state === "ready";
}

interface LostNode {
  readonly id: string;
  readonly name: string;
  /** The ID of one of the tasks that ran on this node. */
  readonly taskId: string;
}

interface PendingTask {
  readonly nodeId: string;
  silentMs: number;
  hasResponded: boolean;
  /** The time of the last line received, in Unix milliseconds. */
  lastLineAt?: number;
  /** Set in follow mode while the node may have stopped sending this log. */
  resumption?: { requests: number; dueAt: number } | undefined;
}

/** Tracks the tasks whose output is still expected. */
class PendingTasks {
  readonly #follow: boolean;
  readonly #known = new Set<string>();
  readonly #open = new Map<string, PendingTask>();
  /** Nodes that have already been reported as missing. */
  readonly #lost = new Map<string, LostNode>();

  constructor(follow: boolean) {
    this.#follow = follow;
  }

  get isOver(): boolean {
    return this.#open.size === 0;
  }

  /** Adds tasks and returns those that are new. */
  add(tasks: readonly TaskRow[]): readonly TaskRow[] {
    const fresh = tasks.filter(({ id }) => !this.#known.has(id));
    for (const { id, nodeId } of fresh) {
      this.#known.add(id);
      this.#open.set(id, { nodeId, silentMs: 0, hasResponded: false });
    }
    return fresh;
  }

  /** Records a chunk. Returns the task's node if it was reported as missing and is back. */
  recordOutput(
    taskId: string,
    isLast: boolean,
    lastLineAt: number | undefined,
  ): LostNode | undefined {
    const task = this.#open.get(taskId);
    if (task === undefined) return undefined;
    task.silentMs = 0;
    task.hasResponded = true;
    if (lastLineAt !== undefined) task.lastLineAt = lastLineAt;
    if (isLast) this.#open.delete(taskId);
    // Until the log is requested again, a chunk may date from before the interruption.
    if (!this.#follow || task.resumption?.requests === 0) return undefined;
    task.resumption = undefined;
    const recovered = this.#lost.get(task.nodeId);
    this.#lost.delete(task.nodeId);
    return recovered;
  }

  /** Returns the requests that are due for interrupted logs, with exponential backoff. */
  planResumption(
    initial: LogRequestEvent,
    nodes: readonly NodeRow[],
    now: number,
  ): readonly LogRequestEvent[] {
    const readyIds = new Set(nodes.filter(isAgentRunning).map(({ id }) => id));
    const requests: LogRequestEvent[] = [];
    for (const [taskId, task] of this.#open) {
      const { nodeId, resumption, lastLineAt } = task;
      if (!readyIds.has(nodeId)) {
        task.resumption = { requests: 0, dueAt: now };
        continue;
      }
      if (resumption === undefined || resumption.dueAt > now) continue;
      if (resumption.requests >= MAX_RESUME_REQUESTS) this.#open.delete(taskId);
      else if (requests.length < MAX_TASK_REQUESTS) {
        resumption.dueAt = now + LOG_IDLE_TIMEOUT_MS * 2 ** resumption.requests++;
        const range =
          lastLineAt === undefined ? {} : { tail: -1, sinceMs: Math.floor(lastLineAt) + 1 };
        requests.push({
          ...initial,
          of: { taskId },
          logOptions: { ...initial.logOptions, ...range },
        });
      }
    }
    return requests;
  }

  recordWait(ms: number): void {
    // In follow mode, a task cannot time out after its node has responded once.
    for (const task of this.#open.values())
      if (!this.#follow || !(task.hasResponded || task.resumption?.requests)) task.silentMs += ms;
  }

  /**
   * Stops waiting for the logs of tasks whose node is down, removed or unresponsive. Returns the
   * affected nodes that have not been reported before. In follow mode, the tasks of a node that
   * still exists remain, so that their logs can resume.
   */
  giveUp(nodes: readonly NodeRow[]): readonly LostNode[] {
    const lost: LostNode[] = [];
    for (const [taskId, task] of this.#open) {
      const { nodeId, silentMs } = task;
      const node = nodes.find(({ id }) => id === nodeId);
      if (node !== undefined && node.status.state !== "down" && silentMs < LOG_IDLE_TIMEOUT_MS)
        continue;
      if (!this.#follow || node === undefined) this.#open.delete(taskId);
      task.silentMs = 0;
      task.resumption ??= { requests: 0, dueAt: 0 };
      if (this.#lost.has(nodeId)) continue;
      const name = node?.description?.Hostname ?? node?.agentName ?? "";
      const lostNode = { taskId, id: nodeId, name };
      this.#lost.set(nodeId, lostNode);
      lost.push(lostNode);
    }
    return lost;
  }
}

async function listTasksWithOutput(
  backend: RpcBackend,
  source: LogSource,
): Promise<readonly TaskRow[]> {
  const { value } = await backend.call("Swarm.Tasks", { options: DEFAULT_READ_OPTIONS });
  return value.filter(
    (task) =>
      ("taskId" in source ? task.id === source.taskId : task.serviceId === source.serviceId) &&
      !STATES_WITHOUT_OUTPUT.includes(task.status.state),
  );
}
