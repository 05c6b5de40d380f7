import { SimRandom } from "./engine/random.ts";

/**
 * The faults to inject in a run. Each `…EveryMs` is the mean interval between events, or 0 for
 * never. Times are virtual milliseconds.
 */
export interface FaultProfile {
  /** Minimum and maximum one-way latency. */
  readonly latencyMs: readonly [number, number];
  /** Fraction of messages lost. On streams, loss appears as retransmission delay. */
  readonly lossRate: number;
  /** The fraction of datagrams that are duplicated, and the fraction that are reordered. */
  readonly duplicateRate: number;
  readonly reorderRate: number;
  /** Interval between connection resets. */
  readonly resetEveryMs: number;
  /** Interval and duration of one-way or two-way partitions. */
  readonly partitionEveryMs: number;
  readonly partitionMs: readonly [number, number];
  /**
   * These fields set the interval between crashes, the downtime, and the fraction of crashes that
   * are power losses. A power loss does not notify peers.
   */
  readonly crashEveryMs: number;
  readonly downMs: readonly [number, number];
  readonly powerLossShare: number;
  /** Interval between graceful restarts. */
  readonly restartEveryMs: number;
  /** Interval between power losses of all servers. */
  readonly blackoutEveryMs: number;
  /** Interval and duration of event-loop stalls. */
  readonly stallEveryMs: number;
  readonly stallMs: readonly [number, number];
  /** Interval and maximum size of wall-clock jumps, in either direction. */
  readonly wallStepEveryMs: number;
  readonly wallStepMs: number;
  /** Latency range of a synced write. */
  readonly syncMs: readonly [number, number];
  /**
   * The interval between periods in which a disk is slow, and the latency that is added to writes
   * during such a period.
   */
  readonly slowDiskEveryMs: number;
  readonly slowDiskMs: readonly [number, number];
  /** Interval and duration of full-disk periods. */
  readonly fullDiskEveryMs: number;
  readonly fullDiskMs: readonly [number, number];
  /** Interval and duration of periods in which a disk completes no operation. */
  readonly hungDiskEveryMs: number;
  readonly hungDiskMs: readonly [number, number];
  /** Intervals between operator actions. */
  readonly membershipEveryMs: number;
  readonly transferEveryMs: number;
  readonly snapshotEveryMs: number;
}

export const NO_FAULTS: FaultProfile = {
  latencyMs: [0.2, 1],
  lossRate: 0,
  duplicateRate: 0,
  reorderRate: 0,
  resetEveryMs: 0,
  partitionEveryMs: 0,
  partitionMs: [100, 2_000],
  crashEveryMs: 0,
  downMs: [10, 3_000],
  powerLossShare: 0.3,
  restartEveryMs: 0,
  blackoutEveryMs: 0,
  stallEveryMs: 0,
  stallMs: [20, 1_500],
  wallStepEveryMs: 0,
  wallStepMs: 600_000,
  syncMs: [0.3, 3],
  slowDiskEveryMs: 0,
  slowDiskMs: [50, 800],
  fullDiskEveryMs: 0,
  fullDiskMs: [100, 1_500],
  hungDiskEveryMs: 0,
  hungDiskMs: [500, 6_000],
  membershipEveryMs: 0,
  transferEveryMs: 0,
  snapshotEveryMs: 0,
};

export type FaultField = Extract<keyof FaultProfile, `${string}EveryMs` | `${string}Rate`>;

interface Fault {
  /** The name for `--with` and `--without`. */
  readonly name: string;
  /** The fraction of seeds that have the fault. */
  readonly share: number;
  /** The typical value of its field, for Raft alone. */
  readonly mean: number;
  readonly minServers?: number;
}

export const FAULTS: Readonly<Record<FaultField, Fault>> = {
  lossRate: { name: "message-loss", share: 0.4, mean: 0.02 },
  duplicateRate: { name: "duplicates", share: 0.4, mean: 0.02 },
  reorderRate: { name: "reordering", share: 0.4, mean: 0.02 },
  resetEveryMs: { name: "resets", share: 0.4, mean: 800 },
  partitionEveryMs: { name: "partitions", share: 0.5, mean: 1_500 },
  crashEveryMs: { name: "crashes", share: 0.5, mean: 1_000 },
  restartEveryMs: { name: "restarts", share: 0.3, mean: 2_000 },
  blackoutEveryMs: { name: "blackouts", share: 0.15, mean: 3_000 },
  stallEveryMs: { name: "pauses", share: 0.4, mean: 1_000 },
  wallStepEveryMs: { name: "clock-jumps", share: 0.3, mean: 1_000 },
  slowDiskEveryMs: { name: "slow-disks", share: 0.3, mean: 2_000 },
  fullDiskEveryMs: { name: "full-disks", share: 0.15, mean: 4_000 },
  membershipEveryMs: { name: "membership-changes", share: 0.4, mean: 600 },
  transferEveryMs: { name: "transfers", share: 0.4, mean: 1_200, minServers: 2 },
  snapshotEveryMs: { name: "compactions", share: 0.5, mean: 700 },
  hungDiskEveryMs: { name: "hung-disks", share: 0.2, mean: 5_000 },
};

/**
 * Generates the fault profile for a seed. Unless `chosen` names the faults, each is enabled
 * independently, so that all combinations occur.
 */
export function generateFaultProfile(seed: number, chosen?: ReadonlySet<string>): FaultProfile {
  const random = new SimRandom(seed, "weather");
  const hasFaults = random.chance(0.95);
  const drawValue = ({ name, share, mean }: Fault): number => {
    if (chosen === undefined)
      return hasFaults && random.chance(share) ? random.between(0.5, 2) * mean : 0;
    // Dropping one fault must not change the pace of the others.
    const value = random.between(0.5, 2) * mean;
    return chosen.has(name) ? value : 0;
  };
  const far = random.chance(0.3);
  const slow = random.chance(0.2);
  const values = Object.entries(FAULTS).map(([field, fault]) => [field, drawValue(fault)]);
  return {
    ...NO_FAULTS,
    latencyMs: far ? [2, 25] : NO_FAULTS.latencyMs,
    syncMs: slow ? [3, 30] : NO_FAULTS.syncMs,
    ...Object.fromEntries(values),
  };
}
