export { StaleNodeFence } from "./fence.ts";
export { isFenceChain } from "./rules.ts";
