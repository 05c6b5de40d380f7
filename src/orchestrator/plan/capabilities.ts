import {
  type Capability,
  getDriverCapability,
  isEncryptedNetwork,
  type NetworkRow,
  type NodeRow,
  type TaskRow,
} from "../../model/index.ts";

/** A capability that a task needs. `value` is matched against `MissingCapability.except`. */
export interface CapabilityRequirement {
  readonly capability: Capability;
  readonly value?: string;
}

/** The cluster state that the requirements of a task depend on. */
export interface ClusterLayout {
  readonly networks: { get(id: string): NetworkRow | undefined };
  readonly nodeLoads: { readonly size: number };
}

/** Lists the capabilities that a node needs to run a task, starting with the driver. */
export function listRequirements(
  task: Pick<TaskRow, "spec" | "networks">,
  cluster: ClusterLayout,
): readonly CapabilityRequirement[] {
  const capability = getDriverCapability(task);
  return [
    { capability },
    ...(capability === "processes"
      ? processRequirements(task)
      : networkRequirements(task, cluster)),
  ];
}

/** Returns the first required capability that a node lacks, with the node's reason. */
export function findMissingCapability(
  { description }: NodeRow,
  requirements: readonly CapabilityRequirement[],
): { readonly capability: Capability; readonly reason: string } | undefined {
  const all = description?.MissingCapabilities;
  if (all === undefined) return undefined;
  for (const { capability, value } of requirements) {
    const missing = all[capability];
    if (missing === undefined || (value !== undefined && missing.except?.includes(value) === true))
      continue;
    return { capability, reason: missing.reason };
  }
  return undefined;
}

function processRequirements({ spec }: Pick<TaskRow, "spec">): readonly CapabilityRequirement[] {
  const { NanoCPUs = 0, MemoryBytes = 0, Pids = 0 } = spec.Resources?.Limits ?? {};
  const limits = Object.entries({ cpu: NanoCPUs, memory: MemoryBytes, pids: Pids }).filter(
    ([, amount]) => amount > 0,
  );
  const requirements = limits.map(
    ([value]): CapabilityRequirement => ({ capability: "process-limits", value }),
  );
  const user = spec.ContainerSpec?.User ?? "";
  return user === ""
    ? requirements
    : [...requirements, { capability: "process-user", value: user }];
}

function networkRequirements(
  task: Pick<TaskRow, "networks">,
  { networks, nodeLoads }: ClusterLayout,
): readonly CapabilityRequirement[] {
  const attached = task.networks.flatMap(({ networkId }) => networks.get(networkId) ?? []);
  const overlays = attached.filter(({ spec }) => spec.Driver === "overlay" && !spec.Ingress);
  const requirements: CapabilityRequirement[] = [];
  // In a single-node cluster, a local bridge connects every container of the network.
  if (overlays.length > 0 && nodeLoads.size > 1) requirements.push({ capability: "overlay" });
  if (overlays.some(isEncryptedNetwork)) requirements.push({ capability: "encrypted-overlay" });
  return requirements;
}
