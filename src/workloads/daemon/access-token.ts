import {
  ADMISSION_RETRY_MS,
  RETRY_DELAY_AFTER_REJECTION_MS,
} from "../../daemon/lifecycle/limits.ts";
import type { RunningClient, RunningServer } from "../../daemon/roles/index.ts";
import {
  type Clock,
  type JobSupervisor,
  type Logger,
  sleepUnlessAborted,
} from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { NodeAclCredentials } from "../../model/workload/index.ts";
import { fetchJoinTokenVersion } from "./node/node-calls.ts";

export interface TokenRenewalOptions {
  readonly agent: RunningServer | RunningClient;
  readonly nodeId: string;
  readonly access: () => NodeAclCredentials | undefined;
  /** Persists the new token for the next start. */
  readonly store: (access: NodeAclCredentials) => Promise<void>;
  readonly clock: Clock;
  readonly jobs: JobSupervisor;
  readonly logger: Logger;
}

/** Renews the node's ACL token whenever the join token for its role is rotated. */
export async function runTokenRenewal(
  { agent, nodeId, access, store, clock, jobs, logger }: TokenRenewalOptions,
  signal: AbortSignal,
): Promise<void> {
  let minIndex = 0;
  const renewAfterRotation = async (current: NodeAclCredentials): Promise<void> => {
    const { secretId: token } = current;
    const { value, meta } = await fetchJoinTokenVersion(agent.ownBackend, {
      nodeId,
      minIndex,
      signal,
      token,
    });
    if (value !== "" && value !== current.joinVersion) {
      const next = await agent.ownBackend.call("Swarm.RenewToken", {
        nodeId,
        options: { datacenter: "", token },
      });
      // A role change restarts the agent with the current token, which must then stay valid.
      if (signal.aborted) return;
      agent.tokens.reissue(next.secretId);
      await store(next);
      logger.info("Renewed the access token of this node");
      await revokeNodeToken(agent, token);
    }
    minIndex = meta.index;
  };
  const job = jobs.add({ name: "token renewal", isBlocking: true, signal });
  let lastLoggedError = "";
  while (!signal.aborted) {
    const current = access();
    if (current === undefined) return job[Symbol.dispose]();
    try {
      await job.run(() => renewAfterRotation(current));
      lastLoggedError = "";
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      if (error.code === "permission-denied" && lastLoggedError !== error.message)
        logger.warn("Failed to renew the access token of this node", { error });
      lastLoggedError = error.message;
      await sleepUnlessAborted(
        clock,
        error.code === "permission-denied" ? RETRY_DELAY_AFTER_REJECTION_MS : ADMISSION_RETRY_MS,
        signal,
      );
    }
  }
}

/**
 * Revokes one of this node's tokens. Ignores `permission-denied`, which means that the token was
 * not issued to the node.
 */
export async function revokeNodeToken(
  { ownBackend }: RunningServer | RunningClient,
  token: string,
): Promise<void> {
  try {
    await ownBackend.call("Acl.Logout", { options: { datacenter: "", token } });
  } catch (error) {
    if (!(error instanceof KvorumError) || error.code !== "permission-denied") throw error;
  }
}
