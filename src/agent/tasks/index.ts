export type {
  TaskDispatcherClient,
  TaskInstance,
  TaskRegistrar,
} from "./interfaces.ts";
export {
  startTaskRunner,
  type TaskOutput,
  type TaskRunner,
  type TaskRunnerOptions,
} from "./start.ts";
