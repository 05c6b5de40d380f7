import { createAuthority } from "../../lib/pki/index.ts";
import type { Random } from "../../lib/platform/index.ts";
import { type Admission, type NodeAccess, newSwarmId } from "../../model/index.ts";
import type { ClusterOptions } from "../../orchestrator/index.ts";
import { certificateLifeMs } from "../roles/index.ts";
import type { ManagerAddresses } from "./addresses.ts";
import { issueIdentity } from "./identity.ts";
import type { Membership } from "./membership.ts";

const GOSSIP_KEY_BYTES = 32;

export interface FounderRequest {
  readonly agentId: string;
  readonly datacenter: string;
  readonly addresses: ManagerAddresses;
  readonly availability: Admission["availability"];
  readonly options: ClusterOptions;
  /** Whether agents speak TLS by certificates of the new cluster, not by files of their configuration. */
  readonly secured: boolean;
  /** The first access token, which may do everything; empty: the new cluster has access control only where configurations ask for it. */
  readonly accessToken: string;
  /** `CAConfig.NodeCertExpiry` as given: the first certificate is made before the settings are checked and stored. */
  readonly certificateExpiryNs?: unknown;
  readonly now: number;
  readonly random: Random;
}

export interface Founder extends Membership {
  readonly founding: ClusterOptions & Required<Pick<ClusterOptions, "authority" | "joinSecrets">>;
}

/** Makes all that a cluster begins with: its authority, join tokens and gossip key, and the place of its first server. */
export async function foundingMembership(request: FounderRequest): Promise<Founder> {
  const { agentId, datacenter, addresses, availability, options, secured, accessToken, now, random } = request;
  const authority = await createAuthority("swarm-ca", now);
  const lifeMs = certificateLifeMs(request.certificateExpiryNs);
  const identity = secured ? await issueIdentity(authority, { agentId, role: "manager", clusterId: "swarm", datacenter, now, lifeMs }) : undefined;
  return {
    role: "manager",
    nodeId: "",
    datacenter,
    founds: true,
    founding: { ...options, restricted: true, authority, joinSecrets: { worker: newSwarmId(random), manager: newSwarmId(random) } },
    servers: [],
    gossipKey: Buffer.from(random.bytes(GOSSIP_KEY_BYTES)).toString("base64"),
    identity,
    access: accessToken === "" ? undefined : firstAccess(accessToken),
    ...addresses,
    availability,
  };
}

/** No join token is behind it, so the founder asks for a token of its own as soon as there is a leader. */
function firstAccess(secretId: string): NodeAccess {
  return { secretId, joinVersion: "", defaultPolicy: "deny", needsKeyList: false };
}
