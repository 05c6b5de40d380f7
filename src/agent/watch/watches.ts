import {
  type Clock,
  type FileSystem,
  type JobSupervisor,
  type Logger,
  type OutboundHttpClient,
  type ProcessRunner,
  sleepUnlessAborted,
} from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { combineSignals } from "../../lib/util/async/abort.ts";
import { ConcurrencyLimiter } from "../../lib/util/async/concurrency-limiter.ts";
import { computeWatchDigest, WatchCheckpointStore } from "./checkpoint-store.ts";
import { type WatchQuery, WatchStateMachine } from "./core/index.ts";
import type { AgentWatch } from "./definition.ts";
import { runWatchHandler } from "./handlers.ts";
import { findReportedInput, type WatchConsumers, WatchReport } from "./report.ts";
import { runWatch, type WatchDeps } from "./run.ts";

/**
 * Maximum concurrent handlers, since they share the machine with the agent. Further ones are
 * queued.
 */
const MAX_CONCURRENT_HANDLERS = 32;
/**
 * A handler that runs longer than this is assumed to be blocked and no longer counts toward the
 * concurrency limit.
 */
const SLOW_HANDLER_THRESHOLD_MS = 1_000;
/** A handler may be a deployment script, so it gets more time than other jobs. */
const HANDLER_OVERDUE_MS = 15 * 60_000;
/** Leaves half of an agent's consumers to the programs on its node. */
const MAX_REPORTING_WATCHES = 128;

/** A client that queries the agent with a fixed token. */
interface WatchClient extends Disposable {
  readonly ask: WatchDeps["ask"];
  /** Runs a query for the watch's report, without blocking. Rejects with `KvorumError`. */
  isResultEmpty(question: WatchQuery, signal: AbortSignal): Promise<boolean>;
}

export interface WatchManagerOptions {
  /** Creates a client for this agent. The token may be empty. */
  readonly createClient: (token: string) => WatchClient;
  /** The data directory, or empty to disable persistence. */
  readonly directory: string;
  readonly platform: {
    readonly clock: Clock;
    readonly files: FileSystem;
    readonly jobs: JobSupervisor;
    readonly processes?: ProcessRunner;
    readonly web?: OutboundHttpClient;
  };
  readonly logger: Logger;
  /** If omitted, the watches report no versions. */
  readonly consumers?: WatchConsumers | undefined;
}

interface Running {
  readonly stop: AbortController;
  readonly ended: Promise<void>;
}

/** Runs the watches in the agent configuration. Disposal stops them and their handlers. */
export class WatchManager implements AsyncDisposable {
  readonly #options: WatchManagerOptions;
  readonly #checkpoints: WatchCheckpointStore;
  readonly #running = new Map<string, Running>();
  readonly #slots: ConcurrencyLimiter;
  /** Aborting this cancels the retry backoff of every watch. */
  #wake = new AbortController();
  #closed = false;
  readonly #reporting = new Set<string>();

  private constructor(options: WatchManagerOptions, checkpoints: WatchCheckpointStore) {
    this.#options = options;
    this.#checkpoints = checkpoints;
    this.#slots = new ConcurrencyLimiter({
      count: MAX_CONCURRENT_HANDLERS,
      maxWaitMs: SLOW_HANDLER_THRESHOLD_MS,
      clock: options.platform.clock,
    });
  }

  static async open(options: WatchManagerOptions): Promise<WatchManager> {
    const { directory, platform, logger } = options;
    return new WatchManager(
      options,
      await WatchCheckpointStore.open({ directory, files: platform.files, logger }),
    );
  }

  /**
   * Replaces the set of watches. Unchanged watches and their running handlers are not interrupted.
   * Must not be called concurrently.
   */
  async configure(watches: readonly AgentWatch[]): Promise<void> {
    const desired = new Map(watches.map((watch) => [watch.id, watch]));
    const removed = [...this.#running.keys()].filter((id) => !desired.has(id));
    await Promise.all(removed.map((id) => this.#stop(id)));
    await this.#checkpoints.keepOnly([...desired.keys()]);
    if (this.#closed) return; // the agent may stop during a reload
    for (const watch of watches) if (!this.#running.has(watch.id)) this.#start(watch);
  }

  /** Retries at once what has failed, because the cause may be gone. */
  retryNow(): void {
    this.#wake.abort();
    this.#wake = new AbortController();
  }

  get count(): number {
    return this.#running.size;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closed = true;
    await Promise.all([...this.#running.keys()].map((id) => this.#stop(id)));
  }

  #start(watch: AgentWatch): void {
    const { logger } = this.#options;
    if (watch.usesDeprecatedHandler)
      logger.warn("The 'handler' field of a watch is deprecated; use 'args' instead", {
        type: watch.plan.type,
      });
    const stop = new AbortController();
    const ended = this.#run(watch, stop.signal).catch((error: unknown) => {
      crashOnBug(error);
      logger.error("Watch ended unexpectedly", { type: watch.plan.type, error });
    });
    this.#running.set(watch.id, { stop, ended });
  }

  async #stop(id: string): Promise<void> {
    const running = this.#running.get(id);
    this.#running.delete(id);
    running?.stop.abort();
    await running?.ended;
    this.#reporting.delete(id);
  }

  #startReport(watch: AgentWatch, core: WatchStateMachine): WatchReport | undefined {
    const { consumers, platform, logger } = this.#options;
    const input = consumers && findReportedInput(watch, consumers.datacenter);
    if (consumers === undefined || input === undefined) return undefined;
    if (this.#reporting.size >= MAX_REPORTING_WATCHES) {
      logger.warn(
        `A watch is not listed as a consumer, because ${MAX_REPORTING_WATCHES} others are. A write with -wait does not wait for it`,
        { type: watch.plan.type },
      );
      return undefined;
    }
    this.#reporting.add(watch.id);
    return new WatchReport({ ...consumers, clock: platform.clock, watch, input, core });
  }

  async #run(watch: AgentWatch, signal: AbortSignal): Promise<void> {
    const { id, plan, handler, fireAtStart } = watch;
    const { createClient, platform, logger } = this.#options;
    using client = createClient(plan.token);
    const { jobs, processes, web } = platform;
    // Job names are gossiped, so they omit the watched key and the handler's arguments.
    const name = `${plan.type} watch`;
    const queryJob = jobs.add({ name, isBlocking: true, signal });
    const core = new WatchStateMachine({
      plan,
      digest: computeWatchDigest,
      seen: this.#checkpoints.seen(id),
      fireAtStart,
    });
    const job = jobs.add({
      name: `${name} handler`,
      timeoutMs: HANDLER_OVERDUE_MS,
      // Without a retry, the first failure is final.
      ...(!core.retriesHandler && { graceMs: 0 }),
      signal,
    });
    const dependencies = { processes, web, logger, job };
    const inSlot = this.#slots.owner();
    using report = this.#startReport(watch, core);
    const deps: WatchDeps = {
      ask: async (question, options) => {
        const answer = await queryJob.run(() => client.ask(question, options));
        if (report === undefined) return answer;
        const version = await report.findVersion(answer, (query) =>
          client.isResultEmpty(query, options.signal),
        );
        return { ...answer, version };
      },
      stepped: (error) => report?.update(error),
      handle: async (change) => {
        const hasSucceeded = await inSlot(
          async () => !signal.aborted && runWatchHandler(handler, change, dependencies, signal),
        );
        return hasSucceeded ? "handled" : "rejected";
      },
      remember: (seen) => this.#checkpoints.save(id, seen),
      pause: (ms, cancel) =>
        sleepUnlessAborted(platform.clock, ms, combineSignals(cancel, this.#wake.signal)),
      failed: (error, retryInMs) =>
        logger.error("Watch errored", {
          type: plan.type,
          error: error.message,
          retry: `${retryInMs / 1000}s`,
        }),
    };
    await runWatch(core, plan.question, deps, signal);
  }
}
