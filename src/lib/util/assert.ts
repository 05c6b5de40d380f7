/**
 * A bug in Kvorum. It is never handled: the process stops, because its state can no longer be
 * trusted.
 */
export class BugError extends Error {
  override readonly name = "BugError";
}

/** Asserts an invariant that must hold for any input. Also enabled in production. */
export function assert(condition: boolean, claim: string): asserts condition {
  if (!condition) throw new BugError(`Broken invariant: ${claim}`);
}

/**
 * Stops the process if `error` is a `BugError`, and ignores other errors. Call it in any handler
 * that catches errors and continues.
 */
export function crashOnBug(error: unknown): void {
  if (!(error instanceof BugError)) return;
  queueMicrotask(() => {
    throw error;
  });
}

/** Marks the default case of an exhaustive switch, so that a missing variant fails to compile. */
export function assertNever(value: never): never {
  throw new BugError(`Unreachable: ${JSON.stringify(value)}`);
}
