import { type Clock, type Logger, pause } from "../../lib/platform/index.ts";
import { KvorumError, messageOf } from "../../lib/util/errors.ts";
import type { NodeAccess } from "../../model/index.ts";
import type { RunningClient, RunningNode } from "../roles/index.ts";
import { ENROL_AGAIN_MS, REFUSED_AGAIN_MS } from "./limits.ts";
import { joinVersion } from "./node-calls.ts";

export interface AccessTokenOptions {
  readonly agent: RunningNode | RunningClient;
  readonly nodeId: string;
  readonly access: () => NodeAccess | undefined;
  /** Keeps the new one for the next start. */
  readonly store: (access: NodeAccess) => Promise<void>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Replaces the access token that this node got when it joined, whenever the join token of its role was rotated. */
export async function keepTokenRenewed({ agent, nodeId, access, store, clock, logger }: AccessTokenOptions, signal: AbortSignal): Promise<void> {
  let told = "";
  for (let minIndex = 0; !signal.aborted; ) {
    const held = access();
    if (held === undefined) return;
    const { secretId: token } = held;
    try {
      const { value, meta } = await joinVersion(agent.ownBackend, { nodeId, minIndex, signal, token });
      if (value !== "" && value !== held.joinVersion) {
        const next = await agent.ownBackend.call("Swarm.RenewToken", { nodeId, options: { datacenter: "", token } });
        // An operator may have given the agent another one.
        if (agent.tokens.all.agent === token) agent.tokens.set({ agent: next.secretId });
        await store(next);
        logger.info("Renewed the access token of this node");
        await giveBackToken(agent, token);
      }
      minIndex = meta.index;
      told = "";
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      if (error.code === "permission-denied" && told !== error.message) logger.warn("Cannot renew the access token of this node", { error: messageOf(error) });
      told = error.message;
      await pause(clock, error.code === "permission-denied" ? REFUSED_AGAIN_MS : ENROL_AGAIN_MS, signal);
    }
  }
}

/** Makes a token of this node worthless. Does not reject where it is one that somebody else made. */
export async function giveBackToken({ ownBackend }: RunningNode | RunningClient, token: string): Promise<void> {
  try {
    await ownBackend.call("Acl.Logout", { options: { datacenter: "", token } });
  } catch (error) {
    if (!(error instanceof KvorumError) || error.code !== "permission-denied") throw error;
  }
}
