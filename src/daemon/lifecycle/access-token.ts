import { type Clock, type Logger, pause } from "../../lib/platform/index.ts";
import { getErrorMessage, KvorumError } from "../../lib/util/errors.ts";
import type { NodeAccess } from "../../model/index.ts";
import type { RunningClient, RunningNode } from "../roles/index.ts";
import { ADMISSION_REJECTED_RETRY_MS, ADMISSION_RETRY_MS } from "./limits.ts";
import { fetchJoinTokenVersion } from "./node-calls.ts";

export interface AccessTokenOptions {
  readonly agent: RunningNode | RunningClient;
  readonly nodeId: string;
  readonly access: () => NodeAccess | undefined;
  /** Persists the new token for the next start. */
  readonly store: (access: NodeAccess) => Promise<void>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Renews the node's ACL token whenever the join token for its role is rotated. */
export async function runTokenRenewal(
  { agent, nodeId, access, store, clock, logger }: AccessTokenOptions,
  signal: AbortSignal,
): Promise<void> {
  let lastLoggedError = "";
  for (let minIndex = 0; !signal.aborted; ) {
    const current = access();
    if (current === undefined) return;
    const { secretId: token } = current;
    try {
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
        // Replace the agent token only if an operator has not set a different one.
        if (agent.tokens.all.agent === token) agent.tokens.set({ agent: next.secretId });
        await store(next);
        logger.info("Renewed the access token of this node");
        await revokeNodeToken(agent, token);
      }
      minIndex = meta.index;
      lastLoggedError = "";
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      if (error.code === "permission-denied" && lastLoggedError !== error.message)
        logger.warn("Failed to renew the access token of this node", {
          error: getErrorMessage(error),
        });
      lastLoggedError = error.message;
      await pause(
        clock,
        error.code === "permission-denied" ? ADMISSION_REJECTED_RETRY_MS : ADMISSION_RETRY_MS,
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
  { ownBackend }: RunningNode | RunningClient,
  token: string,
): Promise<void> {
  try {
    await ownBackend.call("Acl.Logout", { options: { datacenter: "", token } });
  } catch (error) {
    if (!(error instanceof KvorumError) || error.code !== "permission-denied") throw error;
  }
}
