import { type Explanation, explain, joinExplanations } from "../../../../model/index.ts";
import {
  matchesNodeSelectors,
  type NodeRow,
  normalizeArchitecture,
  type PlacementRules,
  type Platform,
} from "../../../../model/workload/index.ts";
import { satisfiesAffinity } from "./affinity.ts";
import { findMissingCapability } from "./capabilities.ts";
import { getFreeGenericResources } from "./generic-resources.ts";
import type { SchedulerNodeInfo } from "./node-loads.ts";
import type { TaskRequirements } from "./task-requirements.ts";

export type SchedulerFilterName =
  | "ready"
  | "capabilities"
  | "disk"
  | "resources"
  | "plugins"
  | "devices"
  | "constraints"
  | "node-selector"
  | "affinity"
  | "platform"
  | "host-ports"
  | "exclusive-volume"
  | "max-replicas";

interface Filter {
  readonly name: SchedulerFilterName;
  passes(host: SchedulerNodeInfo, needs: TaskRequirements): boolean;
}

/**
 * A node must pass all filters. An excluded node is attributed to the first filter that it fails.
 */
const FILTERS: readonly Filter[] = [
  {
    name: "ready",
    passes: ({ available, node }, { placement }) => available || isNodeSchedulable(node, placement),
  },
  {
    name: "capabilities",
    passes: ({ node }, { capabilities }) => findMissingCapability(node, capabilities) === undefined,
  },
  {
    name: "disk",
    passes: ({ node }, { isPinned }) => isPinned || node.description?.DiskPressure === undefined,
  },
  { name: "resources", passes: hasResources },
  { name: "plugins", passes: hasPlugins },
  {
    name: "devices",
    passes: ({ node }, { devices }) => !devices.some((path) => lacksDevice(node, path)),
  },
  { name: "constraints", passes: ({ node }, { meetsConstraints }) => meetsConstraints(node) },
  {
    name: "node-selector",
    passes: ({ node }, { placement }) => matchesNodeSelectors(placement, node),
  },
  {
    name: "affinity",
    passes: ({ node }, { affinities }) => affinities.every((term) => satisfiesAffinity(node, term)),
  },
  { name: "platform", passes: hasPlatform },
  {
    name: "host-ports",
    passes: ({ ports }, needs) => needs.ports.every((port) => !ports.has(port)),
  },
  { name: "exclusive-volume", passes: (_host, { busyVolume }) => busyVolume === undefined },
  {
    name: "max-replicas",
    passes: (host, { serviceId, placement }) =>
      placement.MaxReplicas === 0 || host.countTasks(serviceId) < placement.MaxReplicas,
  },
];

const NODE_PROPERTY_FILTERS: ReadonlySet<string> = new Set<SchedulerFilterName>([
  "ready",
  "capabilities",
  "disk",
  "plugins",
  "devices",
  "constraints",
  "node-selector",
  "platform",
]);

const FILTER_NAMES = FILTERS.map(({ name }) => name);
const FILTERS_BEFORE_AFFINITY: ReadonlySet<string> = new Set(
  FILTER_NAMES.slice(0, FILTER_NAMES.indexOf("affinity")),
);

/** Reports whether a filter's result is independent of the tasks that run in the cluster. */
export function isNodePropertyFilter(name: string): boolean {
  return NODE_PROPERTY_FILTERS.has(name);
}

export function precedesAffinityFilter(name: string): boolean {
  return FILTERS_BEFORE_AFFINITY.has(name);
}

/** Reports whether the state and availability of a node allow a new task. */
export function isNodeSchedulable({ status, spec }: NodeRow, placement: PlacementRules): boolean {
  const isAllowed = spec.Availability === "pause" && placement.AllowPaused;
  return status.state === "ready" && (spec.Availability === "active" || isAllowed);
}

/** Returns the first filter that excludes the node, or `undefined` if the task fits. */
export function findFailingFilter(
  host: SchedulerNodeInfo,
  needs: TaskRequirements,
): SchedulerFilterName | undefined {
  for (const filter of FILTERS) if (!filter.passes(host, needs)) return filter.name;
  return undefined;
}

/** Returns all filters that exclude the node. */
export function listFailingFilters(
  host: SchedulerNodeInfo,
  needs: TaskRequirements,
): readonly SchedulerFilterName[] {
  const names = FILTERS.filter((filter) => !filter.passes(host, needs)).map(({ name }) => name);
  // The plugins of a node are unknown while its engine is unusable.
  return names.includes("capabilities") ? names.filter((name) => name !== "plugins") : names;
}

/**
 * Builds Swarm's error for an unschedulable task, such as `no suitable node (insufficient
 * resources on 2 nodes)`.
 */
export function explainUnschedulable(
  excluded: Readonly<Partial<Record<SchedulerFilterName, number>>>,
  cause?: Explanation,
): Explanation {
  const reasons = FILTER_NAMES.map((name) => ({ name, n: excluded[name] ?? 0 }))
    .filter(({ n }) => n > 0)
    .sort((a, b) => b.n - a.n)
    .map(({ name, n }) => explain(`filter-${name}`, { n }));
  if (reasons.length === 0)
    return cause ? explain("no-node-for-data", { cause }) : explain("no-node");
  const reason = joinExplanations(reasons);
  return cause
    ? explain("no-node-cause", { reason, cause })
    : explain("no-node-filters", { reason });
}

/**
 * Returns a message that explains why one of the nodes lacks a required capability, or `undefined`
 * if no available node lacks one. Prefers a node that meets the placement constraints, because
 * fixing that node lets the task start.
 */
export function explainMissingCapability(
  hosts: Iterable<SchedulerNodeInfo>,
  needs: TaskRequirements,
): Explanation | undefined {
  let fallback: Explanation | undefined;
  for (const { node, available } of hosts) {
    const unmet = available ? findMissingCapability(node, needs.capabilities) : undefined;
    if (unmet === undefined) continue;
    const reason = explain("capability-missing-on", {
      what: explain(`capability-${unmet.capability}`),
      node: node.description?.Hostname || node.id,
      text: unmet.reason,
    });
    if (needs.meetsConstraints(node)) return reason;
    fallback ??= reason;
  }
  return fallback;
}

/** Reports whether a node has looked for a device and not found it. */
export function lacksDevice({ inventory }: NodeRow, path: string): boolean {
  return inventory?.paths?.[path] === "absent";
}

function hasResources(
  host: SchedulerNodeInfo,
  { nanoCpus, memoryBytes, generic }: TaskRequirements,
): boolean {
  if (nanoCpus > 0 && host.nanoCpus + nanoCpus > host.ownNanoCpus) return false;
  if (memoryBytes > 0 && host.memoryBytes + memoryBytes > host.ownMemoryBytes) return false;
  for (const [kind, amount] of generic)
    if (getFreeGenericResources(host, kind).amount < amount) return false;
  return true;
}

function hasPlugins({ node }: SchedulerNodeInfo, { plugins }: TaskRequirements): boolean {
  if (plugins.length === 0) return true;
  const own = node.description?.Engine.Plugins ?? [];
  // An engine that lists no log drivers is too old to report them, so assume that it has any
  // driver.
  const known = (type: string): boolean => type !== "Log" || own.some(({ Type }) => Type === "Log");
  return plugins.every((wanted) => {
    const [type = "", name = ""] = [
      wanted.slice(0, wanted.indexOf("/")),
      wanted.slice(wanted.indexOf("/") + 1),
    ];
    return (
      !known(type) ||
      own.some(({ Type, Name }) => Type === type && (Name === name || Name === `${name}:latest`))
    );
  });
}

function hasPlatform({ node }: SchedulerNodeInfo, { placement }: TaskRequirements): boolean {
  if (placement.Platforms.length === 0) return true;
  const own = node.description?.Platform;
  const same = (wanted: string | undefined, actual: string | undefined): boolean =>
    wanted === undefined || wanted === "" || wanted === actual;
  return placement.Platforms.some(
    ({ OS, Architecture }: Platform) =>
      same(OS, own?.OS) &&
      same(
        normalizeArchitecture(Architecture ?? ""),
        normalizeArchitecture(own?.Architecture ?? ""),
      ),
  );
}
