import { getCertificateDigest } from "../lib/pki/index.ts";
import { InterruptibleSleeper, sleepUnlessAborted } from "../lib/platform/index.ts";
import { KvorumError } from "../lib/util/errors.ts";
import type { Scope } from "../lib/util/scope.ts";
import type { OrchestratorContext } from "../server/index.ts";
import type { WorkloadStateView } from "../server/state/index.ts";
import { PLANNER_RETRY_DELAY_MS } from "./limits.ts";

/**
 * Completes a CA rotation once every node presents a certificate from the new CA. Runs until the
 * leadership term ends.
 */
export function watchCaRotation(context: OrchestratorContext, term: Scope): void {
  const wake = new InterruptibleSleeper(context.platform.clock);
  term.spawn("CA rotation", async (signal) => {
    signal.addEventListener("abort", wake.call);
    while (!signal.aborted) {
      using _change = context.onceChanged(wake.call);
      const { cluster } = context.view();
      if (cluster === undefined || !isRotationComplete(context.view()))
        await wake.sleep(Number.POSITIVE_INFINITY);
      else {
        const { rotation: _, ...put } = cluster;
        try {
          await context.write([{ table: "clusters", seen: cluster.modifyIndex, put }], {
            atomic: true,
          });
          context.logger.info("All nodes have certificates from the new CA");
        } catch (error) {
          if (!(error instanceof KvorumError)) throw error;
          context.logger.warn("Failed to complete the CA rotation; retrying", { error });
          await sleepUnlessAborted(context.platform.clock, PLANNER_RETRY_DELAY_MS, signal);
        }
      }
    }
  });
}

/**
 * Reports whether all nodes have certificates from the new CA. An offline node blocks the rotation
 * until it returns or is removed, because completing the rotation would make its certificate
 * untrusted.
 */
function isRotationComplete({ cluster, nodes }: WorkloadStateView): boolean {
  if (cluster?.rotation === undefined) return false;
  const currentIssuer = getCertificateDigest(cluster.authority.certificate);
  return [...nodes.entries()].every(
    ([, { issuer }]) => issuer === undefined || issuer === currentIssuer,
  );
}
