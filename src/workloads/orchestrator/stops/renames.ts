// A rename arrives as one request that removes a service, and gives its route, its ports or its
// volumes to another.
import {
  getRouteLabels,
  getServiceView,
  listWrittenData,
  type ServiceRow,
  type ServiceSpec,
  toRouteSpec,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { hasAgent, isWorking } from "../plan/index.ts";

/** Returns those of `applied` that take over a removed service's routes, ports or volumes. */
export function listSuccessors(
  removed: ServiceSpec,
  applied: readonly ServiceSpec[],
): readonly ServiceSpec[] {
  return applied
    .filter(isMeantToServe)
    .filter((spec) => shares(listRoutes, removed, spec) || shares(listClaims, removed, spec));
}

/**
 * Names the successors for which a removed service must keep serving. Returns none if it does not
 * work, if they are ready, or if one of them cannot start beside it.
 */
export function listAwaitedSuccessors(
  view: WorkloadStateView,
  removed: ServiceRow,
  applied: readonly ServiceSpec[],
): readonly string[] {
  if (applied.some((spec) => shares(listClaims, removed.spec, spec))) return [];
  const names = listSuccessors(removed.spec, applied).map(({ Name }) => Name);
  const doExist = names.every((name) => view.idOf("services", name) !== undefined);
  if (doExist && haveTakenOver(view, names)) return [];
  // A task without an address of its own occupies ports of its host.
  const working = view.tasksOfService(removed.id).filter(isWorking);
  const hasAddress = working.some(({ networks }) =>
    networks.some((one) => one.addresses.length > 0),
  );
  return hasAddress ? names : [];
}

/** Reports whether each of the named services has a working task, or is not meant to have one. */
export function haveTakenOver(view: WorkloadStateView, names: readonly string[]): boolean {
  return names
    .flatMap((name) => view.services.get(view.idOf("services", name) ?? "") ?? [])
    .filter(({ spec }) => isMeantToServe(spec))
    .every(({ id }) =>
      view.tasksOfService(id).some((task) => isWorking(task) && hasAgent(view, task)),
    );
}

function isMeantToServe(spec: ServiceSpec): boolean {
  const { isJob, isSuspended, mode } = getServiceView(spec);
  return !isJob && !isSuspended && (mode.kind !== "replicated" || mode.replicas > 0);
}

function shares(list: (spec: ServiceSpec) => string[], a: ServiceSpec, b: ServiceSpec): boolean {
  const keys = new Set(list(a));
  return keys.size > 0 && list(b).some((key) => keys.has(key));
}

function listRoutes(spec: ServiceSpec): string[] {
  const rules = toRouteSpec(spec.Name, getRouteLabels(spec))?.Rules ?? [];
  return rules.map(({ Host, Path }) => `${Host} ${Path}`);
}

/** Lists the published ports and writable mounts, which a service must release to its successor. */
function listClaims(spec: ServiceSpec): string[] {
  const ports = (spec.EndpointSpec?.Ports ?? []).filter(({ PublishedPort }) => PublishedPort);
  return [...ports.map(({ PublishedPort }) => `port ${PublishedPort}`), ...listWrittenData(spec)];
}
