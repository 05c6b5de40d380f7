import type { ServiceRow, ServiceSpec } from "../../../../model/index.ts";
import { findService, listRows } from "../../../../orchestrator/index.ts";
import { isOlderApiVersion } from "../api-version.ts";
import {
  matchesFilter,
  matchesLabelFilter,
  matchesPrefixFilter,
  parseFilters,
} from "../filters.ts";
import { serializeService, serializeServiceVersions } from "../json/service.ts";
import { parseStrictBoolParam } from "../query.ts";
import { buildResponse, type SwarmReadContext, type SwarmReadHandler } from "../request-context.ts";
import { applyServiceDefaults } from "./defaults.ts";

const FILTERS = ["id", "label", "mode", "name", "runtime"];

/** `GET /services` */
export const listServices: SwarmReadHandler = (call) => {
  const { view, request } = call;
  const filters = parseFilters(call, FILTERS, 400);
  const status =
    !isOlderApiVersion(request.version, "1.41") && parseStrictBoolParam(call, "status");
  const services = listRows(view.services).filter(
    ({ id, spec }) =>
      matchesPrefixFilter(filters, "name", spec.Name) &&
      matchesPrefixFilter(filters, "id", id) &&
      matchesLabelFilter(filters, "label", spec.Labels) &&
      matchesFilter(filters, "mode", getServiceModeName(spec)) &&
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
export const inspectService: SwarmReadHandler = (call) => {
  const defaults = parseStrictBoolParam(call, "insertDefaults");
  const service = findService(call.view, call.id);
  return buildResponse(
    200,
    serializeService(defaults ? { ...service, spec: applyServiceDefaults(service.spec) } : service),
  );
};

/** Handles `GET /services/{id}/versions`: lists the versions available to `rollback=NUMBER`. */
export const listServiceVersions: SwarmReadHandler = ({ view, id }) =>
  buildResponse(200, serializeServiceVersions(findService(view, id)));

const MODES = {
  Replicated: "replicated",
  Global: "global",
  ReplicatedJob: "replicated-job",
  GlobalJob: "global-job",
} as const;

export function getServiceModeName({ Mode }: ServiceSpec): string {
  return MODES[Object.keys(Mode)[0] as keyof typeof MODES];
}

/** Returns the running, desired and completed task counts that `docker service ls` shows. */
export function getServiceStatus(
  { view, taskCounts }: SwarmReadContext,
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
