// The only ways to skip a test. The summary lists every skip, and CI allows none.
import { existsSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { describe, it, type TestContext, type TestOptions } from "node:test";

/** Whether this is Linux, with /proc. */
export const IS_LINUX = process.platform === "linux" && existsSync("/proc/self/stat");

/** The requirement of `freeLoopback`. macOS shows the same netmask, but has only 127.0.0.1. */
export const LOOPBACK_RANGE = "all addresses of 127.0.0.0/8, as on Linux";
export const HAS_LOOPBACK_RANGE =
  process.platform === "linux" &&
  Object.values(networkInterfaces())
    .flat()
    .some((address) => address?.cidr === "127.0.0.1/8");

/** Skips the running test because this machine lacks `requirement`. */
export function cannotRun(t: TestContext, requirement: string): void {
  t.skip(`needs ${requirement}`);
}

type Describe = (
  title: string,
  ...rest: [define: () => void] | [options: TestOptions, define: () => void]
) => void;

/** Returns `describe`, or a function that declares one skipped test in place of the suite. */
export function createDescribe(isAvailable: boolean, requirement: string): Describe {
  return (title, ...rest) => {
    if (isAvailable) Reflect.apply(describe, undefined, [title, ...rest]);
    else it(`${title} (all tests)`, (t) => cannotRun(t, requirement));
  };
}

export const describeWithLoopbackRange = createDescribe(HAS_LOOPBACK_RANGE, LOOPBACK_RANGE);
