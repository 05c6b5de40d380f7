import { raceWithAbortSignal } from "../../lib/util/async/abort.ts";
import type { Scope } from "../../lib/util/scope.ts";
import type { ClusterRow } from "../../model/workload/index.ts";
import type { OrchestratorContext } from "../../server/index.ts";
import { rotateCa } from "./control/index.ts";
import { runControlLoop } from "./control-loop.ts";

/** How often the leader looks whether a removed agent has left the gossip pool. */
const MEMBER_POLL_MS = 2_000;

/** Replaces the credentials that a removed manager knows. Runs until the leadership term ends. */
export function replaceExposedCredentials(context: OrchestratorContext, term: Scope): void {
  const save = async (cluster: ClusterRow, exposed: Exposure): Promise<number> => {
    const { exposed: _, ...fields } = cluster;
    const put = { ...fields, ...((exposed.ca || exposed.gossipKey) && { exposed }) };
    await context.write([{ table: "clusters", seen: cluster.modifyIndex, put }], { atomic: true });
    return 0;
  };
  const reconcile = async (): Promise<number> => {
    const { cluster } = context.view();
    if (cluster?.exposed === undefined) return Number.POSITIVE_INFINITY;
    const { exposed } = cluster;
    if (exposed.ca && cluster.rotation === undefined) {
      const rotated = await rotateCa(cluster, context.platform.clock.wall());
      return save(rotated, { ...exposed, ca: false });
    }
    if (!exposed.gossipKey) return Number.POSITIVE_INFINITY;
    // Gossip would hand the new key to a removed agent that still runs.
    if (hasLiveRemovedAgent(context, cluster)) return MEMBER_POLL_MS;
    // A query of a pool that stops is never answered.
    await raceWithAbortSignal(context.rotateGossipKey?.() ?? Promise.resolve(), term.signal);
    // After a change of the row meanwhile, the write conflicts, and the key is replaced again.
    return save(cluster, { ...exposed, gossipKey: false });
  };
  const name = "replacement of a removed manager's credentials";
  term.spawn(name, (signal) => runControlLoop(context, signal, { name, reconcile }));
}

type Exposure = NonNullable<ClusterRow["exposed"]>;

function hasLiveRemovedAgent(context: OrchestratorContext, cluster: ClusterRow): boolean {
  const removed = cluster.removedAgents ?? {};
  return context.members().some(({ id, status }) => status === "alive" && id in removed);
}
