import { listContainers } from "../instances.ts";
import type { TaskSpec } from "../spec.ts";
import { listStorage, type TaskStorage } from "./storage.ts";

/** The normalized form of a `TaskSpec`. */
export interface TaskView {
  readonly storage: readonly TaskStorage[];
}

const views = new WeakMap<TaskSpec, TaskView>();

/** Returns the view of a task spec. Specs are immutable, so each view is built once. */
export function getTaskView(spec: TaskSpec): TaskView {
  let view = views.get(spec);
  if (view === undefined) {
    const mounts = listContainers(spec).flatMap(({ Mounts = [] }) => Mounts);
    view = { storage: listStorage(mounts, spec.Volumes ?? []) };
    views.set(spec, view);
  }
  return view;
}
