import type { ServiceRow } from "./rows.ts";
import { isOneOff } from "./run-state.ts";
import { isSystemPath, normalizeMountPath } from "./slot-storage.ts";
import type { ServiceSpec } from "./spec.ts";
import { getServiceView } from "./view/service.ts";

/**
 * Returns a volume or directory that would get a second writer beside `orphan` if `spec` replaced
 * `stored`. Services that already share data continue to.
 */
export function findNewlySharedData(
  spec: ServiceSpec,
  stored: ServiceRow | undefined,
  orphan: ServiceRow,
): string | undefined {
  if (isOneOff(spec) || isOneOff(orphan.spec)) return undefined;
  if (stored !== undefined && orphan.yieldsTo?.includes(stored.id)) return undefined;
  const known = stored && !stored.yieldsTo?.includes(orphan.id) ? listWrittenData(stored.spec) : [];
  const taken = listWrittenData(orphan.spec);
  return listWrittenData(spec).find((name) => taken.includes(name) && !known.includes(name));
}

/** Lists the named volumes and the directories that a service mounts for writing. */
function listWrittenData(spec: ServiceSpec): readonly string[] {
  return getServiceView(spec).task.storage.flatMap((one) => {
    if (one.kind === "local" || one.kind === "non-local") return one.mount.ReadOnly ? [] : one.name;
    if (one.kind !== "writable-bind") return [];
    const path = normalizeMountPath(one.hostPath);
    return isSystemPath(path) ? [] : path;
  });
}
