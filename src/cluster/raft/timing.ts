import { DEFAULT_TIMING, type RaftTiming } from "./core/index.ts";
import {
  DEFAULT_RAFT_MULTIPLIER,
  HEARTBEAT_MS,
  MAX_IDLE_HEARTBEAT_MS,
  MAX_RAFT_MULTIPLIER,
  TICK_MS,
} from "./limits.ts";
import type { RaftOptions } from "./options.ts";

/** Returns the length of a Raft tick in milliseconds. */
export function getTickMs({ raftMultiplier }: Pick<RaftOptions, "raftMultiplier">): number {
  return TICK_MS * (raftMultiplier ?? DEFAULT_RAFT_MULTIPLIER);
}

/** Returns the timing for a tick length. Two heartbeats always fit within the leader lease. */
export function getRaftTiming(tickMs: number, maxMultiplier = MAX_RAFT_MULTIPLIER): RaftTiming {
  const toTicks = (ms: number): number => Math.max(1, Math.floor(ms / tickMs));
  return {
    ...DEFAULT_TIMING,
    tickMs,
    electionSpreadTicks: DEFAULT_TIMING.electionTicks / 2,
    maxWithholdTicks: Math.ceil((DEFAULT_TIMING.withholdTicks * TICK_MS * maxMultiplier) / tickMs),
    heartbeatTicks: toTicks(HEARTBEAT_MS),
    idleHeartbeatTicks: Math.min(toTicks(MAX_IDLE_HEARTBEAT_MS), DEFAULT_TIMING.leaseTicks / 2),
  };
}
