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
/**
 * Maximum total size of one filter's regular expressions, in the steps of `Re2Pattern`. Each also
 * costs `PATTERN_BASE_STEPS`, which allows about 300 short ones.
 */
export const MAX_FILTER_PATTERN_STEPS = 12_000;
export const PATTERN_BASE_STEPS = 20;
/**
 * Maximum work on one row. A substring search costs the length of the text, and a regular
 * expression that length times its steps. A typical pattern can search about 400 kB.
 */
export const MAX_FILTER_WORK_PER_ROW = 20_000_000;
/**
 * Maximum regular expressions in the cached filters of one row type. Each holds an automaton that
 * grows with the text that it has searched, up to 8 MB.
 */
export const MAX_CACHED_PATTERNS = 8;
