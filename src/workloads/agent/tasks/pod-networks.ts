// The engine resolves a container's host name for every container on the same engine network, before
// it asks the agent. Tenants choose host names, so each namespace's pods get their own engine
// network. The overlay driver connects all of these to the one bridge of the pod network.
import type { TaskRow } from "../../../model/workload/index.ts";

/** Returns the value of `LABEL_NETWORK` on a namespace's copy of the pod network. */
export function getPodNetworkKey(networkId: string, namespace: string): string {
  return `${networkId}/${namespace}`;
}

/** Lists the values of `LABEL_NETWORK` on the engine networks that a task may use. */
export function listNetworkKeys({ networks, spec: { Namespace } }: TaskRow): readonly string[] {
  return networks.flatMap(({ networkId }) =>
    Namespace === undefined ? [networkId] : [networkId, getPodNetworkKey(networkId, Namespace)],
  );
}
