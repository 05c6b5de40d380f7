import { ADMISSION_RETRY_MS } from "../../daemon/lifecycle/limits.ts";
import type { SwarmMembership } from "../../daemon/lifecycle/membership.ts";
import type { RunningClient, RunningServer } from "../../daemon/roles/index.ts";
import { getCertificateDigest } from "../../lib/pki/index.ts";
import {
  type Clock,
  type JobSupervisor,
  type Logger,
  sleepUnlessAborted,
} from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { Scope } from "../../lib/util/scope.ts";
import { runTokenRenewal } from "./access-token.ts";
import {
  renewNodeCertificate,
  runNodeCertificateRenewal,
  usesSwarmIssuedCertificate,
} from "./identity.ts";
import { fetchTrustedCas, sendNodeReport } from "./node/node-calls.ts";

export interface NodeCredentialRenewerOptions {
  /** Returns the node's persisted membership, including its certificate and ACL token. */
  readonly membership: () => SwarmMembership | undefined;
  readonly describe: (changed: Partial<SwarmMembership>) => Promise<void>;
  readonly clock: Clock;
  readonly jobs: JobSupervisor;
  readonly logger: Logger;
}

/**
 * Renews a node's certificate and ACL token before they expire and when the cluster rotates them.
 */
export class NodeCredentialRenewer {
  readonly #options: NodeCredentialRenewerOptions;

  constructor(options: NodeCredentialRenewerOptions) {
    this.#options = options;
  }

  /** Reports whether the agent uses a swarm-issued certificate for TLS with other agents. */
  areUsedBy(agent: RunningServer | RunningClient): boolean {
    return this.#options.membership()?.identity !== undefined && usesSwarmIssuedCertificate(agent);
  }

  runCertificateRenewal(agent: RunningServer | RunningClient, signal: AbortSignal): Promise<void> {
    const { membership, clock, jobs, logger } = this.#options;
    return runNodeCertificateRenewal(
      {
        identity: () => membership()?.identity,
        renew: () => this.#renew(agent),
        clock,
        jobs,
        logger,
      },
      signal,
    );
  }

  /** Starts watching for CA and join token rotations. Call this once the node has been admitted. */
  watchRotations(
    agent: RunningServer | RunningClient,
    { nodeId, scope }: { readonly nodeId: string; readonly scope: Scope },
  ): void {
    const { membership, describe, clock, jobs, logger } = this.#options;
    const common = { agent, nodeId, clock, jobs, logger };
    if (this.areUsedBy(agent) || agent.config.tls.autoEncrypt)
      scope.spawn("authority", (signal) =>
        watchCaRotation({ ...common, renew: () => this.#renewAny(agent) }, signal),
      );
    const store = {
      access: () => membership()?.access,
      store: (access: SwarmMembership["access"]) => describe({ access }),
    };
    scope.spawn("access token", (signal) => runTokenRenewal({ ...common, ...store }, signal));
  }

  async #renewAny(agent: RunningServer | RunningClient): Promise<void> {
    if (this.areUsedBy(agent) || !("requestIdentity" in agent)) await this.#renew(agent);
    else await agent.identify(await agent.requestIdentity());
  }

  async #renew(agent: RunningServer | RunningClient): Promise<void> {
    const role = "raft" in agent ? "manager" : "worker";
    const identity = await renewNodeCertificate(agent, role, this.#options.clock);
    await agent.identify(identity);
    await this.#options.describe({ identity });
  }
}

interface CaRotationOptions {
  readonly agent: RunningServer | RunningClient;
  readonly nodeId: string;
  readonly renew: () => Promise<void>;
  readonly clock: Clock;
  readonly jobs: JobSupervisor;
  readonly logger: Logger;
}

/**
 * Renews this node's certificate when a CA rotation begins and when it ends, so that the node trusts
 * only the cluster's current CAs. Reports the current issuer to the cluster.
 */
async function watchCaRotation(
  { agent, nodeId, renew, clock, jobs, logger }: CaRotationOptions,
  signal: AbortSignal,
): Promise<void> {
  const issuer = (): string => agent.identity?.authorities[0] ?? "";
  let previous: readonly string[] = [];
  let reportedIssuer = "";
  // An `auto_encrypt` client also gets the CAs of the servers' files, which are not rotated here.
  const isClusterCa = (ca: string): boolean =>
    !agent.config.tls.autoEncrypt || previous.includes(ca);
  const isCurrent = (trusted: readonly string[]): boolean => {
    const own = agent.identity?.authorities.filter(isClusterCa) ?? [];
    return issuer() === trusted[0] && own.every((ca) => trusted.includes(ca));
  };
  const follow = async (minIndex: number): Promise<number> => {
    if (agent.identity === undefined)
      throw new KvorumError("unavailable", "The servers have not issued a certificate yet");
    const { value, meta } = await fetchTrustedCas(agent.ownBackend, { minIndex, signal });
    if (!isCurrent(value)) {
      await renew();
      if (!isCurrent(value))
        throw new KvorumError("unavailable", "The server does not have the current CAs yet");
      logger.info("Renewed the certificate of this node after a CA rotation");
    }
    previous = value;
    if (reportedIssuer !== issuer())
      await sendNodeReport(agent.ownBackend, {
        nodeId,
        statuses: [],
        issuer: getCertificateDigest(issuer()),
      });
    reportedIssuer = issuer();
    return meta.index;
  };
  const job = jobs.add({ name: "CA watch", isBlocking: true, signal });
  for (let minIndex = 0; !signal.aborted; ) {
    try {
      minIndex = await job.run(() => follow(minIndex));
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      logger.debug("Failed to check for a CA rotation; will retry", { error: error.message });
      await sleepUnlessAborted(clock, ADMISSION_RETRY_MS, signal);
    }
  }
}
