export type { RunnerClient, TaskInstance, TaskRegistrar, TaskRuntimeInfo } from "./interfaces.ts";
export { type Runner, type RunnerOptions, startRunner, type TaskOutput } from "./start.ts";
