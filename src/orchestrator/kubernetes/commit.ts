import { waitForTimeSlice } from "../../lib/platform/index.ts";
import { isQuotaError } from "../../lib/util/errors.ts";
import { estimateSize } from "../../lib/util/estimate-size.ts";
import type { BatchWriteConflict } from "../../model/index.ts";
import type { WorkloadChange } from "../../model/workload/index.ts";
import type { OrchestratorContext } from "../../server/index.ts";
import type { ChangeBatch } from "./change-batch.ts";
import { MAX_BYTES_PER_WRITE, MAX_CHANGES_PER_WRITE } from "./limits.ts";
import { labelControllerChange } from "./write-labels.ts";

/** The reasons for which some changes of a batch were not applied. */
export interface CommitResult {
  readonly conflicts: ReadonlySet<BatchWriteConflict["why"]>;
  /** The error of a write that failed, or that the store quota refused in part. */
  readonly error?: unknown;
}

/** Writes changes in pieces of bounded size. Stops at the first error, unless it is the quota's. */
export async function commitChanges(
  context: OrchestratorContext,
  batch: ChangeBatch,
  signal: AbortSignal,
): Promise<CommitResult> {
  const conflicts = new Set<BatchWriteConflict["why"]>();
  let error: unknown;
  for (const piece of splitChanges(batch.listChanges())) {
    await waitForTimeSlice(context.platform.clock);
    // If this server was re-elected meanwhile, Raft would accept the outdated changes.
    if (signal.aborted) break;
    try {
      const result = await context.write(piece, {
        atomic: false,
        label: (change) => labelControllerChange(batch, change),
      });
      for (const { why } of result.conflicts) conflicts.add(why);
    } catch (caught) {
      error = caught;
      if (!isQuotaError(caught)) break;
    }
  }
  return { conflicts, error };
}

function* splitChanges(changes: readonly WorkloadChange[]): Generator<readonly WorkloadChange[]> {
  let piece: WorkloadChange[] = [];
  let bytes = 0;
  for (const change of changes) {
    piece.push(change);
    bytes += estimateSize(change);
    if (piece.length < MAX_CHANGES_PER_WRITE && bytes < MAX_BYTES_PER_WRITE) continue;
    yield piece;
    piece = [];
    bytes = 0;
  }
  if (piece.length > 0) yield piece;
}
