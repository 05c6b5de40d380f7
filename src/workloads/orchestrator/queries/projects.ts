import {
  isOneOff,
  isTaskAwaitingHealth,
  isTaskNodeUnreachable,
  isTaskPaused,
  type ProjectSummary,
  type TaskRow,
} from "../../../model/workload/index.ts";
import { groupBySlot, isRunning, isTaskLive } from "../plan/index.ts";
import type { QueryContext } from "./context.ts";

/** Lists the Compose projects by name. */
export function* listProjects({ view }: QueryContext): Generator<void, readonly ProjectSummary[]> {
  const projects = new Map<string, { -readonly [K in keyof ProjectSummary]: ProjectSummary[K] }>();
  const isUp = (task: TaskRow): boolean =>
    (isRunning(task) || isTaskAwaitingHealth(task)) &&
    !isTaskNodeUnreachable(task, view.nodes.get(task.nodeId));
  for (const [id, { spec }] of view.services.entries()) {
    yield;
    if (spec.Owner?.FrontEnd !== "compose" || isOneOff(spec)) continue;
    const name = spec.Owner.Name;
    const project = projects.get(name) ?? { name, created: 0, running: 0, exited: 0 };
    projects.set(name, project);
    for (const slot of groupBySlot(view.tasksOfService(id)).values()) {
      const up = slot.filter(isUp);
      if (up.some((task) => !isTaskPaused(task))) project.running += 1;
      else if (up.length > 0) project.paused = (project.paused ?? 0) + 1;
      else if (slot.some(isTaskLive)) project.created += 1;
      else project.exited += 1;
      yield;
    }
  }
  return [...projects.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}
