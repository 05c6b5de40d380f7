import {
  type Clock,
  type FileSystem,
  isShortOfInodes,
  type Job,
  sleepUnlessAborted,
} from "../../../../lib/platform/index.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import { asJsonObject, asString, type JsonObject } from "../../../../lib/util/json.ts";
import { getReserveBytes } from "../disk-pressure.ts";
import { DISK_CHECK_INTERVAL_MS } from "../limits.ts";

export interface VolumeSpaceOptions {
  readonly clock: Clock;
  readonly job: Job;
  readonly files: Pick<FileSystem, "space">;
  /** Returns the engine's descriptions of the cluster's volumes on this node. */
  listVolumes(): readonly JsonObject[];
  report(fullVolumes: readonly string[]): Promise<unknown>;
}

/** Keeps reporting the volumes that are short of space, since each may have a disk of its own. */
export async function watchVolumeSpace(
  { clock, job, files, listVolumes, report }: VolumeSpaceOptions,
  signal: AbortSignal,
): Promise<void> {
  const measure = async (): Promise<void> => {
    const full: string[] = [];
    for (const volume of listVolumes()) {
      const path = getLocalPath(volume);
      const space = path === "" ? undefined : await files.space(path).catch(crashOnBug);
      if (space === undefined) continue;
      if (space.freeBytes < getReserveBytes(space) || isShortOfInodes(space))
        full.push(asString(volume["Name"]));
    }
    if (full.length > 0) await report(full);
  };
  while (!signal.aborted) {
    await job.run(measure).catch(crashOnBug);
    await sleepUnlessAborted(clock, DISK_CHECK_INTERVAL_MS, signal);
  }
}

/** Returns an empty string for a network file system or a plugin, whose measurement could hang. */
function getLocalPath({ Driver, Options, Mountpoint }: JsonObject): string {
  const { o, type, device } = asJsonObject(Options);
  if (Driver !== "local" || /^(nfs|cifs|smb|ceph|fuse)/.test(asString(type))) return "";
  return asString(/\br?bind\b/.test(asString(o)) ? device : Mountpoint);
}
