import { LOG_VERSION } from "../../../src/server/state/index.ts";
import type { World } from "./interfaces.ts";

/** Describes a server that has not applied the log up to `index`, or has not caught up otherwise. */
export function findLaggingReplica(world: World, index: number): string | undefined {
  const term = world.leader()?.server?.raft.status().term;
  for (const { name, server } of world.agents) {
    if (server === undefined) continue;
    const status = server.raft.status();
    if (status.term !== term) return `${name} is in term ${status.term} instead of ${term}`;
    if (status.appliedIndex < index)
      return `${name} has applied ${status.appliedIndex} of ${index}`;
    if (server.state.clusterVersion < LOG_VERSION) return `${name} has an old cluster version`;
  }
  return undefined;
}

/** Waits until all servers are at the same index, and fails the run unless their states match. */
export async function checkReplicasMatch(world: World): Promise<void> {
  const compare = (): boolean => {
    const states = world.agents.flatMap(({ server }) => server?.state ?? []);
    if (new Set(states.map(({ lastIndex }) => lastIndex)).size > 1) return false;
    if (new Set(states.map((state) => state.stateHash())).size > 1)
      world.scheduler.fail("state-machine safety", `states differ at ${states[0]?.lastIndex}`);
    return true;
  };
  if (!(await world.until(compare, 15_000)))
    world.scheduler.fail("convergence", "the servers never reach the same index");
}
