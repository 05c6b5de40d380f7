import { digestOf } from "../../lib/pki/index.ts";
import { type Clock, type Logger, pause } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { RunningClient, RunningNode } from "../roles/index.ts";
import { ENROL_AGAIN_MS } from "./limits.ts";
import { authorities, report } from "./node-calls.ts";

export interface AuthorityOptions {
  readonly agent: RunningNode | RunningClient;
  readonly nodeId: string;
  readonly renew: () => Promise<void>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Gets another certificate for this node whenever the cluster's authority was rotated, and tells the cluster whose certificate it shows. */
export async function followAuthority({ agent, nodeId, renew, clock, logger }: AuthorityOptions, signal: AbortSignal): Promise<void> {
  const issuer = (): string => agent.identity?.authorities[0] ?? "";
  let [seen, told] = ["", ""];
  for (let minIndex = 0; !signal.aborted; ) {
    try {
      if (agent.identity === undefined) throw new KvorumError("unavailable", "The servers have given no certificate yet");
      const { value, meta } = await authorities(agent.ownBackend, { minIndex, signal });
      if (issuer() !== value[0] || (seen !== "" && seen !== value.join())) {
        await renew();
        if (issuer() !== value[0]) throw new KvorumError("unavailable", "The server that was asked has not heard of the new authority yet");
        logger.info("Renewed the certificate of this node: the cluster's authority was rotated");
      }
      seen = value.join();
      if (told !== issuer()) await report(agent.ownBackend, { nodeId, statuses: [], issuer: digestOf(issuer()) });
      told = issuer();
      minIndex = meta.index;
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      logger.debug("Cannot follow the cluster's authority yet", { error: error.message });
      await pause(clock, ENROL_AGAIN_MS, signal);
    }
  }
}
