/**
 * Maximum expression length in characters. Real expressions reach a few kilobytes; this size parses
 * in a few milliseconds.
 */
export const MAX_EXPRESSION_LENGTH = 64 * 1024;
/** Maximum nesting of parentheses and `not`, which bounds recursion. */
export const MAX_FILTER_DEPTH = 200;
/**
 * Maximum number of cached filters per row type. Clients typically use only a few distinct filters.
 */
export const MAX_CACHED_FILTERS = 64;
/** Longer expressions are not cached. */
export const MAX_CACHED_FILTER_LENGTH = 4 * 1024;
