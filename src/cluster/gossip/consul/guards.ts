import type { GossipService, MergeCandidate, MergeGuard } from "../types.ts";
import { NodeIdIndex } from "./node-id-index.ts";
import { parseServerTags } from "./server-info.ts";
import { CLUSTER_ID_TAG } from "./tags.ts";

export interface LanMergeGuardOptions {
  readonly datacenter: string;
  /** The local node's name. */
  readonly name: string;
  readonly id: string;
  readonly segment?: string;
  /** Returns the pool, or `undefined` if it is not open yet. */
  readonly pool?: () => Pick<GossipService, "member" | "members"> | undefined;
}

/**
 * Creates the LAN pool guard, which admits only agents of this datacenter and segment with unique
 * node IDs. IDs of failed or departed members may be reused.
 */
export function createLanMergeGuard(own: LanMergeGuardOptions): MergeGuard {
  const holders = new NodeIdIndex();
  return {
    refuse: (node) =>
      checkDatacenterAndSegment(node, own) ??
      checkLocalIdConflict(node, own) ??
      checkClusterId(node, own.pool?.()) ??
      holders.claim(node, own.pool?.()),
    refuseList: (nodes) => checkDuplicateIds(nodes),
  };
}

/** Creates the WAN pool guard, which admits only servers. */
export function createWanMergeGuard(): MergeGuard {
  return { refuse: (node) => (isServer(node) ? undefined : "it is not a server") };
}

function isServer(node: MergeCandidate): boolean {
  return parseServerTags({ ...node, status: "alive" }) !== undefined;
}

function checkDatacenterAndSegment(
  node: MergeCandidate,
  own: LanMergeGuardOptions,
): string | undefined {
  const { tags } = node;
  const datacenter = tags.get("dc") ?? "";
  const isAgent = tags.get("role") === "node" || isServer(node);
  if (isAgent && datacenter !== own.datacenter)
    return `its datacenter is "${datacenter}", this one is "${own.datacenter}"`;
  const segment = tags.get("segment") ?? "";
  if (segment !== (own.segment ?? ""))
    return `its segment is "${segment}", this one is "${own.segment ?? ""}"`;
  return undefined;
}

function checkLocalIdConflict(node: MergeCandidate, own: LanMergeGuardOptions): string | undefined {
  const id = node.tags.get("id");
  if (node.gone || id === undefined || id === "" || id !== own.id || node.name === own.name)
    return undefined;
  return `its node id "${id}" is that of this node, "${own.name}"`;
}

/**
 * Rejects a joining node that belongs to another cluster. Existing members may change their cluster
 * ID, because the ID changes when the servers restore a snapshot from another cluster.
 */
function checkClusterId(
  { name, tags, gone }: MergeCandidate,
  pool: Pick<GossipService, "member" | "members"> | undefined,
): string | undefined {
  const theirs = tags.get(CLUSTER_ID_TAG);
  if (theirs === undefined || gone || pool === undefined || pool.member(name) !== undefined)
    return undefined;
  const own = pool
    .members()
    .find((member) => member.status === "alive" && member.tags.has(CLUSTER_ID_TAG));
  return own === undefined || own.tags.get(CLUSTER_ID_TAG) === theirs
    ? undefined
    : "it is a server of another cluster";
}

function checkDuplicateIds(nodes: readonly MergeCandidate[]): string | undefined {
  const holders = new Map<string, string>();
  for (const { name, tags, gone } of nodes) {
    const id = tags.get("id");
    if (gone || id === undefined || id === "") continue;
    const holder = holders.get(id);
    if (holder !== undefined)
      return `node id "${id}" is held by "${holder}" and by "${name}"; once one of them has failed: kvorum force-leave NAME`;
    holders.set(id, name);
  }
  return undefined;
}
