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

/**
 * Throws `BadRequestError` if one of the fields in `names` is present without a value. Each of them
 * narrows a write, so an unset variable would make it unconditional, or select more.
 */
export function rejectEmptyFields(subject: string, value: object, names: readonly string[]): void {
  for (const [name, field] of Object.entries(value))
    if (names.includes(name) && !field && field !== 0 && field !== 0n)
      throw new BadRequestError(`${subject} has ${name} without a value. Set it, or omit it`);
}

/** Returns the name of a write's target. Throws `BadRequestError` if it is empty or missing. */
export function requireName(noun: string, name: string, advice = ""): string {
  if (name) return name;
  throw new BadRequestError(`The ${noun} is empty${advice && `. ${advice}`}`);
}

/** Like `requireName`, for a prefix of keys. */
export function requirePrefix(prefix: string): string {
  return requireName("prefix", prefix, "For all keys, use /");
}

/**
 * Throws `BadRequestError` unless a recursive deletion has both the prefix `/` and the option `all`,
 * or neither. An empty variable before a slash would otherwise select all keys.
 */
export function requireConfirmedRoot(prefix: string, all: unknown): void {
  const isRoot = /^\/+$/.test(prefix);
  if (isRoot && all !== true)
    throw new BadRequestError(
      "The prefix / selects all keys, and may be left from an empty variable. If you mean all keys, set all: true",
    );
  if (!isRoot && all === true)
    throw new BadRequestError("The option all needs recurse and the prefix /. Omit it");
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
