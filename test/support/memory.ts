import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

setFlagsFromString("--expose-gc");
const collectGarbage = runInNewContext("gc") as () => void;

export const MIB = 1024 * 1024;

/**
 * Runs garbage collection, and returns the number of bytes still in use on the heap and in buffers.
 */
export function liveBytes(): number {
  // A garbage collection frees buffers in the background. Collect twice, because the second
  // collection waits for that work.
  collectGarbage();
  collectGarbage();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}
