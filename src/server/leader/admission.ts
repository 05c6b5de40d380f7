import { KvorumError } from "../../lib/util/errors.ts";
import type { ServerContext } from "../context.ts";
import { checkServerCanJoin } from "../endpoints/operator.ts";
import type { Member } from "../interfaces.ts";

/** Returns the servers that are alive in the gossip pool but not in the Raft configuration. */
export function findJoiningServers({ members, raft }: ServerContext): readonly Member[] {
  const known = new Set(raft.status().configuration.servers.map(({ id }) => id));
  return members
    .servers()
    .filter(({ id, status }) => status === "alive" && id !== "" && !known.has(id));
}

/**
 * Adds a server as a learner, which autopilot promotes later. Any dead server with the same name is
 * removed first. Skips the server for this round if it is unreachable or has another cluster's log.
 * `loggedErrors` suppresses repeated warnings.
 */
export async function admitServer(
  context: ServerContext,
  member: Member,
  loggedErrors: Map<string, string>,
): Promise<void> {
  const { raft, rpc, logger } = context;
  const { id, name, address } = member;
  try {
    rejectRemovedServer(context, id);
    const stats = await rpc.call({ id, address }, "Status.Server", {});
    if (stats.id !== id)
      return logger.debug("A different server responded at this address", {
        server: name,
        id,
        address,
        there: stats.id,
      });
    // The pool can miss a leave, for example right after a restart. As a voter, the server would
    // count toward the quorum after it has stopped.
    if (stats.hasLeft === true) return await context.members.forceLeave(name);
    const before = raft
      .status()
      .configuration.servers.find((server) => server.name.toLowerCase() === name.toLowerCase());
    if (before !== undefined && !isAlive(context, before.id)) {
      logger.info("Server replaces another one of the same name", {
        server: name,
        id,
        before: before.id,
      });
      await raft.changeMembership({ kind: "remove", id: before.id });
    }
    checkServerCanJoin(context, stats, address);
    await raft.changeMembership({ kind: "add-learner", id, address: stats.address, name });
    logger.info("Server added as a learner", { server: name, id, address: stats.address });
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    if (loggedErrors.get(id) !== error.message)
      logger.warn("Cannot add server yet", { server: name, id, error: error.message });
    loggedErrors.set(id, error.message);
  }
}

/**
 * Rejects a server that was removed from the swarm. A server that missed its own removal still has
 * a valid log and gossip key, and would otherwise rejoin automatically.
 */
function rejectRemovedServer({ state }: ServerContext, id: string): void {
  if (state.workloads.view().cluster?.removedAgents?.[id] !== undefined)
    throw new KvorumError(
      "permission-denied",
      "The server was removed from the swarm. It must leave and then rejoin with a join token",
    );
}

function isAlive({ members }: ServerContext, id: string): boolean {
  return members.servers().some((server) => server.id === id && server.status === "alive");
}
