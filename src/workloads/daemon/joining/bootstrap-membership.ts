import type { SwarmMembership } from "../../../daemon/lifecycle/membership.ts";
import { parseCertificateLifetimeMs } from "../../../daemon/roles/index.ts";
import { createCa } from "../../../lib/pki/index.ts";
import type { RandomSource } from "../../../lib/platform/index.ts";
import {
  generateSwarmId,
  type NodeAclCredentials,
  type NodeAdmissionRequest,
} from "../../../model/workload/index.ts";
import type { ClusterOptions } from "../../orchestrator/index.ts";
import type { ManagerAddresses } from "../addresses.ts";
import { issueNodeCertificate } from "../identity.ts";

const GOSSIP_KEY_BYTES = 32;

export interface BootstrapMembershipRequest {
  readonly agentId: string;
  readonly datacenter: string;
  readonly addresses: ManagerAddresses;
  readonly availability: NodeAdmissionRequest["availability"];
  readonly options: ClusterOptions;
  /**
   * Whether agents use certificates issued by the new cluster for TLS, rather than configured
   * files.
   */
  readonly secured: boolean;
  /**
   * The initial management token. If empty, ACLs are enabled only if the configuration enables
   * them.
   */
  readonly accessToken: string;
  /**
   * The unvalidated value of `CAConfig.NodeCertExpiry`. It is needed here because the first
   * certificate is issued before the cluster settings are validated and stored.
   */
  readonly certificateExpiryNs?: unknown;
  readonly now: number;
  readonly random: RandomSource;
}

export interface BootstrapMembership extends SwarmMembership {
  readonly founding: ClusterOptions & Required<Pick<ClusterOptions, "authority" | "joinSecrets">>;
}

/**
 * Generates a new cluster's CA, join tokens and gossip key, and the membership of its first server.
 */
export async function createBootstrapMembership(
  request: BootstrapMembershipRequest,
): Promise<BootstrapMembership> {
  const {
    agentId,
    datacenter,
    addresses,
    availability,
    options,
    secured,
    accessToken,
    now,
    random,
  } = request;
  const ca = await createCa("swarm-ca", now);
  const lifetimeMs = parseCertificateLifetimeMs(request.certificateExpiryNs);
  const identity = secured
    ? await issueNodeCertificate(ca, {
        agentId,
        role: "manager",
        clusterId: "swarm",
        datacenter,
        now,
        lifetimeMs,
      })
    : undefined;
  return {
    role: "manager",
    nodeId: "",
    datacenter,
    founds: true,
    founding: {
      ...options,
      authority: ca,
      joinSecrets: { worker: generateSwarmId(random), manager: generateSwarmId(random) },
    },
    servers: [],
    gossipKey: Buffer.from(random.bytes(GOSSIP_KEY_BYTES)).toString("base64"),
    identity,
    access: accessToken === "" ? undefined : createInitialAccess(accessToken),
    ...addresses,
    availability,
  };
}

/**
 * Returns the bootstrap node's initial ACL credentials. `joinVersion` is left empty, which makes
 * the node request its own ACL token as soon as a leader is elected.
 */
function createInitialAccess(secretId: string): NodeAclCredentials {
  return { secretId, joinVersion: "", defaultPolicy: "deny", needsKeyList: false, needsHost: true };
}
