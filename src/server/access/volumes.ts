import type { Authorizer } from "../../model/acl/index.ts";
import {
  type ControlResult,
  isEngineManagedVolume,
  type VolumeList,
  type VolumeRow,
} from "../../model/workload/index.ts";
import { type AuthorizationContext, requirePermission } from "./authorization.ts";
import { canRunHostAccessPods } from "./resources.ts";

/**
 * Reports whether a token has access to a volume object. The `operator` rule covers every volume,
 * and a `kubernetes_namespace` rule covers the volumes of that namespace's claims.
 */
export function canAccessVolume(
  authorizer: Authorizer,
  spec: Pick<VolumeRow["spec"], "Owner" | "Namespace"> | undefined,
  access: "read" | "write",
): boolean {
  if (authorizer.allowsGlobal("operator", access)) return true;
  const { Owner, Namespace = "" } = spec ?? {};
  // Check the owner, because a Compose project can have the same name as a Kubernetes namespace.
  const isClaim = Owner?.FrontEnd === "kubernetes" && Namespace !== "";
  return isClaim && authorizer.allows("kubernetes_namespace", Namespace, access);
}

/**
 * Throws unless a token may read or replace the files in a volume. Like `exec`, both need write
 * access. A volume that exposes a host directory also needs the `host` rule.
 */
export function checkVolumeDataAccess(authorizer: Authorizer, row: VolumeRow | undefined): void {
  requirePermission(canAccessVolume(authorizer, row?.spec, "write"));
  if (row !== undefined && !isEngineManagedVolume(row))
    requirePermission(canRunHostAccessPods(authorizer));
}

/** Throws unless a token may read at least one volume, or has the `operator` rule. */
export function checkVolumeListAccess({ authorizer, state }: AuthorizationContext): void {
  if (authorizer.allowsGlobal("operator", "read")) return;
  const rows = state.workloads.list("volumes").value;
  requirePermission(rows.some(({ spec }) => canAccessVolume(authorizer, spec, "read")));
}

/** Hides the volumes that a token may not read. Unmanaged ones need the `operator` rule. */
export function filterVolumeList(
  { authorizer }: AuthorizationContext,
  result: ControlResult<VolumeList>,
): ControlResult<VolumeList> {
  if ("error" in result || authorizer.allowsGlobal("operator", "read")) return result;
  const volumes = result.value.volumes.filter(({ spec }) =>
    canAccessVolume(authorizer, spec, "read"),
  );
  return { value: { volumes, incompleteNodes: [] } };
}
