import type { GenericResource, Platform, PortConfig, TaskRow } from "../../model/index.ts";
import { type ClusterLayout, listRequirements, type Requirement } from "./capabilities.ts";
import { constraintTest, type NodeTest } from "./constraint-match.ts";
import { portKey } from "./ports.ts";

/** What a task asks of the node it goes to. */
export interface Needs {
  readonly serviceId: string;
  readonly capabilities: readonly Requirement[];
  readonly meetsConstraints: NodeTest;
  readonly platforms: readonly Platform[];
  readonly nanoCpus: number;
  readonly memoryBytes: number;
  readonly generic: ReadonlyMap<string, number>;
  /** Ports of the node itself. */
  readonly ports: readonly string[];
  /** Plugins as `Type/Name`. */
  readonly plugins: readonly string[];
  /** Tasks of the service that a node may have; 0: any number. */
  readonly maxReplicas: number;
}

/** Volume drivers that every engine has built in. */
const BUILT_IN = new Set(["", "local"]);

export function needsOf(task: TaskRow, cluster: ClusterLayout): Needs {
  const { serviceId, spec, ports } = task;
  const { Placement, Resources, ContainerSpec, LogDriver } = spec;
  const reserved = Resources?.Reservations;
  const volumes = (ContainerSpec?.Mounts ?? []).map(({ VolumeOptions }) => VolumeOptions?.DriverConfig?.Name ?? "");
  const log = LogDriver?.Name ?? "";
  return {
    serviceId,
    capabilities: listRequirements(task, cluster),
    meetsConstraints: constraintTest(Placement?.Constraints),
    platforms: Placement?.Platforms ?? [],
    nanoCpus: reserved?.NanoCPUs ?? 0,
    memoryBytes: reserved?.MemoryBytes ?? 0,
    generic: amounts(reserved?.GenericResources ?? []),
    ports: ports.filter(isHostPort).map(portKey),
    plugins: [...volumes.filter((name) => !BUILT_IN.has(name)).map((name) => `Volume/${name}`), ...(log === "" || log === "none" ? [] : [`Log/${log}`])],
    maxReplicas: Placement?.MaxReplicas ?? 0,
  };
}

function isHostPort({ PublishMode, PublishedPort = 0 }: PortConfig): boolean {
  return PublishMode === "host" && PublishedPort !== 0;
}

/** Reservations name amounts only, whether a node names its resources one by one or not. */
function amounts(resources: readonly GenericResource[]): ReadonlyMap<string, number> {
  return new Map(resources.flatMap(({ DiscreteResourceSpec: amount }) => (amount === undefined ? [] : [[amount.Kind, amount.Value] as const])));
}
