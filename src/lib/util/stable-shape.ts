/**
 * Works around a V8 slowdown in object spreads. Spread this constant first when building a
 * frequently used or long-lived object: `{ ...V8_SPREAD_WORKAROUND, ...row, modifyIndex }`.
 *
 * Without this constant, Node 20 creates a new hidden class for every result of `{ ...row,
 * modifyIndex }`. That quadruples the object's size and defeats inline caches.
 */
export const V8_SPREAD_WORKAROUND: Record<never, never> | null = null;
