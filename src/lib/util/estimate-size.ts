import { listValues } from "./objects.ts";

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
      : listValues(value);
  let bytes = HEADER_BYTES;
  for (const child of children) bytes += POINTER_BYTES + estimateSize(child);
  return bytes;
}

/** A longer array is estimated from this many evenly spaced elements. */
const MAX_SAMPLES = 512;

/**
 * Like `estimateSize`, but takes little time for long arrays, because it samples them. It does not
 * look into maps and sets.
 */
export function estimateSizeBySampling(value: unknown): number {
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value))
    return estimateSize(value);
  const children = listValues(value);
  const stride = Math.ceil(children.length / MAX_SAMPLES);
  let bytes = HEADER_BYTES;
  for (let at = 0; at < children.length; at += stride)
    bytes += stride * (POINTER_BYTES + estimateSizeBySampling(children[at]));
  return bytes;
}
