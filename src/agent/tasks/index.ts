export type { Facts, Registrations, RunnerPort, TaskInstance } from "./ports.ts";
export { type Runner, type RunnerOptions, startRunner, type TaskOutput } from "./start.ts";
