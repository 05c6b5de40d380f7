import type { Candidate, Gossip, MergeGuard } from "../types.ts";
import { IdHolders } from "./id-holders.ts";
import { parseServerTags } from "./server-info.ts";
import { CLUSTER_TAG } from "./tags.ts";

export interface GuardOptions {
  readonly datacenter: string;
  /** This node's own. */
  readonly name: string;
  readonly id: string;
  readonly segment?: string;
  /** The pool as it is; `undefined`: not open yet. */
  readonly pool?: () => Pick<Gossip, "member" | "members"> | undefined;
}

/** Who may be in a datacenter's LAN pool: agents of this datacenter and segment, and no two under one id. Who failed or left holds no id any longer. */
export function lanGuard(own: GuardOptions): MergeGuard {
  const holders = new IdHolders();
  return {
    refuse: (node) => wrongPlace(node, own) ?? ownId(node, own) ?? otherCluster(node, own.pool?.()) ?? holders.claim(node, own.pool?.()),
    refuseList: (nodes) => twiceOneId(nodes),
  };
}

/** Only servers are in the WAN pool. */
export function wanGuard(): MergeGuard {
  return { refuse: (node) => (isServer(node) ? undefined : "it is not a server") };
}

function isServer(node: Candidate): boolean {
  return parseServerTags({ ...node, status: "alive" }) !== undefined;
}

function wrongPlace(node: Candidate, own: GuardOptions): string | undefined {
  const { tags } = node;
  const datacenter = tags.get("dc") ?? "";
  const isAgent = tags.get("role") === "node" || isServer(node);
  if (isAgent && datacenter !== own.datacenter) return `its datacenter is "${datacenter}", this one is "${own.datacenter}"`;
  const segment = tags.get("segment") ?? "";
  if (segment !== (own.segment ?? "")) return `its segment is "${segment}", this one is "${own.segment ?? ""}"`;
  return undefined;
}

function ownId(node: Candidate, own: GuardOptions): string | undefined {
  const id = node.tags.get("id");
  if (node.gone || id === undefined || id === "" || id !== own.id || node.name === own.name) return undefined;
  return `its node id "${id}" is that of this node, "${own.name}"`;
}

/** A member may change its cluster, as all servers do when they restore another one's snapshot. A newcomer must be of this one, or of none yet. */
function otherCluster({ name, tags, gone }: Candidate, pool: Pick<Gossip, "member" | "members"> | undefined): string | undefined {
  const theirs = tags.get(CLUSTER_TAG);
  if (theirs === undefined || gone || pool === undefined || pool.member(name) !== undefined) return undefined;
  const own = pool.members().find((member) => member.status === "alive" && member.tags.has(CLUSTER_TAG));
  return own === undefined || own.tags.get(CLUSTER_TAG) === theirs ? undefined : "it is a server of another cluster";
}

function twiceOneId(nodes: readonly Candidate[]): string | undefined {
  const holders = new Map<string, string>();
  for (const { name, tags, gone } of nodes) {
    const id = tags.get("id");
    if (gone || id === undefined || id === "") continue;
    const holder = holders.get(id);
    if (holder !== undefined) return `node id "${id}" is held by "${holder}" and by "${name}"; once one of them has failed: kvorum force-leave NAME`;
    holders.set(id, name);
  }
  return undefined;
}
