// Tells an agent whether a restore has taken effect, after its response was lost.
import {
  type MethodRequest,
  type MethodResponse,
  type RestoreUndo,
  SAFE_TO_REPEAT,
} from "../../model/index.ts";
import { propose, type ServerContext } from "../context.ts";
import { deriveEpochId, findCluster, getRestoreIndex } from "../state/index.ts";

const UNKNOWN_UNDO_NOTE =
  "The replaced state is saved as before-restore-INDEX.snap on the server that was the leader.";

/**
 * Returns the report of a restore that has taken effect, or `undefined` if it has not and never
 * will. A restore ends with its leader's term, so no earlier leader can still complete it.
 */
export async function settleRestore(
  context: ServerContext,
  { id }: MethodRequest<"Snapshot.Settle">,
): Promise<MethodResponse<"Snapshot.Settle">> {
  const { state, restoreAttempts } = context;
  const report = await restoreAttempts.settle(id);
  if (report !== undefined) return report;
  // Once this abort is applied, the restore has either committed earlier in the log or never will.
  await propose(context, "restore", { step: "abort", id }, SAFE_TO_REPEAT);
  const epoch = deriveEpochId(id);
  if (epoch !== state.epoch && !state.earlierEpochs.includes(epoch)) return undefined;
  const undo = epoch === state.epoch ? findRestoreUndo(state) : undefined;
  return { warnings: [], notes: [undo === undefined ? UNKNOWN_UNDO_NOTE : describeUndo(undo)] };
}

/** Returns where the state that the last restore replaced is saved, if the store knows. */
export function findRestoreUndo({ tables }: ServerContext["state"]): RestoreUndo | undefined {
  const undo = findCluster(tables)?.undo;
  return undo?.index === getRestoreIndex(tables) ? undo : undefined;
}

export function describeUndo(undo: RestoreUndo): string {
  return `The replaced state is saved in a private file, so you may need sudo -E. To undo the restore, run on ${undo.node}: ${formatUndoCommand(undo)}`;
}

export function formatUndoCommand({ path, hasReplacedAcls }: RestoreUndo): string {
  return `kvorum snapshot restore ${hasReplacedAcls ? "-restore-acls " : ""}${path}`;
}
