import { isRecord } from "./objects.ts";

/**
 * Reports whether two JSON-like values, which may contain bigints, are deeply equal. An `undefined`
 * property counts as absent.
 */
export function deepEqual(a: unknown, b: unknown): boolean {
  if (Object.is(a, b)) return true;
  if (Array.isArray(a)) return Array.isArray(b) && areArraysEqual(a, b);
  return isRecord(a) && isRecord(b) && areObjectsEqual(a, b);
}

function areArraysEqual(a: readonly unknown[], b: readonly unknown[]): boolean {
  if (a.length !== b.length) return false;
  for (let at = 0; at < a.length; at++) if (!deepEqual(a[at], b[at])) return false;
  return true;
}

/**
 * Compares objects without copying them, because agents compare thousands of services and checks in
 * one tick.
 */
function areObjectsEqual(
  a: Readonly<Record<string, unknown>>,
  b: Readonly<Record<string, unknown>>,
): boolean {
  let keyBalance = 0;
  for (const key of Object.keys(a)) {
    if (a[key] === undefined) continue;
    if (!Object.hasOwn(b, key) || !deepEqual(a[key], b[key])) return false;
    keyBalance += 1;
  }
  for (const key of Object.keys(b)) if (b[key] !== undefined) keyBalance -= 1;
  return keyBalance === 0;
}
