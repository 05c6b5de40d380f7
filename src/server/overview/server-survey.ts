// Asks each server for its own state.

import type { RaftConfigurationServer } from "../../cluster/raft/index.ts";
import { waitAtMost } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { getErrorMessage } from "../../lib/util/errors.ts";
import type { LeaderlessPeriod, ServerStats, SurveyedServer } from "../../model/index.ts";
import type { ServerContext } from "../context.ts";
import { fetchPeerStats } from "../endpoints/status.ts";

export const SURVEY_TIMEOUT_MS = 1_500;
/** A server that is known to be unreachable must not delay every overview. */
const REDIAL_TIMEOUT_MS = 200;

export interface SurveyResult extends Pick<RaftConfigurationServer, "id" | "name" | "address"> {
  readonly membership: SurveyedServer["Membership"];
  /** Absent if the server did not respond. `error` then says why. */
  readonly stats?: ServerStats;
  readonly error?: string;
  /** The least by which its clock is ahead of this server's, or behind it if negative. */
  readonly clockOffsetMs?: number;
}

/** Calls the servers of the Raft configuration, and the live ones that only gossip knows. */
export function surveyServers(context: ServerContext): Promise<readonly SurveyResult[]> {
  const { raft, rpc, members, settings } = context;
  const configured = raft.status().configuration.servers;
  const alive = members.servers().filter(({ status }) => status === "alive");
  const self = { id: settings.id, name: settings.nodeName, address: rpc.address };
  // Gossip takes precedence, because it has the current address of a server that has moved.
  const servers = new Map([...configured, ...alive, self].map((server) => [server.id, server]));
  // A server that has lost its data has no configuration.
  const unlisted = configured.length === 0 ? "unknown" : "none";
  const results = [...servers.values()].map(
    async ({ id, name, address }): Promise<SurveyResult> => {
      const membership = configured.find((server) => server.id === id)?.suffrage ?? unlisted;
      return { id, name, address, membership, ...(await askServer(context, { id, address })) };
    },
  );
  return Promise.all(results);
}

async function askServer(
  context: ServerContext,
  server: Pick<SurveyResult, "id" | "address">,
): Promise<Pick<SurveyResult, "stats" | "error" | "clockOffsetMs">> {
  const { clock } = context.platform;
  const dialError = context.rpc.getDialError(server.id);
  const timeoutMs = dialError === undefined ? SURVEY_TIMEOUT_MS : REDIAL_TIMEOUT_MS;
  const sentAt = clock.wall();
  try {
    const stats = await waitAtMost(clock, timeoutMs, fetchPeerStats(context, server));
    if (stats === undefined) return { error: dialError ?? `no response within ${timeoutMs} ms` };
    if (stats.wallMs === undefined) return { stats };
    // The server read its clock at some time during the call, so a delay is no offset.
    const nearestMs = Math.min(Math.max(stats.wallMs, sentAt), clock.wall());
    return { stats, clockOffsetMs: stats.wallMs - nearestMs };
  } catch (error) {
    crashOnBug(error);
    return { error: context.rpc.getDialError(server.id) ?? getErrorMessage(error) };
  }
}

/** Returns a leader that another server has heard from since this server lost contact. */
export function findRemoteLeader(
  { raft, leadership, settings }: ServerContext,
  survey: readonly SurveyResult[] = [],
): RaftConfigurationServer | undefined {
  const { leaderless } = leadership;
  if (leaderless === undefined || raft.fault !== undefined) return undefined;
  const { epoch, servers } = raft.status().configuration;
  const ids = survey.map(({ stats }) => {
    if (stats === undefined || stats.epoch !== epoch || !stats.servers.includes(settings.id))
      return undefined;
    const isNewer = (stats.lastContactMs ?? 0) + SURVEY_TIMEOUT_MS < leaderless.durationMs;
    return isNewer ? stats.leaderId : undefined;
  });
  return servers.find(({ id }) => id !== settings.id && ids.includes(id));
}

/** Returns the leader of this server's own cluster, if that has removed this server. */
export function findRemovingLeader(
  { raft, settings }: ServerContext,
  survey: readonly SurveyResult[] = [],
): SurveyResult | undefined {
  const { configuration, lastLogIndex } = raft.status();
  if (raft.fault !== undefined || lastLogIndex === 0) return undefined;
  return survey.find(
    ({ stats }) =>
      stats?.raft?.role === "leader" &&
      stats.epoch === configuration.epoch &&
      stats.lastIndex >= lastLogIndex &&
      !stats.servers.includes(settings.id),
  );
}

/**
 * Returns how long this server has had no leader. If it started during the outage, returns the
 * period of the server that lost its leader last or, if all have restarted, the longest period.
 */
export function findLeaderlessPeriod(
  { leadership }: ServerContext,
  survey: readonly SurveyResult[] = [],
): LeaderlessPeriod | undefined {
  const own = leadership.leaderless;
  if (own?.isSinceStart !== true) return own;
  if (survey.some(({ stats }) => stats?.raft?.role === "leader")) return own;
  const periods = survey
    .flatMap(({ stats }) => stats?.leaderless ?? [])
    .sort((a, b) => a.durationMs - b.durationMs);
  return periods.find(({ isSinceStart }) => !isSinceStart) ?? periods.at(-1) ?? own;
}
