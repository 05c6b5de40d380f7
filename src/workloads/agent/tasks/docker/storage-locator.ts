import type { FileSystem } from "../../../../lib/platform/index.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import { asJsonObject } from "../../../../lib/util/json.ts";
import type { EngineMonitor } from "./monitor.ts";

/**
 * Returns a function that lists the local directories that an engine fills. The containerd image
 * store is in containerd's root, which the API does not reveal. The mount of a container does, and
 * until one runs, the system's containerd is assumed to use its default root.
 */
export function createStorageLocator(
  monitor: Pick<EngineMonitor, "info" | "localDirectory"> | undefined,
  files: Pick<FileSystem, "read">,
): () => Promise<readonly string[]> {
  let root: string | undefined;
  return async () => {
    const { info: traits, localDirectory: directory } = monitor ?? {};
    if (directory === undefined) return [];
    if (traits?.imageStore !== "containerd") return [directory];
    const mounts = String((await files.read("/proc/self/mounts").catch(crashOnBug)) ?? "");
    const mount = mounts.split("\n").find((line) => line.includes(` ${directory}/rootfs/`));
    root = /upperdir=([^,]+)\/io\.containerd\.snapshotter\./.exec(mount ?? "")?.[1] ?? root;
    if (root !== undefined) return [directory, root];
    const socket = String(asJsonObject(traits.info["Containerd"])["Address"]);
    return socket.includes("/run/containerd/") ? [directory, "/var/lib/containerd"] : [directory];
  };
}
