import { waitAtMost } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import {
  KVORUM_VERSION,
  LOG_VERSION,
  PREVIOUS_RELEASE,
  type UpgradeStatus,
} from "../../model/index.ts";
import type { ServerContext } from "../context.ts";
import { fetchPeerStats } from "../endpoints/status.ts";
import { findServerLoss } from "../leader/server-losses.ts";
import { isUpgradeHeld } from "./hold.ts";

const VERSION_QUERY_TIMEOUT_MS = 2_000;

interface ServerVersion {
  readonly name: string;
  readonly state: "upgraded" | "outdated" | "unreachable";
  /** Set if the server is upgraded. */
  readonly release?: string | undefined;
}

/**
 * Returns the progress of the upgrade, or `undefined` if this server's state may be too old to
 * tell. It queries the servers directly, because the leader may run the previous release.
 */
export async function readUpgradeStatus(
  context: ServerContext,
): Promise<UpgradeStatus | undefined> {
  const { leader, appliedIndex, catchUpIndex } = context.raft.status();
  const { clusterVersion } = context.state;
  const Finalized = clusterVersion >= LOG_VERSION;
  const isCurrent =
    clusterVersion >= PREVIOUS_RELEASE.logVersion &&
    leader !== undefined &&
    appliedIndex >= catchUpIndex;
  if (!Finalized && !isCurrent) return undefined;
  const servers = Finalized ? [] : await fetchServerVersions(context);
  const listNames = (wanted: ServerVersion["state"]): string[] =>
    servers.flatMap(({ name, state }) => (state === wanted ? name : [])).sort();
  const OtherVersions = servers.flatMap(({ name, release = KVORUM_VERSION }) =>
    release === KVORUM_VERSION ? [] : { Name: name, Version: release },
  );
  return {
    Version: KVORUM_VERSION,
    PreviousVersion: PREVIOUS_RELEASE.name,
    Finalized,
    Held: isUpgradeHeld(context),
    Upgraded: listNames("upgraded"),
    Outdated: listNames("outdated"),
    Unreachable: listNames("unreachable"),
    ...(OtherVersions.length > 0 && { OtherVersions }),
  };
}

async function fetchServerVersions(context: ServerContext): Promise<readonly ServerVersion[]> {
  const configured = context.raft.status().configuration.servers;
  // After a recovery, a running server can be outside the Raft configuration.
  const alive = context.members.servers().filter(({ status }) => status === "alive");
  const joining = alive.filter((member) => !configured.some(({ id }) => id === member.id));
  const servers = [...configured, ...joining];
  const members = servers.map(async (server): Promise<ServerVersion> => {
    const { name } = server;
    const call = fetchPeerStats(context, server).catch(crashOnBug);
    const stats = await waitAtMost(context.platform.clock, VERSION_QUERY_TIMEOUT_MS, call);
    if (stats === undefined) return { name, state: "unreachable" };
    if ((stats.logVersion ?? 0) < LOG_VERSION) return { name, state: "outdated" };
    return { name, state: "upgraded", release: stats.release };
  });
  const removed = findServerLoss(context)
    .servers.filter((lost) => !servers.some(({ name }) => name === lost.name))
    .map(({ name }): ServerVersion => ({ name, state: "unreachable" }));
  return [...(await Promise.all(members)), ...removed];
}
