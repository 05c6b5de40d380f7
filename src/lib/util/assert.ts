/** A fault in Kvorum itself. Nobody catches it: the process stops, since what it believes is no longer true. */
export class BugError extends Error {
  override readonly name = "BugError";
}

/** Checks what must hold whatever the outside does. Stays on in production. */
export function assert(condition: boolean, claim: string): asserts condition {
  if (!condition) throw new BugError(`Broken invariant: ${claim}`);
}

/** For whoever catches errors in order to go on: a fault in Kvorum itself stops the process all the same. Other errors are left to the caller. */
export function passBugs(error: unknown): void {
  if (!(error instanceof BugError)) return;
  queueMicrotask(() => {
    throw error;
  });
}

/** Ends a switch over a union: a variant that was forgotten fails to compile here. */
export function unreachable(value: never): never {
  throw new BugError(`Unreachable: ${JSON.stringify(value)}`);
}
