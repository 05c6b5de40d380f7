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

  attach(mount: Mount): void {
    this.#mounts.set(mount.disk.mountPoint, mount);
  }

  /** Returns the mount that holds a path. Throws `ENOENT` for a path outside of all disks. */
  resolve(path: string): Mount {
    const mount = this.#mounts.get(String(path).split("/", 2).join("/"));
    if (mount === undefined) throw createSystemError(path, "ENOENT");
    return mount;
  }
}
