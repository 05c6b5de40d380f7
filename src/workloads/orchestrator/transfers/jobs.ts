import type { Clock } from "../../../lib/platform/index.ts";
import { assertNever } from "../../../lib/util/assert.ts";
import { type Explanation, explain, quote, readReason } from "../../../model/index.ts";
import {
  getTransferJobId,
  type TransferAction,
  type TransferJob,
  type TransferReport,
  type VolumeNodeRef,
  type VolumeRow,
  type VolumeTransfer,
} from "../../../model/workload/index.ts";
import { TRANSFER_SILENCE_TIMEOUT_MS } from "./limits.ts";

/** An export or import fails if its client has not connected to the node after this long. */
const TRANSFER_CONNECT_TIMEOUT_MS = 60_000;
/**
 * A transfer fails if it copies nothing for this long. Listing millions of files or syncing a slow
 * disk takes minutes.
 */
const TRANSFER_STALL_TIMEOUT_MS = 600_000;

export interface NodeJob extends TransferJob {
  readonly node: VolumeNodeRef;
}

/** Returns the jobs of a volume's current phase. The job that completes the phase comes last. */
export function listJobs(volume: VolumeRow): readonly NodeJob[] {
  const { transfer, binding } = volume;
  if (transfer === undefined) return [];
  const actions = listActions(transfer);
  const { kind, target, staleCopy } = transfer;
  const nodes = kind === "move" ? [binding, target] : [target ?? staleCopy ?? binding];
  return nodes.flatMap((node, at) => {
    const action = actions[at];
    return node && action ? [{ action, volume, transfer, node }] : [];
  });
}

function listActions({ kind, phase }: VolumeTransfer): readonly TransferAction[] {
  switch (phase) {
    case "preparing":
    case "stopping":
      return ["prepare", "prepare"];
    case "copying":
      return kind === "import" ? ["stage"] : ["send", "copy"];
    case "replacing":
      return ["commit"];
    case "discarding":
      return ["discard"];
    case "queued":
    case "starting":
    case "done":
    case "failed":
      return [];
    default:
      return assertNever(phase);
  }
}

interface JobState {
  report: TransferReport | undefined;
  heardAt: number;
  changedAt: number;
}

/**
 * Holds the latest report on each job, in the leader's memory. Nodes repeat their reports, so a new
 * leader learns them again, and restarts the timeouts.
 */
export class JobTracker {
  readonly #clock: Clock;
  readonly #states = new Map<string, JobState>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  getReport(job: NodeJob | undefined): TransferReport | undefined {
    return job && this.#states.get(getKey(job))?.report;
  }

  /** Records that a job's node has called, with its report if it has begun the job. */
  record(job: NodeJob, report: TransferReport | undefined): void {
    const state = this.#getState(job);
    state.heardAt = this.#clock.now();
    if (
      report?.bytes !== state.report?.bytes ||
      report?.endpoint?.port !== state.report?.endpoint?.port
    )
      state.changedAt = state.heardAt;
    state.report = report;
  }

  /** Returns why a job will not succeed, or `undefined` if it has or still may. */
  explainFailure(job: NodeJob): Explanation | undefined {
    const node = job.node.hostname;
    const { report, heardAt, changedAt } = this.#getState(job);
    const now = this.#clock.now();
    if (report?.error !== undefined) return readReason(report.error, report.errorCode);
    if (now - heardAt > TRANSFER_SILENCE_TIMEOUT_MS) return explain("move-silent", { node });
    if (report?.warnings !== undefined) return undefined;
    const awaitsClient =
      job.transfer.kind !== "move" && report?.endpoint !== undefined && report.bytes === undefined;
    if (awaitsClient && now - changedAt > TRANSFER_CONNECT_TIMEOUT_MS)
      return quote("the client did not connect");
    return now - changedAt > TRANSFER_STALL_TIMEOUT_MS
      ? explain("move-stalled", { node, n: TRANSFER_STALL_TIMEOUT_MS / 60_000 })
      : undefined;
  }

  /** Forgets all other jobs. */
  retain(jobs: readonly NodeJob[]): void {
    const keys = new Set(jobs.map(getKey));
    for (const key of this.#states.keys()) if (!keys.has(key)) this.#states.delete(key);
  }

  #getState(job: NodeJob): JobState {
    const now = this.#clock.now();
    const state = this.#states.get(getKey(job)) ?? {
      report: undefined,
      heardAt: now,
      changedAt: now,
    };
    this.#states.set(getKey(job), state);
    return state;
  }
}

function getKey(job: NodeJob): string {
  return `${getTransferJobId(job)} ${job.node.nodeId}`;
}
