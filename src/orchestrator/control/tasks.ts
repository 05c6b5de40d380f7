import { TASK_STATES, type TaskRow } from "../../model/index.ts";
import type { SwarmView } from "../../server/state/index.ts";
import { haveSameWorkload } from "../plan/index.ts";
import { answer, type Handler } from "./call.ts";
import { failure } from "./fault.ts";
import { beginsWithOneOf, type Filters, filtersOf, hasLabels, isOneOf } from "./filters.ts";
import { taskJson } from "./json/task.ts";
import { listAnswer } from "./list.ts";
import { findNode, findService, findTask, rowsOf, taskName } from "./references.ts";

const FILTERS = ["name", "id", "label", "service", "node", "desired-state", "runtime", "_up-to-date"];

/** `GET /tasks` */
export const listTasks: Handler = (call) => {
  const { view } = call;
  const given = filtersOf(call, FILTERS);
  const filters = new Map(given);
  // both are named in any way, and have to be there
  if (given.has("service"))
    filters.set(
      "service",
      (given.get("service") ?? []).map((text) => findService(view, text).id),
    );
  if (given.has("node"))
    filters.set(
      "node",
      (given.get("node") ?? []).map((text) => findNode(view, text).id),
    );
  const states = (given.get("desired-state") ?? []).map((state) => state.toLowerCase()).filter((state) => state !== "");
  const stranger = states.findIndex((state) => !(TASK_STATES as readonly string[]).includes(state));
  if (stranger !== -1) throw failure(`Invalid desired-state filter: '${given.get("desired-state")?.[stranger]}'`);
  filters.set("desired-state", states);
  return listAnswer(call, candidates(view, filters), (task) => (fits(view, filters, task) ? taskJson(view, task) : undefined));
};

/** `GET /tasks/{id}` */
export const inspectTask: Handler = ({ view, id }) => answer(200, taskJson(view, findTask(view, id)));

/** The tasks of the services or nodes asked for are found without looking at all others. */
function candidates(view: SwarmView, filters: Filters): readonly TaskRow[] {
  const services = filters.get("service") ?? [];
  const nodes = filters.get("node") ?? [];
  if (services.length > 0) return [...new Set(services)].flatMap((id) => view.tasksOfService(id)).sort(byId);
  return nodes.length > 0 ? [...new Set(nodes)].flatMap((id) => view.tasksOfNode(id)).sort(byId) : rowsOf(view.tasks);
}

function byId(a: TaskRow, b: TaskRow): number {
  return a.id < b.id ? -1 : 1;
}

function fits(view: SwarmView, filters: Filters, task: TaskRow): boolean {
  return (
    beginsWithOneOf(filters, "name", taskName(task)) &&
    beginsWithOneOf(filters, "id", task.id) &&
    // tasks have no labels of their own
    hasLabels(filters, "label", view.services.get(task.serviceId)?.spec.Labels ?? {}) &&
    isOneOf(filters, "service", task.serviceId) &&
    isOneOf(filters, "node", task.nodeId) &&
    isOneOf(filters, "desired-state", task.desiredState) &&
    isOneOf(filters, "runtime", "container") &&
    (!filters.has("_up-to-date") || isOneOf(filters, "_up-to-date", String(isUpToDate(view, task))))
  );
}

/** The docker command line asks for it when it waits for an update, and after scaling: that makes another specification of the service, but not of its tasks. */
function isUpToDate(view: SwarmView, task: TaskRow): boolean {
  const service = view.services.get(task.serviceId);
  if (service === undefined || service.specIndex === task.specIndex) return service !== undefined;
  return task.jobIteration === undefined ? haveSameWorkload(task.spec, service.spec.TaskTemplate) : task.jobIteration === service.job?.iteration;
}
