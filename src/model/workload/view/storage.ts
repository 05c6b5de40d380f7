import type { FileSource, NfsExport, TaskVolume } from "../container.ts";
import type { Labels, Mount } from "../spec.ts";

/** A place where a task reads or writes files. The kind determines how long its data lives. */
export type TaskStorage = MountStorage | VolumeStorage;

/** Storage that a container's mount defines. Names and paths may still contain templates. */
type MountStorage = { readonly mount: Mount } & (
  | {
      /**
       * A named Docker volume. A `local` volume keeps its data on the node when the task ends. A
       * `non-local` one keeps none there, as with NFS or another driver. A `per-task` volume has
       * the task's ID or name in its name, so no later task uses it.
       */
      readonly kind: "local" | "non-local" | "per-task";
      readonly name: string;
      readonly driver: string;
      readonly driverOptions: Labels;
    }
  | { readonly kind: "writable-bind" | "read-only-bind"; readonly hostPath: string }
  | { readonly kind: "anonymous" | "tmpfs" }
);

/** Storage that the task defines by name, and that its containers use through `task` mounts. */
export type VolumeStorage = { readonly name: string; readonly isMounted: boolean } & (
  | { readonly kind: "scratch"; readonly sizeBytes: number | undefined }
  | { readonly kind: "files"; readonly files: readonly FileSource[] }
  | { readonly kind: "nfs"; readonly source: NfsExport }
  /** With `perSlot`, each replica uses the volume object `VOLUMENAME-ORDINAL`. */
  | { readonly kind: "persistent"; readonly volumeName: string; readonly perSlot: boolean }
);

/** File system types with which the `local` driver stores no data on the node. */
const NON_LOCAL_TYPE = /^(nfs4?|cifs|smb3|smbfs|ceph|glusterfs|lustre|tmpfs|ramfs)$/;
/** Matches a volume name template that creates a new volume for every task. */
const PER_TASK_NAME = /\{\{[^}]*\.Task\.(ID|Name)\b/;

/** Returns the storage that the mounts define, followed by the task's volumes. */
export function listStorage(
  mounts: readonly Mount[],
  volumes: readonly TaskVolume[],
): readonly TaskStorage[] {
  return [
    ...mounts.filter(({ Type }) => Type !== "task").map(classifyMount),
    ...volumes.map((volume) => classifyVolume(volume, mounts)),
  ];
}

function classifyMount(mount: Mount): MountStorage {
  const { Type, Source = "", ReadOnly, VolumeOptions } = mount;
  if (Type === "tmpfs") return { kind: "tmpfs", mount };
  if (Type !== "volume")
    return { kind: ReadOnly ? "read-only-bind" : "writable-bind", hostPath: Source, mount };
  if (Source === "") return { kind: "anonymous", mount };
  const { Name, Options = {} } = VolumeOptions?.DriverConfig ?? {};
  const volume = { name: Source, driver: Name || "local", driverOptions: Options, mount };
  if (PER_TASK_NAME.test(Source)) return { kind: "per-task", ...volume };
  const isLocal = isNodeLocalDriver(volume.driver, Options["type"] ?? "");
  return { kind: isLocal ? "local" : "non-local", ...volume };
}

/** Reports whether a driver, with this `type` option, keeps a volume's data on the node. */
export function isNodeLocalDriver(driver: string, type: string): boolean {
  return driver === "local" && !NON_LOCAL_TYPE.test(type);
}

function classifyVolume(
  { Name: name, Scratch, Files, Persistent, Nfs }: TaskVolume,
  mounts: readonly Mount[],
): VolumeStorage {
  const isMounted = mounts.some(({ Type, Source }) => Type === "task" && Source === name);
  if (Files !== undefined) return { kind: "files", name, isMounted, files: Files };
  if (Nfs !== undefined) return { kind: "nfs", name, isMounted, source: Nfs };
  if (Persistent !== undefined) {
    const { Name: volumeName, PerSlot: perSlot = false } = Persistent;
    return { kind: "persistent", name, isMounted, volumeName, perSlot };
  }
  const { SizeBytes: sizeBytes } = Scratch ?? {};
  return { kind: "scratch", name, isMounted, sizeBytes };
}
