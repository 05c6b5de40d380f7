import {
  type GenericResource,
  getServiceView,
  getTaskView,
  listPersistentVolumes,
  type PlacementRules,
  type PortConfig,
  type TaskRow,
  type VolumeRow,
} from "../../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { listHostPortConflicts } from "../network/published-ports.ts";
import type { AffinityTerm } from "./affinity.ts";
import {
  type CapabilityClusterState,
  type CapabilityRequirement,
  listRequiredCapabilities,
} from "./capabilities.ts";
import { compileConstraints, type NodePredicate } from "./constraint.ts";
import type { NodeLoadTracker } from "./node-loads.ts";

/** The requirements that a node must meet to run a task. */
export interface TaskRequirements {
  readonly serviceId: string;
  /**
   * Whether the task can run on only one node, as a global task or because of its data. Such a task
   * starts despite disk pressure, since it may be the only one that can free the space.
   */
  readonly isPinned: boolean;
  readonly capabilities: readonly CapabilityRequirement[];
  readonly meetsConstraints: NodePredicate;
  readonly placement: PlacementRules;
  /** The task's affinity terms. They are valid only until the scheduler places another task. */
  readonly affinities: readonly AffinityTerm[];
  readonly nanoCpus: number;
  readonly memoryBytes: number;
  readonly generic: ReadonlyMap<string, number>;
  /** The host-mode ports that must be free on the node, as lookup keys such as `8080/tcp`. */
  readonly ports: readonly string[];
  /** The name of an exclusive volume that another task uses, if the task needs one. */
  readonly busyVolume: string | undefined;
  /** The paths of the devices that the node must have. */
  readonly devices: readonly string[];
  /** Plugins as `Type/Name`. */
  readonly plugins: readonly string[];
}

/** The cluster state against which requirements are evaluated. */
export type SchedulingClusterState = CapabilityClusterState & {
  readonly nodeLoads: NodeLoadTracker;
  readonly volumes: { find(name: string): VolumeRow | undefined };
};

/** Returns the state for evaluating requirements against the store, outside of a plan. */
export function toSchedulingState(
  view: WorkloadStateView,
  nodeLoads: NodeLoadTracker,
): SchedulingClusterState {
  const find = (name: string): VolumeRow | undefined =>
    view.volumes.get(view.idOf("volumes", name) ?? "");
  return { view, networks: view.networks, nodeLoads, volumes: { find } };
}

/** Volume drivers that every engine has built in. */
const BUILT_IN = new Set(["", "local"]);

export function getTaskRequirements(
  task: TaskRow,
  cluster: SchedulingClusterState,
): TaskRequirements {
  const { serviceId, spec, ports } = task;
  const { placement, reservations: reserved, main, logDriver: log } = getTaskView(spec);
  const volumes = (main.Mounts ?? []).map(
    ({ VolumeOptions }) => VolumeOptions?.DriverConfig?.Name ?? "",
  );
  return {
    serviceId,
    isPinned: task.slot === 0,
    capabilities: listRequiredCapabilities(includeRequestedNetworks(task, cluster), cluster),
    meetsConstraints: compileConstraints(placement.Constraints),
    placement,
    affinities: cluster.nodeLoads.affinities.listTerms(getTaskView(spec)),
    nanoCpus: reserved?.NanoCPUs ?? 0,
    memoryBytes: reserved?.MemoryBytes ?? 0,
    generic: getReservedAmounts(reserved?.GenericResources ?? []),
    ports: ports.filter(isHostPort).flatMap(listHostPortConflicts),
    busyVolume: findBusyVolume(task, cluster),
    devices: listDevicePaths(spec),
    plugins: [
      ...volumes.filter((name) => !BUILT_IN.has(name)).map((name) => `Volume/${name}`),
      ...(log === "" || log === "none" ? [] : [`Log/${log}`]),
    ],
  };
}

/** Adds the networks that a task will join, because its row lists none until it is assigned. */
export function includeRequestedNetworks(
  task: TaskRow,
  { view }: Pick<SchedulingClusterState, "view">,
): TaskRow {
  if (task.networks.length > 0) return task;
  const service = view?.services.get(task.serviceId);
  const requested =
    getTaskView(task.spec).networks ?? (service ? getServiceView(service.spec).networks : []);
  const networks = requested.map(({ Target = "" }) => ({
    networkId: Target,
    aliases: [],
    addresses: [],
  }));
  return { ...task, networks };
}

export function listDevicePaths(spec: TaskRow["spec"]): readonly string[] {
  return getTaskView(spec).containers.flatMap(({ spec: { Devices = [] } }) =>
    Devices.map(({ Source }) => Source),
  );
}

function findBusyVolume(
  task: TaskRow,
  { volumes, nodeLoads }: SchedulingClusterState,
): string | undefined {
  return listPersistentVolumes(task).find(({ volumeName }) => {
    const row = volumes.find(volumeName);
    return row?.spec.Exclusive === true && nodeLoads.isVolumeInUse(row.id, task.id);
  })?.volumeName;
}

function isHostPort({ PublishMode, PublishedPort = 0 }: PortConfig): boolean {
  return PublishMode === "host" && PublishedPort !== 0;
}

/**
 * Returns the reserved amounts by kind. Reservations are always counts, even if nodes advertise
 * named resources.
 */
function getReservedAmounts(resources: readonly GenericResource[]): ReadonlyMap<string, number> {
  return new Map(
    resources.flatMap(({ DiscreteResourceSpec: amount }) =>
      amount === undefined ? [] : [[amount.Kind, amount.Value] as const],
    ),
  );
}
