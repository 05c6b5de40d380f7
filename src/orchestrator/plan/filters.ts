import { CAPABILITY_TITLES, type Platform } from "../../model/index.ts";
import { findUnmet } from "./capabilities.ts";
import { freeOf } from "./generic.ts";
import type { Needs } from "./needs.ts";
import type { Host } from "./node-loads.ts";

export type FilterName = "ready" | "capabilities" | "resources" | "plugins" | "constraints" | "platform" | "host-ports" | "max-replicas";

interface Filter {
  readonly name: FilterName;
  passes(host: Host, needs: Needs): boolean;
  /** How the error of a pending task speaks of the nodes it left out. */
  explain(nodes: number): string;
}

const nodes = (count: number): string => (count === 1 ? "1 node" : `${count} nodes`);

/** All have to pass. In this order: a node counts for the first that leaves it out. */
const FILTERS: readonly Filter[] = [
  {
    name: "ready",
    passes: ({ available }) => available,
    explain: (count) => `${nodes(count)} not available for new tasks`,
  },
  {
    name: "capabilities",
    passes: ({ node }, { capabilities }) => findUnmet(node, capabilities) === undefined,
    explain: (count) => `missing capability on ${nodes(count)}`,
  },
  { name: "resources", passes: hasResources, explain: (count) => `insufficient resources on ${nodes(count)}` },
  { name: "plugins", passes: hasPlugins, explain: (count) => `missing plugin on ${nodes(count)}` },
  {
    name: "constraints",
    passes: ({ node }, { meetsConstraints }) => meetsConstraints(node),
    explain: (count) => `scheduling constraints not satisfied on ${nodes(count)}`,
  },
  { name: "platform", passes: hasPlatform, explain: (count) => `unsupported platform on ${nodes(count)}` },
  {
    name: "host-ports",
    passes: ({ ports }, needs) => needs.ports.every((port) => !ports.has(port)),
    explain: (count) => `host-mode port already in use on ${nodes(count)}`,
  },
  {
    name: "max-replicas",
    passes: (host, { serviceId, maxReplicas }) => maxReplicas === 0 || host.tasksOf(serviceId) < maxReplicas,
    explain: () => "max replicas per node limit exceed",
  },
];

/** The first filter that leaves the node out; `undefined`: the task fits. */
export function excludedBy(host: Host, needs: Needs): FilterName | undefined {
  for (const filter of FILTERS) if (!filter.passes(host, needs)) return filter.name;
  return undefined;
}

/** All filters that leave the node out. */
export function allExcluding(host: Host, needs: Needs): readonly FilterName[] {
  const names = FILTERS.filter((filter) => !filter.passes(host, needs)).map(({ name }) => name);
  // The plugins of a node are unknown while its engine is unusable.
  return names.includes("capabilities") ? names.filter((name) => name !== "plugins") : names;
}

/** The error of a task that fits nowhere, as Swarm words it: `no suitable node (insufficient resources on 2 nodes)`. */
export function explain(excluded: Readonly<Partial<Record<FilterName, number>>>): string {
  const reasons = FILTERS.map((filter) => ({ filter, count: excluded[filter.name] ?? 0 })).filter(({ count }) => count > 0);
  if (reasons.length === 0) return "no suitable node";
  const texts = reasons.sort((a, b) => b.count - a.count).map(({ filter, count }) => filter.explain(count));
  return `no suitable node (${texts.join("; ")})`;
}

/**
 * Returns one node's reason for lacking a capability, or `undefined` if no node is excluded for
 * that. Prefers a node that meets the constraints, since fixing that node lets the task start.
 */
export function explainMissingCapability(hosts: Iterable<Host>, needs: Needs): string | undefined {
  let fallback: string | undefined;
  for (const { node, available } of hosts) {
    const unmet = available ? findUnmet(node, needs.capabilities) : undefined;
    if (unmet === undefined) continue;
    const text = `${CAPABILITY_TITLES[unmet.capability]} are unavailable on ${node.description?.Hostname || node.id}: ${unmet.reason}`;
    if (needs.meetsConstraints(node)) return text;
    fallback ??= text;
  }
  return fallback;
}

function hasResources(host: Host, { nanoCpus, memoryBytes, generic }: Needs): boolean {
  if (nanoCpus > 0 && host.nanoCpus + nanoCpus > host.ownNanoCpus) return false;
  if (memoryBytes > 0 && host.memoryBytes + memoryBytes > host.ownMemoryBytes) return false;
  for (const [kind, amount] of generic) if (freeOf(host, kind).amount < amount) return false;
  return true;
}

function hasPlugins({ node }: Host, { plugins }: Needs): boolean {
  if (plugins.length === 0) return true;
  const own = node.description?.Engine.Plugins ?? [];
  // An engine that names no log drivers is too old to tell them: it may have any.
  const known = (type: string): boolean => type !== "Log" || own.some(({ Type }) => Type === "Log");
  return plugins.every((wanted) => {
    const [type = "", name = ""] = [wanted.slice(0, wanted.indexOf("/")), wanted.slice(wanted.indexOf("/") + 1)];
    return !known(type) || own.some(({ Type, Name }) => Type === type && (Name === name || Name === `${name}:latest`));
  });
}

const ARCHITECTURES: ReadonlyMap<string, string> = new Map([
  ["x86_64", "amd64"],
  ["aarch64", "arm64"],
]);

function hasPlatform({ node }: Host, { platforms }: Needs): boolean {
  if (platforms.length === 0) return true;
  const own = node.description?.Platform;
  const same = (wanted: string | undefined, actual: string | undefined): boolean => wanted === undefined || wanted === "" || wanted === actual;
  return platforms.some(({ OS, Architecture }: Platform) => same(OS, own?.OS) && same(plain(Architecture), plain(own?.Architecture)));
}

function plain(architecture: string | undefined): string | undefined {
  return ARCHITECTURES.get(architecture ?? "") ?? architecture;
}
