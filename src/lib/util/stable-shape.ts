/**
 * Spread this first in a hot or long-lived object: `{ ...STABLE_SHAPE, ...row, modifyIndex }`.
 *
 * Node 20 gives every result of `{ ...row, modifyIndex }` its own hidden class, which quadruples
 * its size and defeats the inline caches of its readers. Spreading `null` first avoids that.
 */
export const STABLE_SHAPE: Record<never, never> | null = null;
