/** The entry of the bundle. Code outside the sandbox gets these exports from `runInSandbox`. */
export { AgentWorld } from "./world.ts";
