import {
  type ApplyRequest,
  type ApplyResult,
  ControlError,
  type ControlResult,
} from "../../model/index.ts";
import type { OrchestratorContext } from "../../server/index.ts";
import { applyWorkload } from "./apply/apply.ts";
import { type HostCheck, runTransaction } from "./transaction.ts";

/** Handles `Workload.Apply`. The caller must serialize it with the other write requests. */
export async function handleApply(
  context: OrchestratorContext,
  request: ApplyRequest,
  checkHost?: HostCheck,
): Promise<ControlResult<ApplyResult>> {
  const options = { checkHost, dryRun: request.dryRun === true };
  try {
    return { value: await runTransaction(context, options, (tx) => applyWorkload(tx, request)) };
  } catch (error) {
    if (error instanceof ControlError) return { error: error.failure };
    throw error;
  }
}
