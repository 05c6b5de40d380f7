import {
  type Clock,
  type GaugeReading,
  type HostCounters,
  type RandomSource,
  RecurringTask,
  type ResourceUsageReader,
  type UsageCounters,
} from "../../lib/platform/index.ts";
import { getErrorMessage } from "../../lib/util/errors.ts";
import {
  IDLE_USAGE_INTERVAL_MS,
  MISSED_SAMPLES_BEFORE_STALE,
  type NodeSample,
  NodeUsageBuffer,
  USAGE_INTERVAL_MS,
} from "../../model/index.ts";
import { toUsageGauges } from "./gauges.ts";
import type { LocalTaskLister, UsageTarget } from "./interfaces.ts";
import { computeNodeMetrics } from "./rates.ts";
import { UsageReporter, type UsageReporterOptions } from "./reporter.ts";
import { TaskSampler } from "./task-sampler.ts";

/**
 * Delay between an event, such as a task assignment, and the usage sample that it triggers. Also
 * the interval between an agent's first two readings.
 */
const ON_DEMAND_SAMPLE_DELAY_MS = 1_000;
/**
 * Jitter per cluster member for the first usage report to a new leader. The maximum jitter is this
 * value times the number of members.
 */
const REPORT_JITTER_PER_MEMBER_MS = 10;

export interface UsageMonitorOptions extends UsageReporterOptions {
  readonly meter: ResourceUsageReader;
  /** The directory whose file system is measured. */
  readonly directory: string;
  readonly clock: Clock;
  readonly random: Pick<RandomSource, "int">;
  /** Returns the number of agents in the cluster. */
  readonly members: () => number;
}

/** Samples this node and its tasks, retains an hour of history, and reports it to the leader. */
export class UsageMonitor implements Disposable {
  readonly #options: UsageMonitorOptions;
  readonly #log = new NodeUsageBuffer();
  readonly #reporter: UsageReporter;
  readonly #sampler: TaskSampler;
  readonly #loop: RecurringTask;
  #tasks: LocalTaskLister | undefined;
  #previous: { readonly at: number; readonly host: HostCounters } | undefined;
  /** When the next sample is due. */
  #dueAt = 0;

  constructor(options: UsageMonitorOptions) {
    const { clock, logger, meter } = options;
    this.#options = options;
    this.#reporter = new UsageReporter(options, this.#log);
    this.#sampler = new TaskSampler(meter, clock);
    this.#loop = new RecurringTask({
      clock,
      run: () => this.#sample(),
      pauseMs: () => Math.max(ON_DEMAND_SAMPLE_DELAY_MS, this.#dueAt - clock.now()),
      failed: (error) =>
        logger.warn("Failed to sample resource usage", { error: getErrorMessage(error) }),
    });
    this.#loop.next(0);
  }

  /**
   * Adds the listed tasks to each usage sample until the caller disposes of the returned handle.
   */
  track(tasks: LocalTaskLister): Disposable {
    this.#tasks = tasks;
    return {
      [Symbol.dispose]: () => {
        if (this.#tasks === tasks) this.#tasks = undefined;
      },
    };
  }

  /**
   * Schedules the next sample early, because an idle node samples infrequently and this node now
   * has a task.
   */
  notifyTasksAssigned(): void {
    this.#hasten(ON_DEMAND_SAMPLE_DELAY_MS);
  }

  /**
   * Schedules the next sample early, because the new leader may have no usage data for this node.
   */
  notifyLeaderChanged(): void {
    const { random, members } = this.#options;
    const spreadMs = random.int(1 + members() * REPORT_JITTER_PER_MEMBER_MS);
    this.#hasten(ON_DEMAND_SAMPLE_DELAY_MS + spreadMs);
  }

  get latestSample(): NodeSample | undefined {
    return this.#log.latest?.sample;
  }

  /** Returns the counters of a container or process as of the latest sample. */
  getLatestCounters(target: UsageTarget): UsageCounters | undefined {
    return this.#sampler.getLatestCounters(target);
  }

  /** Reads the machine's current counters. */
  readHost(): Promise<HostCounters> {
    return this.#options.meter.readHost(this.#options.directory);
  }

  /** Returns the latest sample as gauges, or none if it is stale. */
  listGauges(): readonly GaugeReading[] {
    const { node, clock } = this.#options;
    const { latest } = this.#log;
    if (latest === undefined) return [];
    const isStale =
      clock.now() - latest.at > MISSED_SAMPLES_BEFORE_STALE * latest.sample.intervalMs;
    return isStale ? [] : toUsageGauges(node, latest.sample, this.#tasks?.list() ?? []);
  }

  [Symbol.dispose](): void {
    this.#loop[Symbol.dispose]();
  }

  #hasten(delayMs: number): void {
    const now = this.#options.clock.now();
    if (this.#dueAt - now <= Math.max(delayMs, USAGE_INTERVAL_MS)) return;
    this.#dueAt = now + delayMs;
    this.#loop.next(delayMs);
  }

  async #sample(): Promise<void> {
    const { clock } = this.#options;
    const measured = this.#tasks?.list() ?? [];
    const intervalMs = measured.length === 0 ? IDLE_USAGE_INTERVAL_MS : USAGE_INTERVAL_MS;
    const previous = this.#previous;
    this.#dueAt = clock.now() + (previous === undefined ? ON_DEMAND_SAMPLE_DELAY_MS : intervalMs);
    const host = await this.readHost();
    const at = clock.now();
    this.#previous = { at, host };
    const tasks = await this.#sampler.sample(measured, this.#tasks?.engine);
    if (previous === undefined) return;
    const sample = {
      windowMs: Math.round(at - previous.at),
      intervalMs,
      capacity: {
        cpuCores: host.cores,
        memoryBytes: host.totalMemoryBytes,
        diskBytes: host.disk?.totalBytes,
      },
      metrics: computeNodeMetrics(previous.host, host, at - previous.at),
      tasks,
    };
    this.#log.record(clock.now(), sample);
    this.#log.prune(clock.now());
    // Do not wait for the leader, so that the history has no gap during an election.
    void this.#reporter.send(sample);
  }
}
