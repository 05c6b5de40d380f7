import { MAX_ENDED_TASKS_PER_NODE, MAX_USAGE_WINDOW_MS } from "./limits.ts";
import type { NodeSample, TaskIdentity, TaskSample, UsageBackfill } from "./methods.ts";
import { UsageSeries } from "./series.ts";
import { NODE_METRICS, type ResourceUsage, TASK_METRICS } from "./types.ts";

export interface TaskUsageBuffer extends TaskIdentity {
  readonly series: UsageSeries;
  /** When the task was last sampled. */
  updatedAt: number;
  /** The task's latest sample, or `undefined` if the task's history came only from a backfill. */
  latest: TaskSample | undefined;
}

export function sumUsage(parts: readonly ResourceUsage[]): ResourceUsage {
  return {
    cpuCores: parts.reduce((sum, { cpuCores }) => sum + cpuCores, 0),
    memoryBytes: parts.reduce((sum, { memoryBytes }) => sum + memoryBytes, 0),
  };
}

/**
 * The resource usage of a node and its tasks over the last hour. The node's agent records this
 * history, and the leader keeps a copy. Times are monotonic milliseconds.
 */
export class NodeUsageBuffer {
  readonly series: UsageSeries = new UsageSeries(NODE_METRICS.length);
  readonly #tasks = new Map<string, TaskUsageBuffer>();
  #latest: { readonly at: number; readonly sample: NodeSample } | undefined;

  get latest(): { readonly at: number; readonly sample: NodeSample } | undefined {
    return this.#latest;
  }

  get tasks(): ReadonlyMap<string, Readonly<TaskUsageBuffer>> {
    return this.#tasks;
  }

  record(now: number, sample: NodeSample): void {
    this.#latest = { at: now, sample };
    const values = NODE_METRICS.map((metric) => sample.metrics[metric] ?? Number.NaN);
    this.series.record(now, sample.windowMs, values);
    for (const taskSample of sample.tasks) {
      const task = this.#getOrCreateTask(taskSample, now);
      const total = sumUsage(taskSample.containers);
      const values = TASK_METRICS.map((metric) => total[metric]);
      task.series.record(now, taskSample.windowMs, values);
      task.updatedAt = now;
      task.latest = taskSample;
    }
  }

  /**
   * Drops the history of tasks that ended more than an hour ago. Retains at most the `maxEnded`
   * most recently ended tasks.
   */
  prune(now: number, maxEnded: number = MAX_ENDED_TASKS_PER_NODE): void {
    const sampled = new Set(this.#latest?.sample.tasks.map(({ id }) => id));
    const ended = [...this.#tasks.values()].filter(({ id }) => !sampled.has(id));
    ended.sort((a, b) => b.updatedAt - a.updatedAt);
    for (const [rank, { id, updatedAt }] of ended.entries())
      if (rank >= maxEnded || now - updatedAt > MAX_USAGE_WINDOW_MS) this.#tasks.delete(id);
  }

  /** Encodes the history of the node and of the specified tasks. */
  encode(now: number, tasks: readonly Readonly<TaskUsageBuffer>[]): UsageBackfill {
    return {
      series: this.series.encode(now),
      tasks: tasks.map(({ id, serviceId, name, series, updatedAt }) => ({
        id,
        serviceId,
        name,
        ageMs: now - updatedAt,
        series: series.encode(now),
      })),
    };
  }

  merge(now: number, backfill: UsageBackfill): void {
    this.series.merge(now, backfill.series);
    for (const task of backfill.tasks)
      this.#getOrCreateTask(task, now - task.ageMs).series.merge(now, task.series);
  }

  #getOrCreateTask({ id, serviceId, name }: TaskIdentity, updatedAt: number): TaskUsageBuffer {
    const known = this.#tasks.get(id);
    if (known !== undefined) return known;
    const series = new UsageSeries(TASK_METRICS.length);
    const task = { id, serviceId, name, series, updatedAt, latest: undefined };
    this.#tasks.set(id, task);
    return task;
  }
}
