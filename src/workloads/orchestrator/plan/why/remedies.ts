import { type Explanation, explain, quote } from "../../../../model/index.ts";
import type { LabelSelector, TaskRow } from "../../../../model/workload/index.ts";
import { MAX_NODES_IN_EXPLANATION } from "../limits.ts";
import { satisfiesAffinity } from "../placement/affinity.ts";
import { findMissingCapability } from "../placement/capabilities.ts";
import { compileConstraints, parseConstraint } from "../placement/constraint.ts";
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
  readonly names: Explanation;
}

/**
 * Suggests changes that would make a task schedulable. Considers only the nodes that fail the
 * fewest filters.
 */
export function suggestSchedulingFixes(
  task: TaskRow,
  hosts: Iterable<SchedulerNodeInfo>,
  cluster: SchedulingClusterState,
): readonly Explanation[] {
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
  if (nearest === undefined) return [explain("fix-add-node")];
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
  Record<SchedulerFilterName, (lack: UnmetRequirement) => readonly Explanation[]>
> = {
  ready: ({ hosts }) => {
    const idle = hosts.filter(({ node }) => node.status.state === "ready");
    const unready = hosts.filter(({ node }) => node.status.state !== "ready");
    const suggest = (code: "fix-activate" | "fix-bring-back", group: typeof hosts) =>
      group.length === 0 ? [] : [explain(code, { names: formatHostNames(group), n: group.length })];
    return [...suggest("fix-activate", idle), ...suggest("fix-bring-back", unready)];
  },
  capabilities: capabilityRemedies,
  disk: ({ hosts }) =>
    hosts.slice(0, MAX_NODES_IN_EXPLANATION).map((host) =>
      explain("fix-disk", {
        node: getHostName(host),
        text: host.node.description?.DiskPressure ?? "",
      }),
    ),
  resources: resourceRemedies,
  plugins: ({ needs, names }) => [
    explain("fix-plugins", { text: needs.plugins.join(", "), names }),
  ],
  devices: ({ needs, hosts, names }) => {
    const missing = needs.devices.filter((path) =>
      hosts.some(({ node }) => lacksDevice(node, path)),
    );
    return [explain("fix-devices", { text: missing.join(", "), names })];
  },
  constraints: ({ needs, hosts }) =>
    needs.placement.Constraints.flatMap((text) => {
      const meets = compileConstraints([text]);
      const missing = hosts.filter(({ node }) => !meets(node));
      return missing.length === 0 ? [] : [constraintRemedy(text, formatHostNames(missing))];
    }),
  "node-selector": ({ needs, names }) => [
    explain("fix-selector", {
      names,
      text: needs.placement.NodeSelectors.map(formatSelector).join(" or "),
    }),
  ],
  affinity: affinityRemedies,
  platform: ({ needs, names }) => {
    const platforms = needs.placement.Platforms.map((each) => `${each.OS}/${each.Architecture}`);
    return [explain("fix-platform", { names, text: platforms.join(", ") })];
  },
  "host-ports": ({ needs, hosts, names }) => {
    const taken = needs.ports.filter((port) => hosts.some(({ ports }) => ports.has(port)));
    return [explain("fix-port", { text: taken.join(", "), names })];
  },
  "exclusive-volume": ({ needs }) => [
    explain("fix-exclusive-volume", { volume: needs.busyVolume ?? "" }),
  ],
  "max-replicas": ({ needs }) => [explain("fix-max-replicas", { n: needs.placement.MaxReplicas })],
};

/**
 * Returns one suggested fix for each distinct missing capability and reason, up to
 * `MAX_NODES_IN_EXPLANATION` suggestions.
 */
function capabilityRemedies({ needs, hosts }: UnmetRequirement): readonly Explanation[] {
  const groups = new Map<
    string,
    { readonly title: Explanation; readonly reason: string; readonly hosts: SchedulerNodeInfo[] }
  >();
  for (const host of hosts) {
    // The report of a node that is down is stale, and bringing the node back may fix its engine.
    if (host.node.status.state === "down") continue;
    const unmet = findMissingCapability(host.node, needs.capabilities);
    if (unmet === undefined) continue;
    const key = `${unmet.capability} ${unmet.reason}`;
    const group = groups.get(key) ?? {
      title: explain(`capability-${unmet.capability}`),
      reason: unmet.reason,
      hosts: [],
    };
    group.hosts.push(host);
    groups.set(key, group);
  }
  return [...groups.values()].slice(0, MAX_NODES_IN_EXPLANATION).map((group) =>
    explain("fix-capability", {
      what: group.title,
      names: formatHostNames(group.hosts),
      text: group.reason,
    }),
  );
}

function affinityRemedies({ needs, hosts }: UnmetRequirement): readonly Explanation[] {
  const remedies = needs.affinities
    .filter((term) => hosts.some(({ node }) => !satisfiesAffinity(node, term)))
    .map(({ rule: { Effect, Selector, TopologyKey } }) =>
      Effect === "attract"
        ? explain("fix-attract", { text: formatSelector(Selector), label: TopologyKey })
        : explain("fix-repel", { label: TopologyKey, text: formatSelector(Selector) }),
    );
  return [...new Map(remedies.map((remedy) => [remedy.Text, remedy])).values()];
}

function formatSelector(selector: LabelSelector): string {
  const requirements = selector.map(({ Key, Operator, Values = [] }) =>
    [Key, Operator, Values.join("|")].join(" ").trimEnd(),
  );
  return `(${requirements.join(", ")})`;
}

const NODE_LABEL = "node.labels.";

function constraintRemedy(text: string, names: Explanation): Explanation {
  const constraint = parseConstraint(text);
  if ("error" in constraint) return quote(`Correct the constraint ${text}: ${constraint.error}`);
  const { key, equal, value } = constraint;
  if (!key.toLowerCase().startsWith(NODE_LABEL)) return explain("fix-constraint", { text });
  const label = `${key.slice(NODE_LABEL.length)}=${value}`;
  return explain(equal ? "fix-add-label" : "fix-remove-label", { names, label, text });
}

function resourceRemedies({ needs, hosts }: UnmetRequirement): readonly Explanation[] {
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
      text: (bytes) => explain("amount-memory", { amount: Math.ceil(bytes / 2 ** 20) }),
    }),
    ...resourceRemedy(hosts, needs.nanoCpus, {
      amountOf: cpus,
      text: (nanos) => explain("amount-cpus", { amount: Math.ceil(nanos / 1e7) / 100 }),
    }),
    ...[...needs.generic].flatMap(([kind, wanted]) => {
      const maxFree = Math.max(...hosts.map((host) => getFreeGenericResources(host, kind).amount));
      return wanted <= maxFree
        ? []
        : [explain("fix-generic", { n: wanted - maxFree, name: kind, wanted })];
    }),
  ];
}

interface Amount {
  readonly total: number;
  readonly taken: number;
}

interface Resource {
  amountOf(host: SchedulerNodeInfo): Amount;
  text(amount: number): Explanation;
}

function resourceRemedy(
  hosts: readonly SchedulerNodeInfo[],
  wanted: number,
  { amountOf, text }: Resource,
): readonly Explanation[] {
  const amounts = hosts.map((host) => ({ name: getHostName(host), ...amountOf(host) }));
  const [freest] = amounts.sort((a, b) => b.total - b.taken - (a.total - a.taken));
  if (freest === undefined || wanted <= freest.total - freest.taken) return [];
  const largest = Math.max(...amounts.map(({ total }) => total));
  if (wanted > largest)
    return [explain("fix-larger-node", { what: text(wanted), cause: text(largest) })];
  const free = Math.max(0, freest.total - freest.taken);
  return [
    explain("fix-free-resources", {
      what: text(wanted - free),
      node: freest.name,
      cause: text(wanted),
    }),
  ];
}

export function getHostName({ node }: SchedulerNodeInfo): string {
  return node.description?.Hostname || node.id;
}

function formatHostNames(hosts: readonly SchedulerNodeInfo[]): Explanation {
  const names = hosts.slice(0, MAX_NODES_IN_EXPLANATION).map(getHostName);
  const n = hosts.length - names.length;
  if (n > 0) return explain("one-of-others", { text: names.join(", "), n });
  const second = names.pop() ?? "";
  return names.length === 0
    ? quote(second)
    : explain("either", { first: names.join(", "), second });
}
