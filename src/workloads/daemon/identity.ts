import {
  type AgentCertificateParams,
  type AgentIdentity,
  buildCertificateIssueRequest,
  getCertificateIssuanceSettings,
  type RunningClient,
  type RunningServer,
  runRenewalLoop,
  SWARM_DOMAIN,
  toSignedCertificate,
} from "../../daemon/roles/index.ts";
import { type CertificateAuthority, isRenewalDue, issueCertificate } from "../../lib/pki/index.ts";
import {
  type Clock,
  findCertificateFault,
  type JobSupervisor,
  type Logger,
} from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { getAgentCa, type NodeRole } from "../../model/workload/index.ts";

type Agent = RunningServer | RunningClient;

/**
 * Reports whether an agent uses swarm-issued certificates. An agent whose configuration enables TLS
 * verification uses the configured certificate files instead.
 */
export function usesSwarmIssuedCertificate({ config: { tls } }: Pick<Agent, "config">): boolean {
  return !tls.verifyIncoming && !tls.verifyOutgoing;
}

/** Issues a certificate and key for an agent directly from the CA. */
export async function issueNodeCertificate(
  ca: CertificateAuthority,
  request: Omit<AgentCertificateParams, "domain">,
): Promise<AgentIdentity> {
  return {
    ...(await issueCertificate(
      ca,
      buildCertificateIssueRequest({ ...request, domain: SWARM_DOMAIN }),
    )),
    authorities: [ca.certificate],
  };
}

/**
 * Obtains a new certificate for a swarm node. A manager issues its own, and a worker requests one.
 * Rejects with code `unavailable` or `permission-denied`.
 */
export async function renewNodeCertificate(
  agent: Agent,
  role: NodeRole,
  clock: Pick<Clock, "wall">,
): Promise<AgentIdentity> {
  const cluster = "raft" in agent ? agent.state.workloads.view().cluster : undefined;
  if (cluster !== undefined) {
    const { id: agentId, datacenter } = agent;
    const issued = await issueNodeCertificate(getAgentCa(cluster), {
      agentId,
      role,
      ...getCertificateIssuanceSettings(cluster, agentId, clock.wall()),
      datacenter,
    });
    return { ...issued, ...toSignedCertificate(cluster, issued.certificate) };
  }
  if (!("requestIdentity" in agent))
    throw new KvorumError("unavailable", "The cluster has no CA yet");
  const identity = await agent.requestIdentity();
  if (role === "worker" || !usesSwarmIssuedCertificate(agent)) return identity;
  // The server takes the role from its own state. No peer accepts a manager without this name.
  const name = `server.${agent.datacenter}.${SWARM_DOMAIN}`;
  if (findCertificateFault(identity.certificate, identity.authorities.join("\n"), name) === "name")
    throw new KvorumError("unavailable", "The server does not know of the promotion yet");
  return identity;
}

export interface NodeCertificateRenewalOptions {
  readonly identity: () => AgentIdentity | undefined;
  readonly renew: () => Promise<void>;
  readonly clock: Clock;
  readonly jobs: JobSupervisor;
  readonly logger: Logger;
}

/** Renews the certificate whenever half of its lifetime has passed, or it is not valid yet. */
export async function runNodeCertificateRenewal(
  { identity, renew, clock, jobs, logger }: NodeCertificateRenewalOptions,
  signal: AbortSignal,
): Promise<void> {
  const isNeeded = (): boolean => {
    const current = identity();
    return current !== undefined && isRenewalDue(current.certificate, clock.wall());
  };
  const renewAndLog = async (): Promise<boolean> => {
    await renew();
    logger.info("Renewed the certificate of this node");
    return true;
  };
  const onError = (error: string): void =>
    logger.warn("Failed to renew the certificate of this node; will retry", { error });
  await runRenewalLoop({ clock, jobs, isNeeded, renew: renewAndLog, onError }, signal);
}
