import { KvorumError } from "../../lib/util/errors.ts";
import type { ServerContext } from "../context.ts";
import { refuseStranger } from "../endpoints/operator.ts";
import type { Member } from "../ports.ts";

/** Servers that live in the pool and are not in raft's configuration. */
export function newcomers({ members, raft }: ServerContext): readonly Member[] {
  const known = new Set(raft.status().configuration.servers.map(({ id }) => id));
  return members.servers().filter(({ id, status }) => status === "alive" && id !== "" && !known.has(id));
}

/**
 * Takes a server in as a learner; autopilot lets it vote later. A server of the same name that the newcomer has replaced goes first. Whoever
 * cannot be reached or has a history of its own stays out, and is asked again in the next round; `told` keeps what has been said of it.
 */
export async function admit(context: ServerContext, member: Member, told: Map<string, string>): Promise<void> {
  const { raft, rpc, logger } = context;
  const { id, name, address } = member;
  try {
    refuseRemoved(context, id);
    const stats = await rpc.call({ id, address }, "Status.Server", {});
    if (stats.id !== id) return logger.debug("Another server answers at its address", { server: name, id, address, there: stats.id });
    const before = raft.status().configuration.servers.find((server) => server.name.toLowerCase() === name.toLowerCase());
    if (before !== undefined && !isAlive(context, before.id)) {
      logger.info("Server replaces another one of the same name", { server: name, id, before: before.id });
      await raft.changeMembership({ kind: "remove", id: before.id });
    }
    refuseStranger(context, stats, address);
    await raft.changeMembership({ kind: "add-learner", id, address: stats.address, name });
    logger.info("Server added as a learner", { server: name, id, address: stats.address });
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    if (told.get(id) !== error.message) logger.warn("Cannot add server yet", { server: name, id, error: error.message });
    told.set(id, error.message);
  }
}

/** One that missed its removal still lives in the pool, with this cluster's log and gossip key. As a voter it would be back by itself. */
function refuseRemoved({ state }: ServerContext, id: string): void {
  if (state.swarm.view().cluster?.removedAgents?.[id] !== undefined)
    throw new KvorumError("permission-denied", "It was removed from the swarm: let it leave, then join with a token");
}

function isAlive({ members }: ServerContext, id: string): boolean {
  return members.servers().some((server) => server.id === id && server.status === "alive");
}
