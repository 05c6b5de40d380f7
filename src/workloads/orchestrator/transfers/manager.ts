import { InterruptibleSleeper, sleepUnlessAborted } from "../../../lib/platform/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import type { Scope } from "../../../lib/util/scope.ts";
import {
  type MethodRequest,
  quote,
  SAFE_TO_REPEAT,
  WriteOrigin,
  withExplanations,
} from "../../../model/index.ts";
import {
  formatVolumeReference,
  getTransferJobId,
  getVolumeDisplayName,
  type StartedTransfers,
  type TransferJob,
  type TransferRequest,
  type TransferStatus,
  type TransferSync,
} from "../../../model/workload/index.ts";
import type { OrchestratorContext } from "../../../server/index.ts";
import { createNotFoundError, createPreconditionError } from "../control/errors.ts";
import { loadBackups } from "../control/handlers.ts";
import { runTransaction } from "../control/transaction.ts";
import { findVolumeCopy } from "../control/volumes/references.ts";
import { PLANNER_RETRY_DELAY_MS } from "../limits.ts";
import { JobTracker, listJobs } from "./jobs.ts";
import { type CopyFate, decideCopyFate } from "./pending-copies.ts";
import { listArrivingTasks } from "./replicas.ts";
import { startTransfers } from "./requests.ts";
import {
  type ActiveTransfer,
  advanceTransfer,
  failTransfer,
  groupActiveTransfers,
} from "./steps.ts";

/** Interval at which the leader checks transfers for timeouts and stopped tasks. */
const TRANSFER_CHECK_INTERVAL_MS = 200;

type Request<M extends "Transfer.Cancel" | "Transfer.Sync"> = Omit<MethodRequest<M>, "options">;

/** Drives volume transfers on the leader. See `TRANSFER_METHODS`. */
export class VolumeTransferManager {
  readonly #context: OrchestratorContext;
  readonly #tracker: JobTracker;
  #wake = (): void => undefined;

  constructor(context: OrchestratorContext) {
    this.#context = context;
    this.#tracker = new JobTracker(context.platform.clock);
  }

  /** Advances the stored transfers until the leadership term ends. */
  run(term: Scope): void {
    const { platform, logger } = this.#context;
    const sleeper = new InterruptibleSleeper(platform.clock);
    this.#wake = sleeper.call;
    this.#tracker.retain([]);
    const job = term.use(platform.jobs.add({ name: "volume transfers" }));
    term.spawn("volume transfers", async (signal) => {
      signal.addEventListener("abort", sleeper.call);
      while (!signal.aborted) {
        using _store = this.#context.onceChanged(sleeper.call, ["volumes"]);
        try {
          await job.run(() => this.#advanceAll(signal));
        } catch (error) {
          if (!(error instanceof KvorumError)) throw error;
          logger.warn("Failed to advance a volume transfer; retrying", { error });
          await sleepUnlessAborted(platform.clock, PLANNER_RETRY_DELAY_MS, signal);
          continue;
        }
        const isIdle = this.#listActive().length === 0;
        await sleeper.sleep(isIdle ? Number.POSITIVE_INFINITY : TRANSFER_CHECK_INTERVAL_MS);
      }
    });
  }

  start(request: TransferRequest, origin: WriteOrigin): Promise<StartedTransfers> {
    return runTransaction(this.#context, origin, undefined, async (tx) => {
      const { volumeIds, warnings } = await startTransfers(tx, request);
      return {
        transfers: volumeIds.map((id) => this.get(id, tx.view)),
        warnings: warnings.map(({ Text }) => Text),
        ...(warnings.length > 0 && { explanations: warnings }),
      };
    });
  }

  get(volume: string, view = this.#context.view()): TransferStatus {
    const { row } = findVolumeCopy(view, volume);
    if (row.transfer === undefined)
      throw createNotFoundError(`volume ${volume} has not been moved, exported or imported`);
    const { id, kind, phase, error, errorCode, warnings = [], target, staleCopy } = row.transfer;
    const job = listJobs(row).at(-1);
    const report = job?.action === "prepare" ? undefined : this.#tracker.getReport(job);
    const { bytes = row.transfer.bytes, totalBytes } = report ?? {};
    return withExplanations({
      ...{ id, kind, phase, warnings, bytes, totalBytes, volumeId: row.id },
      // The node repeats a failed commit, so that failure does not end the transfer.
      ...(phase === "replacing" &&
        report?.error && { error: report.error, errorCode: report.errorCode }),
      ...(error !== undefined && { error, errorCode }),
      warningCodes: row.transfer.warningCodes,
      name: getVolumeDisplayName(row),
      node: (staleCopy ?? row.binding)?.hostname ?? "",
      target: target?.hostname,
      endpoint: bytes === undefined ? report?.endpoint : undefined,
    });
  }

  async cancel(request: Request<"Transfer.Cancel">): Promise<void> {
    const { volume, id, reason } = request;
    const hasBackupState = findVolumeCopy(this.#context.view(), volume).row.backup !== undefined;
    const backups = hasBackupState ? await loadBackups() : undefined;
    return runTransaction(this.#context, WriteOrigin.of(request), undefined, (tx) => {
      tx.isForClient = false;
      const { row } = findVolumeCopy(tx.view, volume);
      const name = formatVolumeReference(row);
      const active = this.#listActive().find(({ rows }) => rows.includes(row));
      const phase = active?.transfer.phase;
      // A node that keeps failing to finish must not block the volume forever.
      const isStuck = this.#tracker.getReport(listJobs(row).at(-1))?.error !== undefined;
      const isFinishing = (phase === "replacing" || phase === "discarding") && !isStuck;
      if (active !== undefined && !isFinishing && (id ?? active.transfer.id) === active.transfer.id)
        return failTransfer(tx, active, quote(reason));
      if (id !== undefined || backups?.cancelBackupJob(tx, row)) return;
      throw createPreconditionError(
        isFinishing
          ? `the import into volume ${name} ends as soon as its node has finished`
          : `volume ${name} is not being moved, exported, imported or backed up`,
      );
    });
  }

  sync({ nodeId, reports, copies }: Request<"Transfer.Sync">): TransferSync {
    const jobs: TransferJob[] = [];
    for (const row of this.#listActive().flatMap(({ rows }) => rows)) {
      const all = listJobs(row);
      for (const job of all.filter(({ node }) => node.nodeId === nodeId)) {
        const report = reports.find(({ jobId }) => jobId === getTransferJobId(job));
        this.#tracker.record(job, report);
        if ((report?.warnings ?? report?.error) !== undefined) this.#wake();
        const { action, volume, transfer } = job;
        const from = action === "copy" ? this.#tracker.getReport(all[0])?.endpoint : undefined;
        const awaitsSender = action === "copy" && from === undefined && report === undefined;
        const arriving = report ? undefined : listArrivingTasks(this.#context.view(), row, nodeId);
        const details = { volume, transfer, from, arriving };
        jobs.push({ action: awaitsSender ? "prepare" : action, ...details });
      }
    }
    const view = this.#context.view();
    const now = this.#context.platform.clock.wall();
    const select = (wanted: CopyFate): string[] =>
      copies
        .filter((copy) => decideCopyFate(view, copy, nodeId, now) === wanted)
        .map(({ volumeId }) => volumeId);
    return { jobs, committed: select("committed"), abandoned: select("abandoned") };
  }

  async #advanceAll(signal: AbortSignal): Promise<void> {
    const before = this.#listActive();
    this.#tracker.retain(before.flatMap(({ rows }) => rows.flatMap(listJobs)));
    for (const { id } of before.map(({ transfer }) => transfer)) {
      if (signal.aborted) return;
      await runTransaction(this.#context, SAFE_TO_REPEAT, undefined, (tx) => {
        // A full store must not keep a workload stopped.
        tx.isForClient = false;
        const all = this.#listActive();
        const active = all.find(({ transfer }) => transfer.id === id);
        if (active !== undefined) advanceTransfer(tx, active, { all, tracker: this.#tracker });
      });
    }
  }

  #listActive(): readonly ActiveTransfer[] {
    return groupActiveTransfers(this.#context.view().volumesInTransfer());
  }
}
