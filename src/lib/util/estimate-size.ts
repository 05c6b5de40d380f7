/** Approximate size of an object's or string's header on the heap. */
const HEADER_BYTES = 24;
const POINTER_BYTES = 8;

/**
 * Estimates the memory held by plain, acyclic data, for caches with a byte limit. A value that is
 * referenced twice is counted twice.
 */
export function estimateSize(value: unknown): number {
  if (typeof value === "string") return HEADER_BYTES + value.length;
  if (typeof value !== "object" || value === null) return 0;
  if (ArrayBuffer.isView(value)) return HEADER_BYTES + value.byteLength;
  const children: Iterable<unknown> =
    Array.isArray(value) || value instanceof Map || value instanceof Set
      ? value
      : Object.values(value);
  let bytes = HEADER_BYTES;
  for (const child of children) bytes += POINTER_BYTES + estimateSize(child);
  return bytes;
}
