// Decides which services `compose up` replaces, starts or leaves alone. Performs no I/O.
import {
  type AppliedObject,
  type ApplyRequest,
  getServiceView,
  type NamespaceContents,
  type ServiceRow,
  type ServiceSpec,
} from "../../../model/workload/index.ts";
import { getServiceProgress, isTaskAbandoned, listNewestTasks } from "./status.ts";
import { getServiceName, STACK_IMAGE_LABEL } from "./translate/context.ts";
import type { TranslatedProject, TranslatedService } from "./translate/project.ts";

export interface LifecycleOptions {
  readonly current: NamespaceContents;
  /** The keys of the services that the user named. If there are none, options apply to all. */
  readonly named?: readonly string[];
  /**
   * `always` replaces the tasks of the named services even if they have not changed. `never` does
   * not update any existing service, apart from its number of replicas.
   */
  readonly recreate?: "always" | "changed" | "never";
  /** Replaces the tasks of the services that run only because a named one depends on them. */
  readonly recreatesDependencies?: boolean;
  /** Leaves new and changed services stopped, and starts none. */
  readonly skipsStart?: boolean;
  /** Leaves replicas that have exited to the caller, which can start them with their files. */
  readonly skipsExited?: boolean;
  /** The keys of the completed jobs whose inputs have changed since they ran. */
  readonly staleJobs?: readonly string[];
}

/** Matches the paths of the spec changes for which docker compose would recreate a container. */
const RECREATING_CHANGE =
  /^TaskTemplate\.(?!ForceUpdate|Placement|ContainerSpec\.PullOptions|.*\.VolumeOptions\.Labels)/;
/** Matches the paths of the spec changes that start an update by themselves. */
const SUPERSEDING_CHANGE =
  /^TaskTemplate\.(?!ForceUpdate|ContainerSpec\.PullOptions|.*\.VolumeOptions\.Labels)/;

/** Reports whether the command's options apply to a service, which is not just a dependency. */
export function isTargeted(key: string, { named = [] }: Pick<LifecycleOptions, "named">): boolean {
  return named.length === 0 || named.includes(key);
}

function isRecreationForced(key: string, options: LifecycleOptions): boolean {
  return isTargeted(key, options)
    ? options.recreate === "always"
    : options.recreatesDependencies === true;
}

/** Returns a service's `ForceUpdate` counter, which is incremented to replace all its tasks. */
export function getForceUpdate(
  key: string,
  row: ServiceRow | undefined,
  options: LifecycleOptions,
): number {
  if (row === undefined) return 0;
  const isForced = isRecreationForced(key, options) || mustRunAgain(key, row, options);
  return row.spec.TaskTemplate.ForceUpdate + (isForced ? 1 : 0);
}

/**
 * Reports whether a service has ended as a whole, or its update has failed. A job that succeeded
 * runs again only if the user names it, or if it is stale. So does a scheduled job that failed,
 * unless another service waits for it.
 */
function mustRunAgain(key: string, row: ServiceRow, options: LifecycleOptions): boolean {
  const { current, named = [], skipsStart = false, skipsExited = false } = options;
  if (skipsStart) return false;
  const { state, hasFailedUpdate = false } = getServiceProgress(row, current.tasks);
  if (row.job !== undefined) {
    const isScheduled = getServiceView(row.spec).options.schedule !== undefined;
    const isDue = named.includes(key) || options.staleJobs?.includes(key) === true;
    const waitsForSchedule = isScheduled && !isDue && !isAwaited(row, current.services);
    if (state === "failed") return !waitsForSchedule;
    return state === "completed" && isDue && !isScheduled;
  }
  const hasExited = state === "failed" || (state === "completed" && hasExitedReplica(row, current));
  return hasFailedUpdate || isStoppedInFailedUpdate(row, current) || (hasExited && !skipsExited);
}

/** Reports whether one of `services` cannot start until this one is ready or has completed. */
export function isAwaited({ spec }: ServiceRow, services: readonly ServiceRow[]): boolean {
  return services.some((other) =>
    other.spec.DependsOn?.some(
      ({ Service, Condition, Optional }) =>
        Service === spec.Name && Condition !== "started" && !Optional,
    ),
  );
}

/** Reports whether starting a stopped service would bring back replicas of an earlier revision. */
function isStoppedInFailedUpdate(row: ServiceRow, { tasks }: NamespaceContents): boolean {
  const { spec, specIndex, updateStatus: update } = row;
  if (!spec.Suspended || !update?.state.endsWith("paused") || update.awaitsPromotion) return false;
  const stopped = tasks.filter((task) => task.serviceId === row.id && task.isResumable);
  return listNewestTasks(stopped).some((task) => task.specIndex !== specIndex);
}

/** Reports whether a replica of a service has exited, and will not restart by itself. */
export function hasExitedReplica({ id, job }: ServiceRow, { tasks }: NamespaceContents): boolean {
  const own = tasks.filter(({ serviceId }) => serviceId === id);
  return job === undefined && listNewestTasks(own).some(isTaskAbandoned);
}

/** Returns the spec with which `--no-recreate` starts and scales an existing service. */
export function keepDeployedSpec(
  { key, spec }: TranslatedService,
  row: ServiceRow,
  options: LifecycleOptions,
): ServiceSpec {
  const { Suspended: _suspended, ...stored } = row.spec;
  const isScalable = stored.Mode.Replicated !== undefined && spec.Mode.Replicated !== undefined;
  return {
    ...stored,
    Mode: isScalable ? spec.Mode : stored.Mode,
    TaskTemplate: { ...stored.TaskTemplate, ForceUpdate: getForceUpdate(key, row, options) },
  };
}

/**
 * Removes the dependencies that would block a service for ever: those that the deployment does not
 * start, as with `--no-deps`, and that are not running already.
 */
export function dropUnstartedDependencies(
  { DependsOn = [], ...spec }: ServiceSpec,
  { services }: TranslatedProject,
  current: NamespaceContents,
): ServiceSpec {
  const kept = DependsOn.filter(({ Service: name }) => {
    if (services.some((other) => other.spec.Name === name)) return true;
    const row = current.services.find((other) => other.spec.Name === name);
    const state = row && getServiceProgress(row, current.tasks).state;
    return state === "ready" || (state === "completed" && row?.job !== undefined);
  });
  return kept.length === 0 ? spec : { ...spec, DependsOn: kept };
}

/** Returns the pinned image with which a service is deployed or still runs, by the file's tag. */
export function findDeployedImage(
  { Name, Labels }: ServiceSpec,
  { services, tasks }: NamespaceContents,
): string | undefined {
  const row = services.find(({ spec }) => spec.Name === Name);
  const tag = Labels[STACK_IMAGE_LABEL];
  if (row?.spec.Labels[STACK_IMAGE_LABEL] === tag)
    return row?.spec.TaskTemplate.ContainerSpec?.Image;
  const hasTag = (image = ""): boolean =>
    image.startsWith(`${tag}@`) || image.startsWith(`${tag}:latest@`);
  return tasks
    .filter(({ serviceId, desiredState }) => serviceId === row?.id && desiredState === "running")
    .map(({ spec }) => spec.ContainerSpec?.Image)
    .find(hasTag);
}

/** Names the services whose `ForceUpdate` counter is raised only to retry a failed update. */
function listRetriedServices({ services }: TranslatedProject, options: LifecycleOptions): string[] {
  const { current } = options;
  return services
    .filter(({ key }) => !isRecreationForced(key, options))
    .flatMap(({ spec }) => current.services.filter((row) => row.spec.Name === spec.Name))
    .filter((row) => getServiceProgress(row, current.tasks).hasFailedUpdate)
    .map(({ spec }) => spec.Name);
}

/**
 * Completes a request with the effects of replacing tasks: `depends_on.restart` and `--no-start`.
 * It also drops the retry of a failed update that an edit supersedes. Only the leader knows which
 * services change, so this calls `dryRun` if any of these applies.
 */
export async function followReplacements(
  workload: TranslatedProject,
  request: ApplyRequest,
  options: LifecycleOptions & { dryRun(request: ApplyRequest): Promise<readonly AppliedObject[]> },
): Promise<ApplyRequest> {
  const { project, services } = workload;
  const triggers = new Map(
    services.map(({ service, spec }) => [
      spec.Name,
      Object.entries(service.depends_on ?? {})
        .filter(([, { restart }]) => restart === true)
        .map(([key]) => getServiceName(project, key)),
    ]),
  );
  const retried = listRetriedServices(workload, options);
  const hasTriggers = [...triggers.values()].some((names) => names.length > 0);
  if (!options.skipsStart && !hasTriggers && retried.length === 0) return request;
  const rows = new Map(options.current.services.map((row) => [row.spec.Name, row]));
  const objects = await options.dryRun(request);
  const edited = objects
    .filter(({ changes = [] }) => changes.some(({ path }) => SUPERSEDING_CHANGE.test(path)))
    .map(({ name }) => name);
  const changed = objects.filter(
    ({ action, changes = [] }) =>
      action === "replace" || changes.some(({ path }) => RECREATING_CHANGE.test(path)),
  );
  const forced = services.filter(({ key }) => isRecreationForced(key, options));
  const replaced = new Set(
    [...changed.map(({ name }) => name), ...forced.map(({ spec }) => spec.Name)].filter((name) =>
      rows.has(name),
    ),
  );
  const follow = (spec: ServiceSpec): ServiceSpec => {
    const stored = rows.get(spec.Name)?.spec;
    const isRestarted = triggers.get(spec.Name)?.some((name) => replaced.has(name)) === true;
    if (options.skipsStart) {
      const keepsRunning = stored !== undefined && !stored.Suspended && !replaced.has(spec.Name);
      return keepsRunning && !isRestarted ? spec : { ...spec, Suspended: true };
    }
    const isSuperseded = retried.includes(spec.Name) && edited.includes(spec.Name);
    if (stored === undefined || !(isRestarted || isSuperseded)) return spec;
    const ForceUpdate = stored.TaskTemplate.ForceUpdate + (isRestarted ? 1 : 0);
    return { ...spec, TaskTemplate: { ...spec.TaskTemplate, ForceUpdate } };
  };
  return { ...request, services: (request.services ?? []).map(follow) };
}
