import type { ServiceRow, ServiceSpec } from "../../../model/index.ts";
import {
  buildResponse,
  EMPTY_OK_RESPONSE,
  type SwarmRequestContext,
  type SwarmRouteHandler,
} from "../call.ts";
import { badRequest } from "../errors.ts";
import { hasLabels, matchesFilter, matchesPrefixFilter, parseFilters } from "../filters.ts";
import { serializeService } from "../json/service.ts";
import { parseBool } from "../query.ts";
import { findService, listRows } from "../references.ts";
import { applyServiceDefaults } from "./defaults.ts";
import { isOlderApiVersion } from "./input.ts";
import { deleteService } from "./write.ts";

const FILTERS = ["id", "label", "mode", "name", "runtime"];

/** `GET /services` */
export const listServices: SwarmRouteHandler = (call) => {
  const { view, request } = call;
  const filters = parseFilters(call, FILTERS, 400);
  const status =
    !isOlderApiVersion(request.version, "1.41") &&
    parseFlag(call.query.get("status") ?? "", "status");
  const services = listRows(view.services).filter(
    ({ id, spec }) =>
      matchesPrefixFilter(filters, "name", spec.Name) &&
      matchesPrefixFilter(filters, "id", id) &&
      hasLabels(filters, "label", spec.Labels) &&
      matchesFilter(filters, "mode", modeName(spec)) &&
      matchesFilter(filters, "runtime", "container"),
  );
  return buildResponse(
    200,
    services.map((service) =>
      status
        ? { ...serializeService(service), ServiceStatus: getServiceStatus(call, service) }
        : serializeService(service),
    ),
  );
};

/** `GET /services/{id}` */
export const inspectService: SwarmRouteHandler = ({ view, query, id }) => {
  const defaults = parseFlag(query.get("insertDefaults") ?? "", "insertDefaults");
  const service = findService(view, id);
  return buildResponse(
    200,
    serializeService(defaults ? { ...service, spec: applyServiceDefaults(service.spec) } : service),
  );
};

/** `DELETE /services/{id}` */
export const removeService: SwarmRouteHandler = (call) => {
  deleteService(call.tx, findService(call.view, call.id));
  return EMPTY_OK_RESPONSE;
};

function parseFlag(text: string, name: string): boolean {
  if (text === "") return false;
  const value = parseBool(text);
  if (value === undefined)
    throw badRequest(
      `invalid value for ${name}: ${text}: strconv.ParseBool: parsing ${JSON.stringify(text)}: invalid syntax`,
    );
  return value;
}

const MODES = {
  Replicated: "replicated",
  Global: "global",
  ReplicatedJob: "replicated-job",
  GlobalJob: "global-job",
} as const;

function modeName({ Mode }: ServiceSpec): string {
  return MODES[Object.keys(Mode)[0] as keyof typeof MODES];
}

/** Returns the running, desired and completed task counts that `docker service ls` shows. */
function getServiceStatus(
  { view, taskCounts }: SwarmRequestContext,
  service: ServiceRow,
): Readonly<Record<string, number>> {
  const { running, completed, wanted } = taskCounts.of(view, service);
  const { Replicated, ReplicatedJob } = service.spec.Mode;
  const isJob = service.job !== undefined;
  return {
    RunningTasks: running,
    DesiredTasks: Replicated?.Replicas ?? ReplicatedJob?.MaxConcurrent ?? wanted,
    CompletedTasks: isJob ? completed : 0,
  };
}
