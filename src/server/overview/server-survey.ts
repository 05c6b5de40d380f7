// Asks each server for its state during an outage, when no leader can report on them.

import { crashOnBug } from "../../lib/util/assert.ts";
import { compareStrings } from "../../lib/util/sort-steps.ts";
import type { LeaderlessPeriod, ServerStats, SurveyedServer } from "../../model/index.ts";
import type { ServerContext } from "../context.ts";
import { fetchPeerStats } from "../endpoints/status.ts";
import { listReportedProblems } from "./local-problems.ts";

export interface SurveyResult {
  readonly name: string;
  readonly address: string;
  readonly membership: SurveyedServer["Membership"];
  /** `undefined` if the server did not respond. */
  readonly stats: ServerStats | undefined;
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
      try {
        const stats = await fetchPeerStats(context, { id, address });
        return { name, address, membership, stats };
      } catch (error) {
        crashOnBug(error);
        return { name, address, membership, stats: undefined };
      }
    },
  );
  return Promise.all(results);
}

/** Converts a survey for the API. A server whose node the caller may not read has no name. */
export function presentSurvey(
  context: ServerContext,
  survey: readonly SurveyResult[],
  canReadNode: (name: string) => boolean,
): readonly SurveyedServer[] {
  const rows = survey.map(({ name, address, membership, stats }) => ({
    Name: canReadNode(name) ? name : "",
    Address: address,
    Membership: membership,
    ...(stats && {
      State: {
        Role: stats.raft?.role ?? "",
        Epoch: stats.epoch ?? "",
        LastIndex: stats.lastIndex,
        Problems: listReportedProblems(context, stats).map(({ Code }) => Code),
      },
    }),
  }));
  return rows.sort((a, b) => compareStrings(a.Name || a.Address, b.Name || b.Address));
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
