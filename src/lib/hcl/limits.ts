/** Blocks and lists may stand in each other so deep: far more than any configuration has, and far less than the stack takes. */
export const MAX_HCL_DEPTH = 100;
