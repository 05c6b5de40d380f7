import { KvorumError } from "../../../lib/util/errors.ts";
import { FAILURES } from "../../../lib/util/failures.ts";
import {
  OPEN_RESTORE_ADVICE,
  type RestoreReport,
  type WriteOptions,
} from "../../../model/index.ts";
import type { RouteContext } from "../route.ts";

/**
 * Handles the failure of a restore. If its outcome is open, asks the leader, and returns the report
 * if the restore has taken effect. Rethrows the error if no leader can tell.
 */
export async function recoverRestoreOutcome(
  { backend }: RouteContext,
  request: { readonly id: string; readonly options: WriteOptions },
  error: unknown,
): Promise<RestoreReport> {
  if (!(error instanceof KvorumError)) throw error;
  if (error.code !== "not-leader" && FAILURES[error.code].effect !== "unknown") throw error;
  let report: RestoreReport | undefined;
  try {
    report = await backend.call("Snapshot.Settle", request);
  } catch (failure) {
    if (!(failure instanceof KvorumError)) throw failure;
    if (error.code === "not-leader") throw error;
    throw new KvorumError(error.code, `${error.message}. ${OPEN_RESTORE_ADVICE}`, { cause: error });
  }
  if (report !== undefined) return report;
  throw new KvorumError(
    "unavailable",
    `The restore was interrupted and has changed nothing, so it is safe to repeat: ${error.message}`,
    {
      cause: error,
    },
  );
}
