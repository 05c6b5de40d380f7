import { getCertificateDigest } from "../../lib/pki/index.ts";
import type { Scope } from "../../lib/util/scope.ts";
import type { OrchestratorContext } from "../../server/index.ts";
import type { WorkloadStateView } from "../../server/state/index.ts";
import { runControlLoop } from "./control-loop.ts";

/**
 * Completes a CA rotation once every node presents a certificate from the new CA. Runs until the
 * leadership term ends.
 */
export function watchCaRotation(context: OrchestratorContext, term: Scope): void {
  const reconcile = async (): Promise<number> => {
    const { cluster } = context.view();
    if (cluster === undefined || !isRotationComplete(context.view()))
      return Number.POSITIVE_INFINITY;
    const { rotation: _, ...put } = cluster;
    await context.write([{ table: "clusters", seen: cluster.modifyIndex, put }], { atomic: true });
    context.logger.info("All nodes have certificates from the new CA");
    return 0;
  };
  const name = "CA rotation";
  term.spawn(name, (signal) => runControlLoop(context, signal, { name, reconcile }));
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
