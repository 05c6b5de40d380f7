import {
  CAPABILITY_DISPLAY_NAMES,
  type LabelSelector,
  type TaskRow,
} from "../../../model/workload/index.ts";
import { MAX_NODES_IN_EXPLANATION } from "../limits.ts";
import { satisfiesAffinity } from "../placement/affinity.ts";
import { findMissingCapability } from "../placement/capabilities.ts";
import { parseConstraint } from "../placement/constraint.ts";
import { compileConstraints } from "../placement/constraint-match.ts";
import { lacksDevice, listFailingFilters, type SchedulerFilterName } from "../placement/filters.ts";
import { getFreeGenericResources } from "../placement/generic-resources.ts";
import type { SchedulerNodeInfo } from "../placement/node-loads.ts";
import {
  getTaskRequirements,
  type SchedulingClusterState,
  type TaskRequirements,
} from "../placement/task-requirements.ts";

interface UnmetRequirement {
  readonly needs: TaskRequirements;
  /** Nodes that fail exactly the same filters. */
  readonly hosts: readonly SchedulerNodeInfo[];
  /** The names of some of these nodes. */
  readonly names: string;
}

/**
 * Suggests changes that would make a task schedulable. Considers only the nodes that fail the
 * fewest filters.
 */
export function suggestSchedulingFixes(
  task: TaskRow,
  hosts: Iterable<SchedulerNodeInfo>,
  cluster: SchedulingClusterState,
): readonly string[] {
  const needs = getTaskRequirements(task, cluster);
  const groups = new Map<
    string,
    { readonly filters: readonly SchedulerFilterName[]; readonly hosts: SchedulerNodeInfo[] }
  >();
  for (const host of hosts) {
    const filters = listFailingFilters(host, needs);
    // The task now fits, so the next plan will schedule it.
    if (filters.length === 0) return [];
    const group = groups.get(filters.join()) ?? { filters, hosts: [] };
    groups.set(filters.join(), group);
    group.hosts.push(host);
  }
  const [nearest] = [...groups.values()].sort(
    (a, b) => a.filters.length - b.filters.length || b.hosts.length - a.hosts.length,
  );
  if (nearest === undefined) return ["Add a node: the cluster has none that could run it"];
  // If there are groups of nodes that fail only one filter, list a fix for each group, since any
  // one fix is enough. Otherwise, list the fixes for the group that fails the fewest filters. The
  // user must apply all of those fixes to the same node.
  const alternatives =
    nearest.filters.length === 1
      ? [...groups.values()].filter(({ filters }) => filters.length === 1)
      : [nearest];
  return alternatives.flatMap(({ filters, hosts: own }) =>
    filters.flatMap((filter) =>
      REMEDIES[filter]({ needs, hosts: own, names: formatHostNames(own) }),
    ),
  );
}

const REMEDIES: Readonly<
  Record<SchedulerFilterName, (lack: UnmetRequirement) => readonly string[]>
> = {
  ready: ({ hosts }) => {
    const [idle, unready] = [
      hosts.filter(({ node }) => node.status.state === "ready"),
      hosts.filter(({ node }) => node.status.state !== "ready"),
    ];
    return [
      ...(idle.length === 0
        ? []
        : [
            `Set ${formatHostNames(idle)} to active again: ${idle.length === 1 ? "it takes" : "they take"} no new tasks`,
          ]),
      ...(unready.length === 0
        ? []
        : [
            `Bring ${formatHostNames(unready)} back: ${unready.length === 1 ? "it is" : "they are"} not ready`,
          ]),
    ];
  },
  capabilities: capabilityRemedies,
  disk: ({ hosts }) =>
    hosts
      .slice(0, MAX_NODES_IN_EXPLANATION)
      .map(
        (host) => `Free disk space on ${getHostName(host)}: ${host.node.description?.DiskPressure}`,
      ),
  resources: resourceRemedies,
  plugins: ({ needs, names }) => [
    `Install the plugins it needs (${needs.plugins.join(", ")}) on ${names}`,
  ],
  devices: ({ needs, hosts, names }) => {
    const missing = needs.devices.filter((path) =>
      hosts.some(({ node }) => lacksDevice(node, path)),
    );
    return [`Attach ${missing.join(", ")} to ${names}, or add a node that has it`];
  },
  constraints: ({ needs, hosts }) =>
    needs.placement.Constraints.flatMap((text) => {
      const meets = compileConstraints([text]);
      const missing = hosts.filter(({ node }) => !meets(node));
      return missing.length === 0 ? [] : [constraintRemedy(text, formatHostNames(missing))];
    }),
  "node-selector": ({ needs, names }) => [
    `Label ${names} to match ${needs.placement.NodeSelectors.map(formatSelector).join(" or ")}, or change the node selector`,
  ],
  affinity: affinityRemedies,
  platform: ({ needs, names }) => [
    `Use an image for the platform of ${names}: this one is for ${needs.placement.Platforms.map(({ OS, Architecture }) => `${OS}/${Architecture}`).join(", ")}`,
  ],
  "host-ports": ({ needs, hosts, names }) => [
    `Free port ${needs.ports.filter((port) => hosts.some(({ ports }) => ports.has(port))).join(", ")} of ${names}, or add a node`,
  ],
  "exclusive-volume": ({ needs }) => [
    `Stop the other task that uses volume ${needs.busyVolume}. For a Deployment, use the Recreate strategy`,
  ],
  "max-replicas": ({ needs }) => [
    `Allow more than ${needs.placement.MaxReplicas} of its tasks on a node, or add a node`,
  ],
};

/**
 * Returns one suggested fix for each distinct missing capability and reason, up to
 * `MAX_NODES_IN_EXPLANATION` suggestions.
 */
function capabilityRemedies({ needs, hosts }: UnmetRequirement): readonly string[] {
  const groups = new Map<
    string,
    { readonly title: string; readonly reason: string; readonly hosts: SchedulerNodeInfo[] }
  >();
  for (const host of hosts) {
    // The report of a node that is down is stale, and bringing the node back may fix its engine.
    if (host.node.status.state === "down") continue;
    const unmet = findMissingCapability(host.node, needs.capabilities);
    if (unmet === undefined) continue;
    const key = `${unmet.capability} ${unmet.reason}`;
    const group = groups.get(key) ?? {
      title: CAPABILITY_DISPLAY_NAMES[unmet.capability],
      reason: unmet.reason,
      hosts: [],
    };
    group.hosts.push(host);
    groups.set(key, group);
  }
  return [...groups.values()]
    .slice(0, MAX_NODES_IN_EXPLANATION)
    .map((group) => `Enable ${group.title} on ${formatHostNames(group.hosts)}: ${group.reason}`);
}

function affinityRemedies({ needs, hosts }: UnmetRequirement): readonly string[] {
  const remedies = needs.affinities
    .filter((term) => hosts.some(({ node }) => !satisfiesAffinity(node, term)))
    .map(({ rule: { Effect, Selector, TopologyKey } }) =>
      Effect === "attract"
        ? `Start a task that matches ${formatSelector(Selector)} on a node with the label ${TopologyKey}, or change the affinity rule`
        : `Add a node with another ${TopologyKey}, or change the rule that repels tasks matching ${formatSelector(Selector)}`,
    );
  return [...new Set(remedies)];
}

function formatSelector(selector: LabelSelector): string {
  const requirements = selector.map(({ Key, Operator, Values = [] }) =>
    [Key, Operator, Values.join("|")].join(" ").trimEnd(),
  );
  return `(${requirements.join(", ")})`;
}

const NODE_LABEL = "node.labels.";

function constraintRemedy(text: string, names: string): string {
  const constraint = parseConstraint(text);
  if ("error" in constraint) return `Correct the constraint ${text}: ${constraint.error}`;
  const { key, equal, value } = constraint;
  if (!key.toLowerCase().startsWith(NODE_LABEL))
    return `Change the constraint ${text}, or add a node that meets it`;
  const label = `${key.slice(NODE_LABEL.length)}=${value}`;
  return `${equal ? `Give ${names} the label ${label}` : `Remove the label ${label} from ${names}`}, or change the constraint ${text}`;
}

function resourceRemedies({ needs, hosts }: UnmetRequirement): readonly string[] {
  const memory = (host: SchedulerNodeInfo): Amount => ({
    total: host.node.description?.Resources.MemoryBytes ?? 0,
    taken: host.memoryBytes,
  });
  const cpus = (host: SchedulerNodeInfo): Amount => ({
    total: host.node.description?.Resources.NanoCPUs ?? 0,
    taken: host.nanoCpus,
  });
  return [
    ...resourceRemedy(hosts, needs.memoryBytes, {
      amountOf: memory,
      text: (bytes) => `${Math.ceil(bytes / 2 ** 20)} MiB of memory`,
    }),
    ...resourceRemedy(hosts, needs.nanoCpus, {
      amountOf: cpus,
      text: (nanos) => `${Math.ceil(nanos / 1e7) / 100} CPUs`,
    }),
    ...[...needs.generic].flatMap(([kind, wanted]) => {
      const maxFree = Math.max(...hosts.map((host) => getFreeGenericResources(host, kind).amount));
      return wanted <= maxFree
        ? []
        : [`Free ${wanted - maxFree} of ${kind} on a node, or add a node that has ${wanted}`];
    }),
  ];
}

interface Amount {
  readonly total: number;
  readonly taken: number;
}

interface Resource {
  amountOf(host: SchedulerNodeInfo): Amount;
  text(amount: number): string;
}

function resourceRemedy(
  hosts: readonly SchedulerNodeInfo[],
  wanted: number,
  { amountOf, text }: Resource,
): readonly string[] {
  const amounts = hosts.map((host) => ({ name: getHostName(host), ...amountOf(host) }));
  const [freest] = amounts.sort((a, b) => b.total - b.taken - (a.total - a.taken));
  if (freest === undefined || wanted <= freest.total - freest.taken) return [];
  const largest = Math.max(...amounts.map(({ total }) => total));
  if (wanted > largest)
    return [
      `Reserve less than ${text(wanted)}, or add a larger node: the largest has ${text(largest)}`,
    ];
  const free = Math.max(0, freest.total - freest.taken);
  return [
    `Free ${text(wanted - free)} on ${freest.name}, reserve less than ${text(wanted)}, or add a node`,
  ];
}

function getHostName({ node }: SchedulerNodeInfo): string {
  return node.description?.Hostname || node.id;
}

function formatHostNames(hosts: readonly SchedulerNodeInfo[]): string {
  const names = hosts.slice(0, MAX_NODES_IN_EXPLANATION).map(getHostName);
  if (hosts.length > MAX_NODES_IN_EXPLANATION)
    return `${names.join(", ")} or one of ${hosts.length - MAX_NODES_IN_EXPLANATION} others`;
  return names.length < 2 ? names.join("") : `${names.slice(0, -1).join(", ")} or ${names.at(-1)}`;
}
