import { afterEach } from "node:test";

interface LogSource {
  readonly name: string;
  tail(): string;
  /**
   * The log tail captured before the log was deleted. It is printed only if the test running at
   * that time fails.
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

/** Captures the tail of a log until the current test ends. Call it before the log is deleted. */
export function captureLogTail(key: string): void {
  const source = logSources.get(key);
  if (source !== undefined) source.last = source.tail();
}

// Benchmarks import this module too, and registering a hook would start the test runner there.
if (process.env["NODE_TEST_CONTEXT"] !== undefined) {
  afterEach((t) => {
    if ("passed" in t && !t.passed)
      for (const { name, tail, last } of logSources.values())
        console.error(`--- log of ${name}\n${last ?? tail()}`);
    for (const [key, { last }] of logSources) if (last !== undefined) logSources.delete(key);
  });
}
