export type { Registrations, RunnerClient, TaskInstance, TaskRuntimeInfo } from "./interfaces.ts";
export { type Runner, type RunnerOptions, startRunner, type TaskOutput } from "./start.ts";
