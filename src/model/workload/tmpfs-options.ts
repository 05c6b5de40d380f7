// The options of a tmpfs mount are stored in a container label, so that older servers keep them.
import type { ContainerSpec, Mount } from "./spec.ts";

/** The options that Docker Engine accepts for a tmpfs mount. The default is `noexec`. */
export const TMPFS_OPTIONS: readonly string[] = ["exec", "noexec"];

export function getTmpfsOptionsLabel({ Target = "" }: Pick<Mount, "Target">): string {
  return `kvorum.tmpfs-options:${Target}`;
}

/** Returns the valid options of a container's mount, which are none unless it is a tmpfs. */
export function getTmpfsOptions({ Labels }: ContainerSpec, mount: Mount): readonly string[] {
  const text = mount.Type === "tmpfs" ? Labels?.[getTmpfsOptionsLabel(mount)] : undefined;
  return text?.split(",").filter((option) => TMPFS_OPTIONS.includes(option)) ?? [];
}
