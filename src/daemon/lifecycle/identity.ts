import { type Authority, isDue, issue } from "../../lib/pki/index.ts";
import type { Clock, Logger } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { agentAuthorityOf, type NodeRole } from "../../model/index.ts";
import { type AgentIdentity, certificateOf, issuedBy, type RunningClient, type RunningNode, runRenewalLoop, SWARM_DOMAIN, shownIn } from "../roles/index.ts";

type Agent = RunningNode | RunningClient;

export interface IdentityRequest {
  readonly agentId: string;
  readonly role: NodeRole;
  readonly clusterId: string;
  readonly datacenter: string;
  readonly now: number;
  readonly lifeMs: number;
}

/** Whether an agent speaks to others with what its swarm gives it: where its configuration asks for TLS, its own files count. */
export function usesSwarmIdentity({ config: { tls } }: Pick<Agent, "config">): boolean {
  return !tls.verifyIncoming && !tls.verifyOutgoing;
}

/** For who has the authority: makes a certificate and its key. */
export async function issueIdentity(authority: Authority, request: IdentityRequest): Promise<AgentIdentity> {
  return { ...(await issue(authority, certificateOf({ ...request, domain: SWARM_DOMAIN }))), authorities: [authority.certificate] };
}

/** Another certificate for an agent that is a node: a manager signs for itself, a worker asks one. Rejects with `unavailable` and `permission-denied`. */
export async function renewedIdentity(agent: Agent, role: NodeRole, clock: Pick<Clock, "wall">): Promise<AgentIdentity> {
  const cluster = "raft" in agent ? agent.state.swarm.view().cluster : undefined;
  if (cluster !== undefined) {
    const { id: agentId, datacenter } = agent;
    const issued = await issueIdentity(agentAuthorityOf(cluster), { agentId, role, ...issuedBy(cluster), datacenter, now: clock.wall() });
    return { ...issued, ...shownIn(cluster, issued.certificate) };
  }
  if ("requestIdentity" in agent) return agent.requestIdentity();
  return Promise.reject(new KvorumError("unavailable", "The cluster has no authority yet"));
}

export interface RenewalOptions {
  readonly identity: () => AgentIdentity | undefined;
  readonly renew: () => Promise<void>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Renews a certificate when half of its life is over. */
export async function keepRenewed({ identity, renew, clock, logger }: RenewalOptions, signal: AbortSignal): Promise<void> {
  const isNeeded = (): boolean => {
    const current = identity();
    return current !== undefined && isDue(current.certificate, clock.wall());
  };
  const renewAndLog = async (): Promise<void> => {
    await renew();
    logger.info("Renewed the certificate of this node");
  };
  const onError = (error: string): void => logger.warn("Cannot renew the certificate of this node; trying again", { error });
  await runRenewalLoop({ clock, isNeeded, renew: renewAndLog, onError }, signal);
}
