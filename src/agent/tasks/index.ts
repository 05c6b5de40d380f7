export type { TaskRuntimeInfo, Registrations, RunnerClient, TaskInstance } from "./interfaces.ts";
export { type Runner, type RunnerOptions, startRunner, type TaskOutput } from "./start.ts";
