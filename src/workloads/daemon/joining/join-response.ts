import type { SwarmMembership } from "../../../daemon/lifecycle/membership.ts";
import type { NodeAclCredentials } from "../../../model/workload/index.ts";

/** The response to a join request with a valid secret. */
export interface SwarmJoinResponse
  extends Pick<SwarmMembership, "nodeId" | "role" | "datacenter" | "servers" | "gossipKey"> {
  /** The signed certificate and the CAs to trust, in PEM format. Absent if agents use plaintext. */
  readonly signed?:
    | { readonly certificate: string; readonly authorities: readonly string[] }
    | undefined;
  /** Absent if the cluster has no ACLs. */
  readonly access?: NodeAclCredentials | undefined;
}
