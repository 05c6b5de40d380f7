import type { Clock, Logger } from "../../lib/platform/index.ts";
import type { Scope } from "../../lib/util/scope.ts";
import type { RunningClient, RunningNode } from "../roles/index.ts";
import { keepTokenRenewed } from "./access-token.ts";
import { followAuthority } from "./follow-authority.ts";
import { keepRenewed, renewedIdentity, usesSwarmIdentity } from "./identity.ts";
import type { Membership } from "./membership.ts";

export interface CredentialsOptions {
  /** What is kept of this node, with its certificate and access token. */
  readonly membership: () => Membership | undefined;
  readonly describe: (changed: Partial<Membership>) => Promise<void>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Certificate and access token by which a node is known to the others: renewed before they end, and when the cluster makes new ones. */
export class Credentials {
  readonly #options: CredentialsOptions;

  constructor(options: CredentialsOptions) {
    this.#options = options;
  }

  /** Whether an agent speaks TLS to the others with a certificate of its swarm. */
  areUsedBy(agent: RunningNode | RunningClient): boolean {
    return this.#options.membership()?.identity !== undefined && usesSwarmIdentity(agent);
  }

  keepCertificate(agent: RunningNode | RunningClient, signal: AbortSignal): Promise<void> {
    const { membership, clock, logger } = this.#options;
    return keepRenewed({ identity: () => membership()?.identity, renew: () => this.#renew(agent), clock, logger }, signal);
  }

  /** The cluster knows the node: from now on it tells when there is another authority or join token. */
  follow(agent: RunningNode | RunningClient, { nodeId, scope }: { readonly nodeId: string; readonly scope: Scope }): void {
    const { membership, describe, clock, logger } = this.#options;
    const of = { agent, nodeId, clock, logger };
    if (this.areUsedBy(agent) || agent.config.tls.autoEncrypt)
      scope.spawn("authority", (signal) => followAuthority({ ...of, renew: () => this.#renewAny(agent) }, signal));
    const store = { access: () => membership()?.access, store: (access: Membership["access"]) => describe({ access }) };
    scope.spawn("access token", (signal) => keepTokenRenewed({ ...of, ...store }, signal));
  }

  async #renewAny(agent: RunningNode | RunningClient): Promise<void> {
    if (this.areUsedBy(agent) || !("requestIdentity" in agent)) await this.#renew(agent);
    else await agent.identify(await agent.requestIdentity());
  }

  async #renew(agent: RunningNode | RunningClient): Promise<void> {
    const identity = await renewedIdentity(agent, "raft" in agent ? "manager" : "worker", this.#options.clock);
    await agent.identify(identity);
    await this.#options.describe({ identity });
  }
}
