// Warns of a deployment after which a service no longer finds its data where it was.
import {
  type AppliedObject,
  formatVolumeReference,
  getAnonymousVolumeName,
  getServiceView,
  getVolumeLocalName,
  hasComposeStorage,
  isOneOff,
  listPersistentVolumes,
  listSlotStorage,
  normalizeMountPath,
  type ServiceRow,
  type ServiceSpec,
  type VolumeRow,
} from "../../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { iterateServiceVolumes } from "./references.ts";

const MAX_NAMED_VOLUMES = 5;
const COPY_ADVICE = "copy it with kvorum volume export and kvorum volume import";

/** Warns of each path at which an update replaces or removes a mount that has data. */
export function warnAboutChangedMounts(
  view: WorkloadStateView,
  spec: ServiceSpec,
  stored: ServiceRow,
): readonly string[] {
  const sources = mapSourcesByTarget({ ...stored, spec });
  const changed = [...mapSourcesByTarget(stored)].filter(
    ([target, source]) => sources.get(target) !== source,
  );
  if (changed.length === 0) return [];
  const used = [...new Set(iterateServiceVolumes(view, stored))].filter(hasData);
  return changed.flatMap(([target, source]) => {
    const names = new Set([source, ...listReplicaVolumes(view, stored, target)]);
    const rows = used.filter((row) => names.has(getVolumeLocalName(row)));
    if (rows.length === 0) return [];
    const [newTarget] = [...sources].find(([, other]) => other !== "" && other === source) ?? [];
    const effect = `the service no longer finds its data at ${target}. The data stays in ${formatVolumes(rows)}`;
    return newTarget === undefined
      ? `${effect}; if the service needs it, undo the change, or ${COPY_ADVICE}`
      : `${effect}, which is now mounted at ${newTarget}`;
  });
}

/**
 * Adds a warning to each new Compose service that starts on a new volume while data from before
 * `down` stays unused. Yields after each service and volume.
 */
export function* warnAboutUnusedData(
  view: WorkloadStateView,
  objects: readonly AppliedObject[],
): Generator<void, readonly AppliedObject[]> {
  const isNew = (source: string): boolean =>
    /^[^/]/.test(source) && !view.volumesOfLocalName(source).some(hasData);
  const mounted = new Set<string>();
  const startsEmpty = new Set<string>();
  let project: string | undefined;
  for (const { id, action } of objects) {
    const service = view.services.get(id);
    if (service === undefined || !hasComposeStorage(service) || isOneOff(service.spec)) continue;
    project = service.spec.Owner?.Name;
    const task = { slot: 1, spec: service.spec.TaskTemplate };
    const declared = listPersistentVolumes(task).map(({ volumeName }) => volumeName);
    const names = [...declared, ...listSlotStorage(service, task).map((one) => one.localName)];
    for (const name of names) mounted.add(name);
    if (action === "create" && names.some(isNew)) startsEmpty.add(id);
    yield;
  }
  if (startsEmpty.size === 0) return objects;
  const unused: VolumeRow[] = [];
  // A deployment must not scan all volumes, so it misses one whose name lacks the project's prefix.
  const anonymous = [...startsEmpty].flatMap((id) =>
    view.volumesOfService(view.services.get(id)?.spec.Name ?? ""),
  );
  for (const row of new Set([...view.volumesWithPrefix(`${project}_`), ...anonymous])) {
    const isOwn = row.spec.Owner?.FrontEnd === "compose" && row.spec.Owner.Name === project;
    const isReleased = row.data === "removable" && row.removing !== true;
    if (isOwn && isReleased && !mounted.has(getVolumeLocalName(row))) unused.push(row);
    yield;
  }
  return objects.map((object) => {
    const service = startsEmpty.has(object.id) ? view.services.get(object.id) : undefined;
    const rows = service ? unused.filter((row) => mayBeReplacedBy(service, row)) : [];
    if (rows.length === 0) return object;
    const warning = `the service starts on a new volume. Earlier data stays in ${formatVolumes(rows)}; if the service needs it, mount it again, or ${COPY_ADVICE}`;
    return { ...object, warnings: [...object.warnings, warning] };
  });
}

/**
 * Reports whether a row is a project's named volume, or an anonymous volume that a mount now hides.
 */
function mayBeReplacedBy(service: ServiceRow, row: VolumeRow): boolean {
  if (row.service === undefined) return true;
  const replica = { serviceName: service.spec.Name, slot: 1, spec: service.spec.TaskTemplate };
  return [...mapSourcesByTarget(service).keys()].some((target) => {
    const name = getAnonymousVolumeName(replica, target);
    return (service.adoptedVolumes?.[name] ?? name) === getVolumeLocalName(row);
  });
}

/** Returns the sources of a service's mounts by path. That of an anonymous volume is empty. */
function mapSourcesByTarget({ spec, imageVolumes = [] }: ServiceRow): ReadonlyMap<string, string> {
  const sources = new Map(imageVolumes.map((target) => [normalizeMountPath(target), ""]));
  for (const { Type, Source = "", Target = "" } of getServiceView(spec).task.main.Mounts ?? []) {
    const source = Type === "bind" ? normalizeMountPath(Source) : Source;
    sources.set(normalizeMountPath(Target), source);
  }
  return sources;
}

/** Returns the local names of the volumes that a service's replicas have at a path. */
function listReplicaVolumes(
  view: WorkloadStateView,
  service: ServiceRow,
  target: string,
): readonly string[] {
  const spec = service.spec.TaskTemplate;
  return [{ slot: 1, nodeId: "" }, ...view.tasksOfService(service.id)]
    .flatMap((task) => listSlotStorage(service, { ...task, spec }, view.nodes.get(task.nodeId)))
    .filter(
      ({ mount, imagePath = "" }) => normalizeMountPath(mount?.Target ?? imagePath) === target,
    )
    .map(({ localName }) => localName);
}

function hasData({ data, removing }: VolumeRow): boolean {
  return data !== undefined && removing !== true;
}

function formatVolumes(rows: readonly VolumeRow[]): string {
  const names = rows.slice(0, MAX_NAMED_VOLUMES).map(formatVolumeReference).join(", ");
  const omitted = rows.length - MAX_NAMED_VOLUMES;
  return omitted > 0 ? `${names} and ${omitted} more` : names;
}
