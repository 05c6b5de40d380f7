import { describeNames } from "./preflight.ts";

export function subtract(all: ReadonlySet<string>, omitted: ReadonlySet<string>): string[] {
  return [...all].filter((item) => !omitted.has(item));
}

/**
 * Returns the objects that a trial copy lacks. Clients are still writing, so it considers only those
 * that the source had, unchanged, both before and after the copy.
 */
export function findMissingObjects(
  before: ReadonlySet<string>,
  after: ReadonlySet<string>,
  copied: ReadonlySet<string>,
): string[] {
  return subtract(before, copied).filter((object) => after.has(object));
}

/** Returns the lines that explain an incomplete copy, or none if nothing is missing. */
export function describeIncompleteCopy(missing: readonly string[]): readonly string[] {
  if (missing.length === 0) return [];
  return [
    ...describeNames("The copy differs from the original", missing),
    "If this repeats, the snapshot omits these objects. Delete them, and create them again later.",
  ];
}
