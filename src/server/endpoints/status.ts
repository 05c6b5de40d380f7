import type { RaftConfigurationServer } from "../../cluster/raft/index.ts";
import type { ServerStats } from "../../model/index.ts";
import { KVORUM_VERSION, LOG_VERSION } from "../../model/index.ts";
import type { ServerContext } from "../context.ts";
import { getServerFindings } from "../overview/findings.ts";
import { listKnownWarnings } from "../overview/known-warnings.ts";
import { listLocalProblems } from "../overview/local-problems.ts";
import { listPoorLinks } from "../overview/poor-links.ts";
import { listRestartAges } from "../overview/restarts.ts";
import { getDataCondition } from "../verification/problems.ts";

/** Returns the leader's `ip:port`, or an empty string if there is no known leader. */
export function getLeaderAddress(context: ServerContext): string {
  return context.leadership.view.leader?.address ?? "";
}

export function getVoterAddresses(context: ServerContext): readonly string[] {
  return context.raft
    .status()
    .configuration.servers.filter((server) => server.suffrage === "voter")
    .map((server) => server.address);
}

/** Fetches the status of a server, which may be this one. */
export async function fetchPeerStats(
  context: ServerContext,
  { id, address }: Pick<RaftConfigurationServer, "id" | "address">,
): Promise<ServerStats> {
  if (id === context.settings.id) return getServerStats(context);
  return context.rpc.call({ id, address }, "Status.Server", {});
}

/**
 * Returns this server's status. Autopilot uses the status for health checks, and a leader reads it
 * before adding this server to the cluster.
 */
export function getServerStats(context: ServerContext): ServerStats {
  const status = context.raft.status();
  const { settings, rpc } = context;
  const replication = context.replication.getHealth();
  const { epoch, lineage } = status.configuration;
  const { leaderless } = context.leadership;
  const rivalEpochs = settings.history?.rivalEpochs;
  const condition = getDataCondition(context);
  return {
    id: settings.id,
    name: settings.nodeName,
    datacenter: settings.datacenter,
    version: settings.version,
    release: KVORUM_VERSION,
    logVersion: settings.logVersion ?? LOG_VERSION,
    lastTerm: status.lastLogTerm,
    lastIndex: status.lastLogIndex,
    lastContactMs:
      status.lastContactMs === undefined ? undefined : Math.floor(status.lastContactMs),
    address: rpc.address,
    servers: status.configuration.servers.map(({ id }) => id),
    raft: {
      role: status.role,
      term: status.term,
      commitIndex: status.commitIndex,
      appliedIndex: status.appliedIndex,
    },
    capacity: context.quota.memory.ownCapacity,
    ...(context.members.hasLeft() && { hasLeft: true }),
    ...(replication && { replication }),
    ...(epoch !== undefined && { epoch }),
    ...(rivalEpochs && { rivalEpochs }),
    ...(lineage && { lineage }),
    ...(condition && { condition }),
    problems: listLocalProblems(context),
    ...(leaderless && { leaderless }),
    wallMs: Math.round(context.platform.clock.wall()),
    ...(context.raft.isInContact() && { leaderId: status.leader?.id }),
    uncleanRestarts: listRestartAges(context).length,
    dialErrors: status.configuration.servers.flatMap(({ id }) => {
      const error = rpc.getDialError(id);
      return error === undefined ? [] : { id, error };
    }),
    poorLinks: listPoorLinks(context),
    ...(settings.schedulesBackups && {
      backupKeyFingerprint: settings.getBackupKeyFingerprint?.(),
    }),
    ...getServerFindings(context),
    hasWarnings: listKnownWarnings(context).length > 0,
    // A server that has lost its data must not pass for a new one, which could bootstrap a cluster.
    empty: status.lastLogIndex === 0 && context.raft.fault === undefined,
  };
}
