/**
 * Maximum total weight of the compiled policies that an agent caches. A policy weighs the length of
 * its text, and takes about four bytes of heap for each character.
 */
export const MAX_COMPILED_POLICY_WEIGHT = 16 * 1024 * 1024;
/** The weight of a cache entry without rules, and of each rule of a merged policy. */
export const COMPILED_POLICY_BASE_WEIGHT = 256;
export const MERGED_RULE_WEIGHT = 40;
/**
 * Maximum number of compiled policies that one access check consults. A token's smallest policies
 * are merged to stay within it.
 */
export const MAX_POLICY_LAYERS = 4;
