import {
  type ContainerSpec,
  encryptsAllOverlays,
  getDriverCapability,
  getRequiredFeatureLevel,
  getTaskView,
  isEncryptedNetwork,
  isMultiHostNetwork,
  type NetworkRow,
  type NodeCapability,
  type NodeRow,
  type TaskRow,
} from "../../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";

/** A capability that a task needs. `value` is matched against `MissingCapability.except`. */
export interface CapabilityRequirement {
  readonly capability: NodeCapability;
  readonly value?: string;
  /** The lowest `FeatureLevel` that provides the capability. */
  readonly level?: number;
}

const OLDER_AGENT = "the agent is too old to apply all options of the task; upgrade it";

/** What a node needs to enforce network policies. A local bridge is not enough. */
export const POLICY_REQUIREMENTS: readonly CapabilityRequirement[] = [
  { capability: "overlay" },
  { capability: "network-policy" },
];

/** The cluster state that the requirements of a task depend on. */
export interface CapabilityClusterState {
  readonly networks: { get(id: string): NetworkRow | undefined };
  readonly nodeLoads: { readonly size: number };
  /** The source of the cluster's isolation settings and of the services' networks. */
  readonly view: Pick<WorkloadStateView, "cluster" | "services" | "isSelectedByPolicy"> | undefined;
}

/** Lists the capabilities that a node needs to run a task, starting with the driver. */
export function listRequiredCapabilities(
  task: Pick<TaskRow, "spec" | "labels" | "networks" | "ports">,
  cluster: CapabilityClusterState,
): readonly CapabilityRequirement[] {
  const capability = getDriverCapability(task);
  const level = getRequiredFeatureLevel(task);
  return [
    { capability },
    ...(level > 0 ? [{ capability: "task-options", level } as const] : []),
    ...(capability === "processes"
      ? getTaskView(task.spec).containers.flatMap(({ spec }) => processRequirements(task, spec))
      : networkRequirements(task, cluster)),
  ];
}

/**
 * Returns the first required capability that a node lacks, and the reason why the capability is
 * unavailable on that node.
 */
export function findMissingCapability(
  { description }: NodeRow,
  requirements: readonly CapabilityRequirement[],
): { readonly capability: NodeCapability; readonly reason: string } | undefined {
  const all = description?.MissingCapabilities;
  for (const { capability, value, level = 0 } of requirements) {
    if (level > (description?.FeatureLevel ?? 0)) return { capability, reason: OLDER_AGENT };
    const missing = all?.[capability];
    if (missing === undefined || (value !== undefined && missing.except?.includes(value) === true))
      continue;
    return { capability, reason: missing.reason };
  }
  return undefined;
}

function processRequirements(
  { spec }: Pick<TaskRow, "spec">,
  container: ContainerSpec,
): readonly CapabilityRequirement[] {
  const { NanoCPUs = 0, MemoryBytes = 0, Pids = 0 } = container.Limits ?? getTaskView(spec).limits;
  const limits = Object.entries({ cpu: NanoCPUs, memory: MemoryBytes, pids: Pids }).filter(
    ([, amount]) => amount > 0,
  );
  const requirements = limits.map(
    ([value]): CapabilityRequirement => ({ capability: "process-limits", value }),
  );
  const user = container.User ?? "";
  return user === ""
    ? requirements
    : [...requirements, { capability: "process-user", value: user }];
}

function networkRequirements(
  task: Pick<TaskRow, "spec" | "labels" | "networks">,
  { networks, nodeLoads, view }: CapabilityClusterState,
): readonly CapabilityRequirement[] {
  const attached = task.networks.flatMap(({ networkId }) => networks.get(networkId) ?? []);
  const overlays = attached.filter(isMultiHostNetwork);
  const requirements: CapabilityRequirement[] = [];
  // A single-node cluster needs no overlay support, because a local bridge connects all containers
  // on the network.
  if (overlays.length > 0 && nodeLoads.size > 1) requirements.push({ capability: "overlay" });
  if (overlays.some(isEncryptedNetwork)) requirements.push({ capability: "encrypted-overlay" });
  if (overlays.length > 0 && encryptsAllOverlays(view?.cluster?.spec))
    requirements.push({ capability: "encrypted-overlay" });
  if (view?.isSelectedByPolicy(task) === true) requirements.push(...POLICY_REQUIREMENTS);
  return requirements;
}
