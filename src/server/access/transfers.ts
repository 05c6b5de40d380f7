import {
  findStaleCopies,
  findVolumes,
  type TransferRequest,
  type VolumeRow,
} from "../../model/workload/index.ts";
import type { WorkloadStateView } from "../state/index.ts";
import { type AuthorizationContext, requirePermission } from "./authorization.ts";
import { canRunHostAccessPods } from "./resources.ts";
import { checkVolumeDataAccess } from "./volumes.ts";

/**
 * Authorizes a transfer. Moves need the `operator` rule, because they decide where workloads run.
 * Setuid programs need the `host` rule.
 */
export function checkTransferStart(
  requester: AuthorizationContext,
  { request }: { readonly request: TransferRequest },
): void {
  const { authorizer } = requester;
  if (request.kind === "move" || request.kind === "drain")
    return requirePermission(authorizer.allowsGlobal("operator", "write"));
  checkTransferAccess(requester, request);
  if (request.kind === "import" && request.keepsSetuid)
    requirePermission(canRunHostAccessPods(authorizer));
}

/** Requires access to the files, because a transfer's status includes the key to them. */
export function checkTransferAccess(
  { authorizer, state }: AuthorizationContext,
  { volume }: { readonly volume: string },
): void {
  const rows = listReferencedVolumes(state.workloads.view(), volume);
  for (const row of rows.length === 0 ? [undefined] : rows) checkVolumeDataAccess(authorizer, row);
}

export function checkTransferCancel(
  requester: AuthorizationContext,
  request: { readonly volume: string },
): void {
  checkTransferAccess(requester, request);
  const rows = listReferencedVolumes(requester.state.workloads.view(), request.volume);
  if (rows.some(({ transfer }) => transfer?.kind === "move"))
    requirePermission(requester.authorizer.allowsGlobal("operator", "write"));
}

/** Includes the volume of a stale copy, because an export can read that copy. */
function listReferencedVolumes(view: WorkloadStateView, text: string): readonly VolumeRow[] {
  return [...findVolumes(view, text), ...findStaleCopies(view, text).map(({ row }) => row)];
}
