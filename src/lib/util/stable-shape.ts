/**
 * Works around a V8 slowdown in object spreads. Spread it first when building a frequently used or
 * long-lived object: `{ ...STABLE_SHAPE, ...row, modifyIndex }`.
 *
 * Otherwise, Node 20 gives every result of `{ ...row, modifyIndex }` its own hidden class, which
 * quadruples the object's size and defeats inline caches.
 */
export const STABLE_SHAPE: Record<never, never> | null = null;
