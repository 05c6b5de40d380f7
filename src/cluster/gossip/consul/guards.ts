import type { GossipService, MergeCandidate, MergeGuard } from "../types.ts";
import { parseServerTags } from "./server-info.ts";
import { CLUSTER_ID_TAG } from "./tags.ts";

type Pool = Pick<GossipService, "member" | "members">;

/**
 * Minimum size at which the index is pruned. Above this size, the index is pruned whenever it
 * doubles.
 */
const MIN_PRUNE_SIZE = 1_024;

export interface LanMergeGuardOptions {
  readonly datacenter: string;
  /** The local node's name. */
  readonly name: string;
  readonly id: string;
  readonly segment?: string;
  /** Called when a server of another cluster is refused. */
  readonly onOtherCluster?: (() => void) | undefined;
  /** Called when an agent is refused for its datacenter, or because a member has its node ID. */
  readonly onRefused?:
    | ((node: MergeCandidate, cause: "datacenter" | "node-id") => void)
    | undefined;
  /** Returns the pool, or `undefined` if it is not open yet. */
  readonly pool?: () => Pick<GossipService, "member" | "members"> | undefined;
}

/**
 * Creates the LAN pool guard, which admits only agents of this datacenter and segment with unique
 * node IDs. IDs of failed or departed members may be reused.
 */
export function createLanMergeGuard(own: LanMergeGuardOptions): MergeGuard {
  const holders = new NodeIdIndex();
  const reportId = (node: MergeCandidate, reason: string | undefined): string | undefined => {
    if (reason !== undefined) own.onRefused?.(node, "node-id");
    return reason;
  };
  return {
    refuse: (node) =>
      checkDatacenterAndSegment(node, own) ??
      reportId(node, checkLocalIdConflict(node, own)) ??
      checkClusterId(node, own.pool?.(), own.onOtherCluster) ??
      reportId(node, holders.claim(node, own.pool?.())),
    refuseList: (nodes) => checkDuplicateIds(nodes),
    // A clone often has the name of its original too.
    onNameTaken(node) {
      const id = node.tags.get("id") ?? "";
      if (id !== "" && own.pool?.()?.member(node.name)?.tags.get("id") === id)
        own.onRefused?.(node, "node-id");
    },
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
  if (isAgent && datacenter !== own.datacenter) {
    own.onRefused?.(node, "datacenter");
    return `its datacenter is "${datacenter}", this one is "${own.datacenter}"`;
  }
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
  onRefused: (() => void) | undefined,
): string | undefined {
  const theirs = tags.get(CLUSTER_ID_TAG);
  if (theirs === undefined || gone || pool === undefined || pool.member(name) !== undefined)
    return undefined;
  const own = pool
    .members()
    .find((member) => member.status === "alive" && member.tags.has(CLUSTER_ID_TAG));
  if (own === undefined || own.tags.get(CLUSTER_ID_TAG) === theirs) return undefined;
  onRefused?.();
  return "it is a server of another cluster";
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

/**
 * Maps node IDs to member names, so that a duplicate node ID is detected without scanning all
 * members.
 */
class NodeIdIndex {
  readonly #names = new Map<string, string>();
  #pruneAt = MIN_PRUNE_SIZE;

  /**
   * Records the node ID of a joining node. Returns a rejection reason if another live member
   * already uses that ID.
   */
  claim(
    { name, ip, port, tags, gone }: MergeCandidate,
    pool: Pool | undefined,
  ): string | undefined {
    const id = tags.get("id")?.toLowerCase() ?? "";
    const holderName = this.#names.get(id);
    if (gone || id === "" || pool === undefined || holderName === name) return undefined;
    const holder = holderName === undefined ? undefined : pool.member(holderName);
    const isInUse = holder?.status === "alive" && holder.tags.get("id")?.toLowerCase() === id;
    // Allow a duplicate node ID at the same address. In that case, the same agent has restarted
    // under a new name.
    if (isInUse && (holder.ip !== ip || holder.port !== port)) {
      return `its node id "${id}" is in use by the running member "${holder.name}"; a cloned machine needs an empty data directory`;
    }
    if (this.#names.size >= this.#pruneAt) this.#prune(pool);
    this.#names.set(id, name);
    return undefined;
  }

  #prune(pool: Pool): void {
    for (const [id, name] of this.#names)
      if (pool.member(name) === undefined) this.#names.delete(id);
    this.#pruneAt = Math.max(MIN_PRUNE_SIZE, 2 * this.#names.size);
  }
}
