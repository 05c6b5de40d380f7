import { afterEach } from "node:test";

interface LogSource {
  readonly name: string;
  tail(): string;
  /**
   * The tail of the log, saved before the log file was deleted. It is printed only if the test that
   * deleted the file fails.
   */
  last: string | undefined;
}

const logSources = new Map<string, LogSource>();

/**
 * Registers a program's log, whose tail is printed when a test fails. `key` must be unique among
 * running programs.
 */
export function printLogOnFailure(key: string, name: string, tail: () => string): void {
  logSources.set(key, { name, tail, last: undefined });
}

/**
 * Saves the tail of a log so that it can be printed if the current test fails. Call this before
 * deleting the log.
 */
export function captureLogTail(key: string): void {
  const source = logSources.get(key);
  if (source !== undefined) source.last = source.tail();
}

// Register the hook only in a test process. Benchmarks also import this module, and registering
// a hook there would start the test runner.
if (process.argv[1]?.endsWith(".test.ts")) {
  afterEach((t) => {
    if ("passed" in t && !t.passed)
      for (const { name, tail, last } of logSources.values())
        console.error(`--- log of ${name}\n${last ?? tail()}`);
    for (const [key, { last }] of logSources) if (last !== undefined) logSources.delete(key);
  });
}
