import { closeSync, openSync, readSync } from "node:fs";

/** The unit of CPU times in /proc (`USER_HZ`), on every architecture that Node supports. */
export const TICKS_PER_SECOND = 100;

const chunk = Buffer.allocUnsafeSlow(8_192);

/**
 * Reads a file in /proc or /sys, or returns an empty string if it is unreadable. The read is
 * synchronous because these files are in memory, which makes it much cheaper than using the thread
 * pool.
 */
export function readKernelFile(path: string): string {
  let descriptor: number | undefined;
  try {
    descriptor = openSync(path, "r");
    let text = "";
    for (let size = readSync(descriptor, chunk); size > 0; size = readSync(descriptor, chunk))
      text += chunk.toString("latin1", 0, size);
    return text;
  } catch {
    return ""; // The process or cgroup is gone, or this system has no such file.
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}

/** Returns the first capture group as a number, or `undefined` if the pattern does not match. */
export function extractNumberByPattern(text: string, pattern: RegExp): number | undefined {
  const digits = pattern.exec(text)?.[1];
  return digits === undefined ? undefined : Number(digits);
}
