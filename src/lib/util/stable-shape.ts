/**
 * Works around a V8 slowdown in object spreads. Spread this constant first when building a
 * frequently used or long-lived object: `{ ...STABLE_SHAPE, ...row, modifyIndex }`.
 *
 * Without this constant, Node 20 creates a new hidden class for every result of `{ ...row,
 * modifyIndex }`. That quadruples the object's size and defeats inline caches.
 */
export const STABLE_SHAPE: Record<never, never> | null = null;
