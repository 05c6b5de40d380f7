export type {
  TaskDispatcherClient,
  TaskInstance,
  TaskRegistrar,
  TaskRuntimeInfo,
} from "./interfaces.ts";
export {
  startTaskRunner,
  type TaskOutput,
  type TaskRunner,
  type TaskRunnerOptions,
} from "./start.ts";
