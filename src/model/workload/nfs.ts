import type { NfsExport } from "./container.ts";
import type { Labels, VolumeSpec } from "./spec.ts";

/** The engine mounts without `mount.nfs`, so nothing negotiates the version. */
const DEFAULT_VERSION = "nfsvers=4.1";

/** Returns the options with which the engine's `local` driver mounts an export. */
export function buildNfsDriverOptions({ Server, Path, Options = [] }: NfsExport): Labels {
  const hasVersion = /(^|,)((nfs)?vers=|v\d)/.test(Options.join(","));
  const options = [`addr=${Server}`, ...(hasVersion ? [] : [DEFAULT_VERSION]), ...Options];
  return { type: "nfs", device: `:${Path}`, o: options.join(",") };
}

/** Reports whether a volume is a claim of an export, which tasks on any node can mount. */
export function isSharedVolume({ Driver, Owner }: VolumeSpec): boolean {
  return Owner?.FrontEnd === "kubernetes" && Driver?.Options?.["type"] === "nfs";
}
