import { type Clock, sleepUnlessAborted } from "../../../lib/platform/index.ts";
import { memoizeByObject } from "../../../lib/util/memoize.ts";
import {
  IDLE_USAGE_INTERVAL_MS,
  MAX_ENDED_TASKS_PER_NODE,
  MAX_USAGE_WINDOW_MS,
  type MethodRequest,
  MISSED_SAMPLES_BEFORE_STALE,
  type NodeSample,
  NodeUsageBuffer,
  sumUsage,
  type TaskUsageSample,
  type TaskUsageSource,
  USAGE_INTERVAL_MS,
} from "../../../model/index.ts";
import type { NodeDescription, TaskRow } from "../../../model/workload/index.ts";
import { FIRST_SAMPLE_POLL_INTERVAL_MS, FIRST_SAMPLE_TIMEOUT_MS } from "../../limits.ts";
import type { Member } from "../../member.ts";
import type { WorkloadStateView } from "../../state/index.ts";

/**
 * Maximum number of ended tasks whose history the leader retains, which takes about 30 MB. The
 * limit is divided evenly among the nodes.
 */
const MAX_ENDED_TASK_HISTORIES = 10_000;
/** Minimum time between checks for nodes whose whole history has expired. */
const NODE_EXPIRY_CHECK_INTERVAL_MS = 60_000;

const MAX_DESCRIPTION_AGE_MS = 20_000;
/** An agent that is still starting misses the first request. */
const ASK_RETRY_MS = 2_000;

export interface UsageStoreOptions {
  readonly clock: Pick<Clock, "now" | "wall" | "soon" | "after">;
  readonly view: () => WorkloadStateView;
  readonly members: () => readonly Pick<Member, "id" | "name" | "status">[];
}

type UsageMember = ReturnType<UsageStoreOptions["members"]>[number];

const indexByName = memoizeByObject(
  (members: readonly UsageMember[]) => new Map(members.map((member) => [member.name, member])),
);

/** The leader's in-memory copy of every agent's usage history. */
export class UsageStore implements TaskUsageSource {
  readonly options: UsageStoreOptions;
  /** When the latest request for samples in a store-only cluster times out. */
  requestDeadline = 0;
  readonly descriptions = new DescriptionCache();
  readonly #logs = new Map<string, NodeUsageBuffer>();
  #nextExpiryCheckAt = 0;

  constructor(options: UsageStoreOptions) {
    this.options = options;
  }

  /** Maps agent names to their histories. */
  get logs(): ReadonlyMap<string, NodeUsageBuffer> {
    return this.#logs;
  }

  findMember(name: string): UsageMember | undefined {
    return indexByName(this.options.members()).get(name);
  }

  /**
   * Records a sample. Ignores the sample if the agent is not a cluster member, and ignores tasks
   * that belong to other nodes.
   */
  record({ agentId, node, sample }: Omit<MethodRequest<"Usage.Report">, "options">): {
    readonly needsHistory: boolean;
  } {
    if (this.findMember(node)?.id !== agentId) return { needsHistory: false };
    const now = this.options.clock.now();
    this.#dropExpiredNodes(now);
    const known = this.#logs.get(node);
    const log = known ?? new NodeUsageBuffer();
    this.#logs.set(node, log);
    const view = this.options.view();
    const tasks = sample.tasks.filter(({ id, serviceId }) => {
      const task = view.tasks.get(id);
      return task?.serviceId === serviceId && getAgentName(view, task) === node;
    });
    log.record(now, { ...sample, tasks });
    this.#prune(log, now);
    return { needsHistory: known === undefined };
  }

  backfill({ agentId, node, backfill }: Omit<MethodRequest<"Usage.Backfill">, "options">): void {
    const log = this.#logs.get(node);
    if (log === undefined || this.findMember(node)?.id !== agentId) return;
    const now = this.options.clock.now();
    const view = this.options.view();
    // Accept unknown tasks, because a task that has ended may already have been deleted from the
    // store.
    const tasks = backfill.tasks.filter(({ id }) => {
      const task = view.tasks.get(id);
      return task === undefined || getAgentName(view, task) === node;
    });
    log.merge(now, { ...backfill, tasks });
    this.#prune(log, now);
  }

  clear(): void {
    this.#logs.clear();
  }

  /** Returns a node's latest sample, or `undefined` if it is stale or the agent is not alive. */
  getNodeSample(name: string): { readonly sample: NodeSample; readonly ageMs: number } | undefined {
    const latest = this.#logs.get(name)?.latest;
    if (latest === undefined || this.findMember(name)?.status !== "alive") return undefined;
    const ageMs = Math.round(this.options.clock.now() - latest.at);
    const intervalMs = Math.min(latest.sample.intervalMs, IDLE_USAGE_INTERVAL_MS);
    const isStale = ageMs > MISSED_SAMPLES_BEFORE_STALE * intervalMs;
    return isStale ? undefined : { sample: latest.sample, ageMs };
  }

  getTaskUsage(taskId: string): TaskUsageSample | undefined {
    const view = this.options.view();
    const task = view.tasks.get(taskId);
    return task && this.getTaskSample(getAgentName(view, task), taskId);
  }

  /**
   * Returns a task's sample from its node's latest report. Returns `undefined` if that report is
   * stale or does not include the task.
   */
  getTaskSample(node: string, taskId: string): TaskUsageSample | undefined {
    const log = this.#logs.get(node);
    const task = log?.tasks.get(taskId);
    if (task?.latest === undefined || task.updatedAt !== log?.latest?.at) return undefined;
    const ageMs = Math.round(this.options.clock.now() - task.updatedAt);
    if (ageMs > MISSED_SAMPLES_BEFORE_STALE * USAGE_INTERVAL_MS) return undefined;
    const { containers, windowMs } = task.latest;
    return { ...sumUsage(containers), ageMs, windowMs, containers };
  }

  #prune(log: NodeUsageBuffer, now: number): void {
    const share = Math.ceil(MAX_ENDED_TASK_HISTORIES / this.#logs.size);
    log.prune(now, Math.min(share, MAX_ENDED_TASKS_PER_NODE));
  }

  #dropExpiredNodes(now: number): void {
    if (now < this.#nextExpiryCheckAt) return;
    this.#nextExpiryCheckAt = now + NODE_EXPIRY_CHECK_INTERVAL_MS;
    for (const [name, { latest }] of this.#logs)
      if (latest === undefined || now - latest.at > MAX_USAGE_WINDOW_MS) this.#logs.delete(name);
  }
}

/** Returns the agent name of a task's node, or an empty string if it has none. */
export function getAgentName(view: WorkloadStateView, task: TaskRow): string {
  return view.nodes.get(task.nodeId)?.agentName ?? "";
}

/** The leader's in-memory descriptions of the agents of a store-only cluster. */
class DescriptionCache {
  readonly #descriptions = new Map<string, NodeDescription>();
  /** Maps the IDs of the agents that were last asked to their names. */
  #asked = new Map<string, string>();
  #askedAt = 0;
  #nextAskAt = 0;

  record({ agentId, node, description }: MethodRequest<"Usage.Describe">): void {
    if (this.#asked.get(agentId) === node)
      this.#descriptions.set(agentId, { ...description, Hostname: node });
  }

  /**
   * Returns the descriptions by agent ID. Calls `ask` if they are old or a member is new, and omits
   * the agents that do not respond in time.
   */
  async read(
    members: readonly Member[],
    clock: Clock,
    ask: () => void,
  ): Promise<ReadonlyMap<string, NodeDescription>> {
    const alive = members.filter(({ status }) => status === "alive");
    const isExpired = clock.now() - this.#askedAt > MAX_DESCRIPTION_AGE_MS;
    if (isExpired || alive.some(({ id }) => !this.#asked.has(id))) {
      this.#asked = new Map(alive.map(({ id, name }) => [id, name]));
      this.#askedAt = clock.now();
      this.#descriptions.clear();
      this.#nextAskAt = 0;
    }
    const deadline = this.#askedAt + FIRST_SAMPLE_TIMEOUT_MS;
    while (clock.now() < deadline && this.#descriptions.size < this.#asked.size) {
      if (clock.now() >= this.#nextAskAt) {
        this.#nextAskAt = clock.now() + ASK_RETRY_MS;
        ask();
      }
      await sleepUnlessAborted(clock, FIRST_SAMPLE_POLL_INTERVAL_MS);
    }
    return new Map(this.#descriptions);
  }
}
