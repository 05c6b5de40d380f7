import { getCertificateDigest } from "../../lib/pki/index.ts";
import { type Clock, type Logger, sleepUnlessAborted } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { RunningClient, RunningServer } from "../roles/index.ts";
import { ADMISSION_RETRY_MS } from "./limits.ts";
import { fetchTrustedCas, sendNodeReport } from "./node/node-calls.ts";

export interface CaRotationOptions {
  readonly agent: RunningServer | RunningClient;
  readonly nodeId: string;
  readonly renew: () => Promise<void>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Renews this node's certificate whenever the cluster's CA is rotated, and reports the current
 * issuer to the cluster.
 */
export async function watchCaRotation(
  { agent, nodeId, renew, clock, logger }: CaRotationOptions,
  signal: AbortSignal,
): Promise<void> {
  const issuer = (): string => agent.identity?.authorities[0] ?? "";
  let [seen, reportedIssuer] = ["", ""];
  for (let minIndex = 0; !signal.aborted; ) {
    try {
      if (agent.identity === undefined)
        throw new KvorumError("unavailable", "The servers have not issued a certificate yet");
      const { value, meta } = await fetchTrustedCas(agent.ownBackend, { minIndex, signal });
      if (issuer() !== value[0] || (seen !== "" && seen !== value.join())) {
        await renew();
        if (issuer() !== value[0])
          throw new KvorumError("unavailable", "The server does not have the new CA yet");
        logger.info("Renewed the certificate of this node after a CA rotation");
      }
      seen = value.join();
      if (reportedIssuer !== issuer())
        await sendNodeReport(agent.ownBackend, {
          nodeId,
          statuses: [],
          issuer: getCertificateDigest(issuer()),
        });
      reportedIssuer = issuer();
      minIndex = meta.index;
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      logger.debug("Failed to check for a CA rotation; will retry", { error: error.message });
      await sleepUnlessAborted(clock, ADMISSION_RETRY_MS, signal);
    }
  }
}
