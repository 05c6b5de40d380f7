import { isObject } from "./json.ts";
import type { Bindings } from "./symbols.ts";

/** A list wrapped as `{ [UNORDERED]: items }` matches in any order. */
export const UNORDERED = "<any order>";

export interface Mismatch {
  readonly path: string;
  readonly expected: unknown;
  readonly actual: unknown;
}

/** Compares a recorded response with the normalized actual response, and returns all mismatches. */
export function compare(
  expected: unknown,
  actual: unknown,
  bindings: Bindings,
  path = "",
): Mismatch[] {
  const mismatch = (): Mismatch[] => [{ path, expected, actual: bindings.render(actual) }];

  if (typeof expected === "string")
    return matchesText(expected, actual, bindings) ? [] : mismatch();
  if (Array.isArray(expected) && Array.isArray(actual)) {
    const length = Math.max(expected.length, actual.length);
    return Array.from({ length }, (_, at) =>
      compare(expected[at], actual[at], bindings, `${path}[${at}]`),
    ).flat();
  }
  if (!isObject(expected) || !isObject(actual)) return expected === actual ? [] : mismatch();

  const [expectedItems, actualItems] = [expected[UNORDERED], actual[UNORDERED]];
  if (Array.isArray(expectedItems) && Array.isArray(actualItems))
    return compareUnordered(expectedItems, actualItems, bindings, path);
  const keys = new Set([...Object.keys(expected), ...Object.keys(actual)]);
  return [...keys].flatMap((key) =>
    compare(expected[key], actual[key], bindings, `${path}.${key}`),
  );
}

function matchesText(expected: string, actual: unknown, bindings: Bindings): boolean {
  const maskedType = /^<any:(\w+)>$/.exec(expected)?.[1];
  if (maskedType !== undefined)
    return (
      actual === expected || (typeof actual === maskedType && actual !== "" && actual !== null)
    );
  return typeof actual === "string" && bindings.matchText(expected, actual);
}

function compareUnordered(
  expected: readonly unknown[],
  actual: readonly unknown[],
  bindings: Bindings,
  path: string,
): Mismatch[] {
  const unmatched = [...actual];
  const missing = expected.filter((item) => {
    const at = unmatched.findIndex((other) =>
      bindings.tryMatch(() => compare(item, other, bindings).length === 0),
    );
    if (at >= 0) unmatched.splice(at, 1);
    return at < 0;
  });
  return compare(missing, unmatched, bindings, `${path}(unmatched)`);
}
