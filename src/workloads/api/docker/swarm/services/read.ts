import { TimeSlicer } from "../../../../../lib/platform/index.ts";
import { isOlderApiVersion } from "../../../../../lib/util/api-version.ts";
import type { ServiceRow, ServiceSpec, UpdateConfig } from "../../../../../model/workload/index.ts";
import {
  assessService,
  findService,
  getServiceModeName,
  getServiceStatus,
} from "../../../../orchestrator/index.ts";
import {
  matchesFilter,
  matchesLabelFilter,
  matchesPrefixFilter,
  parseFilters,
} from "../filters.ts";
import { serializeService, serializeServiceVersions } from "../json/service.ts";
import { iterateRows, respondWithList } from "../list.ts";
import { parseLenientBoolParam, parseStrictBoolParam } from "../query.ts";
import {
  buildResponse,
  type SwarmQueryHandler,
  type SwarmReadHandler,
} from "../request-context.ts";

const SECOND = 1e9;
const UPDATE: UpdateConfig = {
  Parallelism: 1,
  FailureAction: "pause",
  Monitor: 5 * SECOND,
  MaxFailureRatio: 0,
  Order: "stop-first",
};

const FILTERS = ["id", "label", "mode", "name", "runtime"];

/**
 * Handles `GET /services`. The Kvorum-specific parameter `brief=1` reduces each service to its
 * name and task counts. `condition=1` adds the state that Kvorum shows.
 */
export const listServices: SwarmReadHandler = async (call) => {
  const { view, request, context, taskCounts } = call;
  const filters = parseFilters(call, FILTERS, 400);
  const status =
    !isOlderApiVersion(request.version, "1.41") && parseStrictBoolParam(call, "status");
  const serialize = parseLenientBoolParam(call, "brief") ? serializeBriefly : serializeService;
  const matches = ({ id, spec }: ServiceRow): boolean =>
    matchesPrefixFilter(filters, "name", spec.Name) &&
    matchesPrefixFilter(filters, "id", id) &&
    matchesLabelFilter(filters, "label", spec.Labels) &&
    matchesFilter(filters, "mode", getServiceModeName(spec)) &&
    matchesFilter(filters, "runtime", "container");
  const problems = parseLenientBoolParam(call, "condition")
    ? await call.readObjectProblems()
    : undefined;
  const now = context.platform.clock.wall();
  const counts = status
    ? await new TimeSlicer(context.platform.clock).drive(taskCounts.count(view))
    : undefined;
  return respondWithList(call, iterateRows(view.services), (service) => {
    if (!matches(service)) return undefined;
    const ServiceStatus = counts && getServiceStatus(counts, service);
    const Condition = problems?.adjustCondition(
      service.spec.Name,
      assessService(view, service, now).condition,
    );
    return {
      ...serialize(service),
      ...(ServiceStatus && { ServiceStatus }),
      ...(Condition && { Condition }),
    };
  });
};

function serializeBriefly({ id, spec, job }: ServiceRow): object {
  return { ID: id, Spec: { Name: spec.Name }, ...(job && { JobStatus: {} }) };
}

/** `GET /services/{id}` */
export const inspectService: SwarmReadHandler = (call) => {
  const defaults = parseStrictBoolParam(call, "insertDefaults");
  const service = findService(call.view, call.id);
  const spec = defaults ? applyServiceDefaults(service.spec) : service.spec;
  return buildResponse(200, {
    ...serializeService({ ...service, spec }),
    ...(parseStrictBoolParam(call, "revision") && { Revision: service.specIndex }),
  });
};

/** Handles `GET /services/{id}/versions`: lists the versions available to `rollback=NUMBER`. */
export const listServiceVersions: SwarmReadHandler = ({ view, id }) =>
  buildResponse(200, serializeServiceVersions(findService(view, id)));

/** Handles `GET /services/{id}/details`, a Kvorum extension. */
export const getServiceDetails: SwarmQueryHandler = async ({ ask, id }) =>
  buildResponse(200, await ask("Service.Describe", { target: id }));

/** Fills in defaults for unset fields, for `?insertDefaults=true`. */
function applyServiceDefaults(spec: ServiceSpec): ServiceSpec {
  const {
    ContainerSpec,
    Resources = {},
    RestartPolicy,
    Placement = {},
    ...task
  } = spec.TaskTemplate;
  return {
    ...spec,
    TaskTemplate: {
      ...(ContainerSpec === undefined
        ? {}
        : { ContainerSpec: { StopGracePeriod: 10 * SECOND, DNSConfig: {}, ...ContainerSpec } }),
      Resources,
      RestartPolicy:
        RestartPolicy === undefined
          ? { Condition: "any", Delay: 5 * SECOND, MaxAttempts: 0 }
          : { Delay: 5 * SECOND, ...RestartPolicy },
      Placement,
      ...task,
    },
    UpdateConfig: { ...updateWithDefaults(spec.UpdateConfig) },
    RollbackConfig: { ...updateWithDefaults(spec.RollbackConfig) },
  };
}

function updateWithDefaults(config: UpdateConfig | undefined): UpdateConfig {
  return config === undefined ? UPDATE : { Monitor: 5 * SECOND, ...config };
}
