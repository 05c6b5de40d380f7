import {
  type Job,
  type JobSupervisor,
  type Logger,
  sleepUnlessAborted,
} from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { raceWithAbortSignal, waitForAbort } from "../../../lib/util/async/abort.ts";
import { getErrorMessage } from "../../../lib/util/errors.ts";
import type { Scope } from "../../../lib/util/scope.ts";
import { encodeError, encodeWarnings, explain, explainError, quote } from "../../../model/index.ts";
import {
  getTransferJobId,
  isTransferActive,
  type PendingCopy,
  type TransferJob,
  type TransferReport,
  type TransferSync,
  type VolumeRow,
} from "../../../model/workload/index.ts";
import { type ActionContext, removePendingCopy, TransferActionRunner } from "./actions.ts";
import { TRANSFER_RETRY_DELAY_MS, TRANSFER_SYNC_INTERVAL_MS } from "./limits.ts";
import type { CopyRecord } from "./pending-copies.ts";
import { WorkerJobError } from "./volume-workers.ts";
import type { WorkerProgress } from "./worker-jobs.ts";

export interface TransferRunnerOptions extends ActionContext {
  readonly jobs: JobSupervisor;
  readonly nodeName: string;
  readonly logger: Logger;
  /** Throws if this node may not give access to its volumes. */
  readonly checkMayRun?: () => void;
  /** Calls `Transfer.Sync`. */
  sync(reports: readonly TransferReport[], copies: readonly PendingCopy[]): Promise<TransferSync>;
  /** Tells the leader which volumes the node has. Must not reject. */
  refreshInventory(): Promise<void>;
}

interface RunningJob {
  readonly stop: AbortController;
  report: TransferReport & Pick<WorkerProgress, "failure" | "lastWarning">;
}

/** Runs this node's part of volume transfers. It calls the leader only while there is one. */
export class VolumeTransferRunner {
  readonly #options: TransferRunnerOptions;
  readonly #signal: AbortSignal;
  readonly #jobs = new Map<string, RunningJob>();
  /** The last work that was queued for each volume. Work on one volume never overlaps. */
  readonly #queues = new Map<string, Promise<void>>();
  #hasTransfers = false;
  #wake = new AbortController();

  constructor(scope: Scope, options: TransferRunnerOptions) {
    this.#options = options;
    this.#signal = scope.signal;
    scope.signal.addEventListener("abort", () => this.#wake.abort(), { once: true });
    scope.spawn("volume transfers", () => this.#run());
  }

  /**
   * Takes the volumes of the node's assignments. The caller must wait before it starts tasks, so
   * that a copy that a task has used is never taken for an abandoned one.
   */
  async setVolumes(rows: readonly VolumeRow[]): Promise<void> {
    for (const { id, binding } of rows)
      if (binding?.nodeId === this.#options.nodeId) await this.#commit(id);
    this.#hasTransfers = rows.some(isTransferActive);
    if (this.#hasTransfers) this.#wake.abort();
  }

  /** Reports whether an engine volume is a copy that the cluster has not switched to. */
  isPendingCopy(localName: string): boolean {
    return this.#options.copies.list().some((copy) => copy.localName === localName);
  }

  async #run(): Promise<void> {
    const { clock, copies, logger } = this.#options;
    let job: Job | undefined;
    while (!this.#signal.aborted) {
      this.#wake = new AbortController();
      const { signal } = this.#wake;
      if (!this.#hasTransfers && this.#jobs.size === 0 && copies.list().length === 0) {
        job?.[Symbol.dispose]();
        job = undefined;
        await waitForAbort(signal);
        continue;
      }
      job ??= this.#options.jobs.add({ name: "volume transfer reports", signal: this.#signal });
      try {
        await job.run(() => this.#sync());
        await sleepUnlessAborted(clock, TRANSFER_SYNC_INTERVAL_MS, signal);
      } catch (error) {
        crashOnBug(error);
        logger.debug("Failed to report on volume transfers", { error });
        await sleepUnlessAborted(clock, TRANSFER_RETRY_DELAY_MS, this.#signal);
      }
    }
    for (const { stop } of this.#jobs.values()) stop.abort();
    await Promise.all(this.#queues.values());
  }

  async #sync(): Promise<void> {
    const records = this.#options.copies.list();
    const reports = [...this.#jobs.values()].map(({ report }) => report);
    const answer = this.#options.sync(reports, records);
    const { jobs, committed, abandoned } = await raceWithAbortSignal(answer, this.#signal);
    const wanted = new Map(jobs.map((job) => [getTransferJobId(job), job]));
    for (const [jobId, { stop }] of this.#jobs) {
      if (wanted.has(jobId)) continue;
      stop.abort();
      this.#jobs.delete(jobId);
    }
    for (const record of records) {
      const { volumeId } = record;
      if (committed.includes(volumeId) && this.#isCurrent(record)) await this.#commit(volumeId);
      if (abandoned.includes(volumeId) && !this.#queues.has(volumeId))
        this.#enqueue(volumeId, () => this.#removeCopy(record));
    }
    for (const [jobId, job] of wanted) {
      if (this.#jobs.has(jobId)) continue;
      const running = { stop: new AbortController(), report: { jobId } };
      this.#jobs.set(jobId, running);
      this.#enqueue(job.volume.id, () => this.#perform(job, running));
    }
  }

  /**
   * Reports whether `record` is still the copy's latest record. A job can complete or replace the
   * copy while `Transfer.Sync` is in flight, which makes the leader's response stale.
   */
  #isCurrent(record: CopyRecord): boolean {
    return this.#options.copies.get(record.volumeId) === record;
  }

  async #commit(volumeId: string): Promise<void> {
    if (this.#options.copies.get(volumeId) === undefined) return;
    await this.#options.copies.delete(volumeId);
    void this.#options.refreshInventory();
  }

  async #removeCopy(record: CopyRecord): Promise<void> {
    const { logger, clock } = this.#options;
    if (!this.#isCurrent(record)) return;
    try {
      await removePendingCopy(this.#options, record);
    } catch (error) {
      crashOnBug(error);
      const fields = { volume: record.localName, error: getErrorMessage(error) };
      logger.warn("Cannot remove the copy of a failed move yet", fields);
      await sleepUnlessAborted(clock, TRANSFER_RETRY_DELAY_MS, this.#signal);
    }
  }

  async #perform(job: TransferJob, running: RunningJob): Promise<void> {
    const { clock, logger, nodeName } = this.#options;
    const { signal } = running.stop;
    const { jobId } = running.report;
    const onProgress = (progress: WorkerProgress): void => {
      running.report = { ...running.report, ...progress };
      if (progress.endpoint !== undefined) this.#wake.abort();
    };
    const action = new TransferActionRunner(this.#options, job, signal, onProgress);
    while (!signal.aborted) {
      try {
        if (job.action !== "discard") this.#options.checkMayRun?.();
        const warnings = (await action.run()).map(quote);
        const { lastWarning } = running.report;
        if (lastWarning !== undefined) warnings.splice(-1, 1, explain(lastWarning));
        // The planner must know that a volume is gone before the hold is released.
        if (job.action === "discard") await this.#options.refreshInventory();
        running.report = { ...running.report, ...encodeWarnings(warnings), error: undefined };
        return this.#wake.abort();
      } catch (cause) {
        crashOnBug(cause);
        if (signal.aborted) return;
        const { failure } = running.report;
        const reason = failure === undefined ? explainError(cause) : explain(failure);
        const namesNode = failure === undefined && cause instanceof WorkerJobError;
        const { error, errorCode } = encodeError(
          namesNode ? reason : explain("because", { what: nodeName, reason }),
        );
        if (error !== running.report.error)
          logger.warn("A volume transfer failed", { volume: job.volume.spec.Name, error });
        // The leader keeps the copy of a move if it knows that the source is gone.
        await this.#options.refreshInventory();
        running.report = { jobId, error, errorCode };
        this.#wake.abort();
      }
      if (job.action !== "commit" && job.action !== "discard") return;
      await sleepUnlessAborted(clock, TRANSFER_RETRY_DELAY_MS, signal);
    }
  }

  /** `work` must not reject. */
  #enqueue(volumeId: string, work: () => Promise<void>): void {
    const done = (this.#queues.get(volumeId) ?? Promise.resolve()).then(work).then(() => {
      if (this.#queues.get(volumeId) === done) this.#queues.delete(volumeId);
    });
    this.#queues.set(volumeId, done);
  }
}
