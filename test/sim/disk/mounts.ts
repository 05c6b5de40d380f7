import type { SimProcess } from "../engine/process.ts";
import { createSystemError } from "../sandbox/socket.ts";
import type { SimDisk } from "./disk.ts";

/** A disk, and the latest process that has used it. */
export interface Mount {
  readonly disk: SimDisk;
  readonly process: SimProcess;
}

/** Routes the sandbox's file operations to the disks of a run. */
export class MountTable {
  readonly #mounts = new Map<string, Mount>();

  /** Mounts a disk. Processes that share one each need a mount point of their own. */
  attach(mount: Mount, mountPoint = mount.disk.mountPoint): void {
    this.#mounts.set(mountPoint, mount);
  }

  /** Returns the mount that holds a path. Throws `ENOENT` for a path outside of all disks. */
  resolve(path: string): Mount {
    const mount = this.#mounts.get(String(path).split("/", 2).join("/"));
    if (mount === undefined) throw createSystemError(path, "ENOENT");
    return mount;
  }
}
