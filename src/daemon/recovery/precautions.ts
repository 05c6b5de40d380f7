// What a new epoch needs besides the recovered rows, because of the state that it replaces.
import type { RaftConfigurationServer } from "../../cluster/raft/index.ts";
import { PREVIOUS_RELEASE } from "../../model/index.ts";
import { DELAY_OF_ALL_LOCKS } from "../../server/state/index.ts";
import type { InstallPlan } from "./plan.ts";
import type { Source } from "./sources/source.ts";

export const HOLD_NOTICE = `This server has the data format of ${PREVIOUS_RELEASE.name}, so the upgrade is held afterward. End that with \`kvorum operator finalize-upgrade\`.`;
export const LOCK_NOTICE = `New locks are refused for ${DELAY_OF_ALL_LOCKS.delayNs / 1e9} s after the start, because a program may hold a lock that the recovered data lacks.`;

/** Reports whether the server could still return to the previous release. */
export function needsUpgradeHold(own: Source | undefined): boolean {
  return own?.log?.version === PREVIOUS_RELEASE.logVersion;
}

/** Reports whether the epoch of these servers may lack an acknowledged write. */
export function mayLoseWrites(
  { trace, released }: InstallPlan,
  servers: readonly RaftConfigurationServer[],
): boolean {
  if (trace.hasPassedPoint || trace.hasGaps || trace.missing.length + released.length > 0)
    return true;
  // If a majority of the voters is recovered together, their election chooses a complete log.
  const voters = trace.configuration.servers.filter(({ suffrage }) => suffrage === "voter");
  const kept = voters.filter(({ id }) =>
    servers.some((server) => server.id === id && server.suffrage === "voter"),
  );
  const isJointMajority = servers.length > 1 && kept.length > voters.length / 2;
  return trace.uncertain.length > 0 && !isJointMajority;
}
