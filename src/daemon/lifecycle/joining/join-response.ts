import type { NodeAclCredentials, NodeRole } from "../../../model/workload/index.ts";

/** The response to a join request with a valid secret. */
export interface SwarmJoinResponse {
  readonly nodeId: string;
  readonly role: NodeRole;
  readonly datacenter: string;
  /** The servers' gossip addresses. */
  readonly servers: readonly string[];
  /** The Base64 gossip key, or empty if gossip is not encrypted. */
  readonly gossipKey: string;
  /** The signed certificate and the CAs to trust, in PEM format. Absent if agents use plaintext. */
  readonly signed?:
    | { readonly certificate: string; readonly authorities: readonly string[] }
    | undefined;
  /** Absent if the cluster has no ACLs. */
  readonly access?: NodeAclCredentials | undefined;
}
