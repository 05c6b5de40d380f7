import { mapPages } from "../../lib/util/page-stream.ts";
import type { Authorizer } from "../../model/acl/index.ts";
import { listResources } from "../../model/index.ts";
import {
  isEngineManagedVolume,
  type PagedControlResult,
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

/** Throws unless a token has the `operator` rule, or may read a Kubernetes namespace. */
export function checkVolumeListAccess({ authorizer, state }: AuthorizationContext): void {
  if (authorizer.allowsGlobal("operator", "read")) return;
  requirePermission(canReadSomeNamespace({ authorizer, state }));
}

export function canReadSomeNamespace({
  authorizer,
  state,
}: Pick<AuthorizationContext, "authorizer" | "state">): boolean {
  const namespaces = listResources(state.workloads.view().resources, "Namespace");
  const names = ["default", ...namespaces.map(({ object }) => object.metadata.name)];
  return names.some((name) => authorizer.allows("kubernetes_namespace", name, "read"));
}

/** Hides the volumes that a token may not read. Unmanaged ones need the `operator` rule. */
export function filterVolumeList(
  { authorizer }: AuthorizationContext,
  result: PagedControlResult<VolumeList>,
): PagedControlResult<VolumeList> {
  if ("error" in result || authorizer.allowsGlobal("operator", "read")) return result;
  const filterPage = ({ volumes }: VolumeList): VolumeList => ({
    volumes: volumes.filter(({ spec }) => canAccessVolume(authorizer, spec, "read")),
    incompleteNodes: [],
  });
  const { value, more } = result;
  return { value: filterPage(value), ...(more && { more: mapPages(more, filterPage) }) };
}
