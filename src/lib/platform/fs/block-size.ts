import { spawnSync } from "node:child_process";

/** A larger `bsize` is probably a transfer size, so it is worth a process to check it. */
const USUAL_BLOCK_BYTES = 4096;
const STAT_TIMEOUT_MS = 2_000;
const MAX_CACHED_PATHS = 256;

const cachedSizes = new Map<string, number>();

/**
 * Returns the unit of the block counts that `statfs` has reported for a path. On Linux, `bsize` is
 * the preferred transfer size, which is 256 times larger on virtiofs. Older versions of Node report
 * only that, so they ask `stat` once for each path.
 */
export function getBlockBytes(
  {
    type,
    bsize,
    frsize,
  }: { readonly type: number; readonly bsize: number; readonly frsize?: number },
  path: string,
): number {
  if (frsize || bsize <= USUAL_BLOCK_BYTES || process.platform !== "linux") return frsize || bsize;
  const key = `${type} ${bsize} ${path}`;
  const cached = cachedSizes.get(key);
  if (cached !== undefined) return cached;
  const options = { encoding: "utf8", timeout: STAT_TIMEOUT_MS, killSignal: "SIGKILL" } as const;
  const bytes = Number(spawnSync("stat", ["-f", "-c", "%S", "--", path], options).stdout) || bsize;
  if (cachedSizes.size >= MAX_CACHED_PATHS) cachedSizes.clear();
  cachedSizes.set(key, bytes);
  return bytes;
}
