/**
 * Returns the unit of the block counts of `statfs`. `bsize` is the preferred transfer size, which
 * is 256 times larger on virtiofs, but older versions of Node report only that.
 */
export function getBlockBytes(stats: { readonly bsize: number; readonly frsize?: number }): number {
  return stats.frsize || stats.bsize;
}
