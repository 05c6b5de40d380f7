import type { NodeAccess, NodeRole } from "../../model/index.ts";

/** What a newcomer is given when its secret was good. */
export interface JoinGrant {
  readonly nodeId: string;
  readonly role: NodeRole;
  readonly datacenter: string;
  /** Gossip addresses of servers. */
  readonly servers: readonly string[];
  /** Base64; empty where gossip is not encrypted. */
  readonly gossipKey: string;
  /** The certificate that was asked for, and whom to believe, as PEM. Absent where agents speak plainly to each other. */
  readonly signed?: { readonly certificate: string; readonly authorities: readonly string[] } | undefined;
  /** Absent where the cluster has no access control. */
  readonly access?: NodeAccess | undefined;
}
