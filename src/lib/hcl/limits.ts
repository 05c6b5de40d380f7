/**
 * Maximum nesting of blocks and lists. Far above real configurations and well within the stack
 * limit.
 */
export const MAX_HCL_DEPTH = 100;
