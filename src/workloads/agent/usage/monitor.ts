import {
  type Clock,
  type GaugeReading,
  type HostCounters,
  type JobSupervisor,
  type Logger,
  type RandomSource,
  RecurringTask,
  type ResourceUsageReader,
  type UsageCounters,
} from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import {
  IDLE_USAGE_INTERVAL_MS,
  LOCAL_WRITE,
  MISSED_SAMPLES_BEFORE_STALE,
  type NodeSample,
  NodeUsageBuffer,
  type RpcBackend,
  USAGE_BACKFILL_BATCH_SIZE,
  USAGE_INTERVAL_MS,
} from "../../../model/index.ts";
import { toUsageGauges } from "./gauges.ts";
import type { LocalTaskLister, UsageTarget } from "./interfaces.ts";
import { computeNodeMetrics } from "./rates.ts";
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

interface UsageReporterOptions {
  readonly agentId: string;
  readonly node: string;
  /** The RPC backend. It must authenticate with the agent's own ACL token. */
  readonly backend: Pick<RpcBackend, "call">;
  readonly clock: Pick<Clock, "now">;
  readonly logger: Logger;
}

export interface UsageMonitorOptions extends UsageReporterOptions {
  readonly meter: ResourceUsageReader;
  /** The directory whose file system is measured. */
  readonly directory: string;
  readonly clock: Clock;
  readonly jobs: JobSupervisor;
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
      job: options.jobs.add({ name: "usage sampling" }),
      run: () => this.#sample(),
      pauseMs: () => Math.max(ON_DEMAND_SAMPLE_DELAY_MS, this.#dueAt - clock.now()),
      failed: (error) => logger.warn("Failed to sample resource usage", { error }),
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

/**
 * Sends usage samples to the leader, with at most one request in flight. Also backfills the node's
 * usage history if the leader is missing samples.
 */
class UsageReporter {
  readonly #options: UsageReporterOptions;
  readonly #log: NodeUsageBuffer;
  #isSending = false;
  #leaderHasGap = false;

  constructor(options: UsageReporterOptions, log: NodeUsageBuffer) {
    this.#options = options;
    this.#log = log;
  }

  /**
   * Sends a sample to the leader. If a request is already in flight, the sample is skipped and sent
   * later in a backfill.
   */
  async send(sample: NodeSample): Promise<void> {
    if (this.#isSending) {
      this.#leaderHasGap = true;
      return;
    }
    const { agentId, node, backend, logger } = this.#options;
    this.#isSending = true;
    try {
      const result = await backend.call("Usage.Report", {
        agentId,
        node,
        sample,
        options: LOCAL_WRITE,
      });
      if (result.needsHistory || this.#leaderHasGap) await this.#backfill();
    } catch (error) {
      crashOnBug(error);
      this.#leaderHasGap = true;
      // This is expected during an election.
      logger.debug("Failed to report resource usage", { error });
    } finally {
      this.#isSending = false;
    }
  }

  async #backfill(): Promise<void> {
    const { agentId, node, backend, clock } = this.#options;
    this.#leaderHasGap = false;
    const tasks = [...this.#log.tasks.values()];
    do {
      const backfill = this.#log.encode(clock.now(), tasks.splice(0, USAGE_BACKFILL_BATCH_SIZE));
      await backend.call("Usage.Backfill", { agentId, node, backfill, options: LOCAL_WRITE });
    } while (tasks.length > 0);
  }
}
