// The options of a tmpfs mount are stored in a container label.
import type { ContainerSpec, Mount } from "./spec.ts";

/** The options that the Swarm API accepts for a tmpfs mount. The default is `noexec`. */
export const TMPFS_OPTIONS: readonly string[] = ["exec", "noexec"];

const FLAG = /^((no)?(exec|suid|dev|mand|atime|diratime|relatime|strictatime)|a?sync|dirsync)$/;
const SETTING = /^([ug]id=\d+|nr_(inodes|blocks)=\d+[kmg]?|size=\d+%|mode=0+|mpol=[\w=:-]+)$/i;

/** Reports whether a tmpfs option is valid and has no field in `Mount`. */
export function isTmpfsOption(option: string): boolean {
  return FLAG.test(option) || SETTING.test(option);
}

export function getTmpfsOptionsLabel({ Target = "" }: Pick<Mount, "Target">): string {
  return `kvorum.tmpfs-options:${Target}`;
}

/** Returns the valid options of a container's mount, which are none unless it is a tmpfs. */
export function getTmpfsOptions({ Labels }: ContainerSpec, mount: Mount): readonly string[] {
  const text = mount.Type === "tmpfs" ? Labels?.[getTmpfsOptionsLabel(mount)] : undefined;
  return text?.split(",").filter(isTmpfsOption) ?? [];
}

/** Reports whether a mount has tmpfs options that the Swarm API cannot express. */
export function hasExtendedTmpfsOptions(container: ContainerSpec, mount: Mount): boolean {
  return getTmpfsOptions(container, mount).some((option) => !TMPFS_OPTIONS.includes(option));
}
