// Checks for callers without type checks, whose misspelled fields would otherwise be ignored.
import { emitWarning } from "../../lib/platform/dial/index.ts";
import { BadRequestError } from "../../lib/util/errors.ts";

/** Bounds the memory of a program that passes arbitrary objects. */
const MAX_WARNINGS = 100;
const emittedWarnings = new Set<string>();

/** Throws `BadRequestError` if `value` sets a field that is not among `known`. */
export function rejectUnknownFields(
  subject: string,
  value: object,
  known: readonly string[],
): void {
  const unknown = Object.entries(value).flatMap(([name, field]) =>
    field === undefined || known.includes(name) ? [] : name,
  );
  if (unknown.length > 0)
    throw new BadRequestError(
      `${subject} does not take ${unknown.join(", ")}. It takes ${known.join(", ")}`,
    );
}

/** Emits a process warning, unless the same one was emitted before. */
export function warnOnce(message: string): void {
  if (emittedWarnings.has(message) || emittedWarnings.size >= MAX_WARNINGS) return;
  emittedWarnings.add(message);
  emitWarning(message);
}

/** Returns a copy in which the fields in `names` have that letter case. The HTTP API accepts any. */
export function normalizeFieldCase<T extends object>(
  value: T,
  names: readonly (keyof T & string)[],
): T {
  const normalize = (name: string): string =>
    names.find((each) => each.toLowerCase() === name.toLowerCase()) ?? name;
  const fields = Object.entries(value).map(([name, field]) => [normalize(name), field]);
  return Object.fromEntries(fields) as T;
}
