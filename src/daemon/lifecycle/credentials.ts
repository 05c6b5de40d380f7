import type { Clock, Logger } from "../../lib/platform/index.ts";
import type { Scope } from "../../lib/util/scope.ts";
import type { RunningClient, RunningServer } from "../roles/index.ts";
import { runTokenRenewal } from "./access-token.ts";
import { watchCaRotation } from "./ca-rotation.ts";
import {
  renewNodeCertificate,
  runNodeCertificateRenewal,
  usesSwarmIssuedCertificate,
} from "./identity.ts";
import type { SwarmMembership } from "./membership.ts";

export interface NodeCredentialRenewerOptions {
  /** Returns the node's persisted membership, including its certificate and ACL token. */
  readonly membership: () => SwarmMembership | undefined;
  readonly describe: (changed: Partial<SwarmMembership>) => Promise<void>;
  readonly clock: Clock;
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
    const { membership, clock, logger } = this.#options;
    return runNodeCertificateRenewal(
      { identity: () => membership()?.identity, renew: () => this.#renew(agent), clock, logger },
      signal,
    );
  }

  /** Starts watching for CA and join token rotations. Call this once the node has been admitted. */
  watchRotations(
    agent: RunningServer | RunningClient,
    { nodeId, scope }: { readonly nodeId: string; readonly scope: Scope },
  ): void {
    const { membership, describe, clock, logger } = this.#options;
    const common = { agent, nodeId, clock, logger };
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
    const identity = await renewNodeCertificate(
      agent,
      "raft" in agent ? "manager" : "worker",
      this.#options.clock,
    );
    await agent.identify(identity);
    await this.#options.describe({ identity });
  }
}
