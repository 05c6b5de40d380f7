import { digestOf } from "../lib/pki/index.ts";
import { pause } from "../lib/platform/index.ts";
import { KvorumError, messageOf } from "../lib/util/errors.ts";
import type { Scope } from "../lib/util/scope.ts";
import type { OrchestratorContext } from "../server/index.ts";
import type { SwarmView } from "../server/state/index.ts";
import { planRetryMs } from "./limits.ts";
import { Wake } from "./wake.ts";

/** Ends the rotation of the authority when every node shows a certificate of the new one. Ends with the term. */
export function endRotations(context: OrchestratorContext, term: Scope): void {
  const wake = new Wake(context.platform.clock);
  term.spawn("rotation of the authority", async (signal) => {
    signal.addEventListener("abort", wake.call);
    while (!signal.aborted) {
      using _change = context.onceChanged(wake.call);
      const { cluster } = context.view();
      if (cluster === undefined || !isOver(context.view())) await wake.sleep(Number.POSITIVE_INFINITY);
      else {
        const { rotation: _, ...put } = cluster;
        try {
          await context.write([{ table: "clusters", seen: cluster.modifyIndex, put }], { whole: true });
          context.logger.info("All nodes have certificates of the new authority");
        } catch (error) {
          if (!(error instanceof KvorumError)) throw error;
          context.logger.warn("Cannot end the rotation of the authority yet", { error: messageOf(error) });
          await pause(context.platform.clock, planRetryMs, signal);
        }
      }
    }
  });
}

/** Nodes that are away have to come back first, or be removed: nobody would believe their certificates. */
function isOver({ cluster, nodes }: SwarmView): boolean {
  if (cluster?.rotation === undefined) return false;
  const present = digestOf(cluster.authority.certificate);
  return [...nodes.entries()].every(([, { issuer }]) => issuer === undefined || issuer === present);
}
