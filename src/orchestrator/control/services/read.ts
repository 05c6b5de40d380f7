import type { ServiceRow, ServiceSpec } from "../../../model/index.ts";
import { answer, type Call, EMPTY, type Handler, write } from "../call.ts";
import { badRequest } from "../fault.ts";
import { beginsWithOneOf, filtersOf, hasLabels, isOneOf } from "../filters.ts";
import { serviceJson } from "../json/service.ts";
import { parseBool } from "../query.ts";
import { findService, rowsOf } from "../references.ts";
import { withDefaults } from "./defaults.ts";
import { isOlder } from "./given.ts";
import { retainBindings } from "./retained-bindings.ts";

const FILTERS = ["id", "label", "mode", "name", "runtime"];

/** `GET /services` */
export const listServices: Handler = (call) => {
  const { view, request } = call;
  const filters = filtersOf(call, FILTERS, 400);
  const status = !isOlder(request.version, "1.41") && switchOf(call.query.get("status") ?? "", "status");
  const services = rowsOf(view.services).filter(
    ({ id, spec }) =>
      beginsWithOneOf(filters, "name", spec.Name) &&
      beginsWithOneOf(filters, "id", id) &&
      hasLabels(filters, "label", spec.Labels) &&
      isOneOf(filters, "mode", modeName(spec)) &&
      isOneOf(filters, "runtime", "container"),
  );
  return answer(
    200,
    services.map((service) => (status ? { ...serviceJson(service), ServiceStatus: statusOf(call, service) } : serviceJson(service))),
  );
};

/** `GET /services/{id}` */
export const inspectService: Handler = ({ view, query, id }) => {
  const defaults = switchOf(query.get("insertDefaults") ?? "", "insertDefaults");
  const service = findService(view, id);
  return answer(200, serviceJson(defaults ? { ...service, spec: withDefaults(service.spec) } : service));
};

/** `DELETE /services/{id}` */
export const removeService: Handler = async (call) => {
  const service = findService(call.view, call.id);
  await write(call, { table: "services", seen: service.modifyIndex, delete: service.id }, ...retainBindings(call.view, service));
  return EMPTY;
};

function switchOf(text: string, name: string): boolean {
  if (text === "") return false;
  const value = parseBool(text);
  if (value === undefined) throw badRequest(`invalid value for ${name}: ${text}: strconv.ParseBool: parsing ${JSON.stringify(text)}: invalid syntax`);
  return value;
}

const MODES = { Replicated: "replicated", Global: "global", ReplicatedJob: "replicated-job", GlobalJob: "global-job" } as const;

function modeName({ Mode }: ServiceSpec): string {
  return MODES[Object.keys(Mode)[0] as keyof typeof MODES];
}

/** How many of a service's tasks run, should run, and have come to their end: `docker service ls` shows it. */
function statusOf({ view, taskCounts }: Call, service: ServiceRow): Readonly<Record<string, number>> {
  const { running, completed, wanted } = taskCounts.of(view, service);
  const { Replicated, ReplicatedJob } = service.spec.Mode;
  const isJob = service.job !== undefined;
  return { RunningTasks: running, DesiredTasks: Replicated?.Replicas ?? ReplicatedJob?.MaxConcurrent ?? wanted, CompletedTasks: isJob ? completed : 0 };
}
