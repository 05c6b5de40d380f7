// Decides which instances of a program may restart. It performs no I/O, and keeps no state.
import type { RolloutState } from "../../lib/util/consumers.ts";
import { MAX_BATCH_SHARE } from "./limits.ts";

/** An instance that is in contact. */
export interface Participant {
  readonly rollout: RolloutState;
  /** Whether its program runs the stored settings. */
  readonly isCurrent: boolean;
  /** Whether its program has failed with the last settings that it read. */
  readonly hasRejected: boolean;
  /** Whether an operator has asked it to try again. */
  readonly isRetryForced: boolean;
  /** Whether it has been given a turn that it has not used yet. */
  readonly isGranted: boolean;
}

/** Reports whether an instance shows that the stored settings work. */
export function hasProved({ rollout, isCurrent, hasRejected }: Participant): boolean {
  return isCurrent && rollout.Phase === "proved" && !hasRejected;
}

/**
 * Returns the instances that get a turn now. Until one has proved the settings, a turn lasts
 * through the trial. After that, it ends when the program is ready. With `isHeld`, an instance that
 * has left has rejected the settings.
 */
export function chooseTurns<P extends Participant>(group: readonly P[], isHeld: boolean): P[] {
  const isProved = group.some(hasProved);
  const isBusy = ({ rollout, isGranted }: P): boolean => {
    const isUnfinished = rollout.Phase === "starting" || (rollout.Phase === "trial" && !isProved);
    // Instances that have started together, and all want the next change, must not deadlock.
    return isGranted || (isUnfinished && (rollout.HasTurn || !rollout.WantsTurn));
  };
  const rejecters = group.filter(({ hasRejected }) => hasRejected);
  const isStopped = rejecters.length > 0 || (isHeld && !isProved);
  const eligible = isStopped ? rejecters.slice(0, 1) : group;
  const candidates = eligible.filter(
    ({ rollout, isRetryForced, isGranted }) => (rollout.WantsTurn || isRetryForced) && !isGranted,
  );
  const limit = isStopped ? 1 : getBatchSize(group, isProved);
  const busyCount = group.filter(isBusy).length;
  // An instance that holds a turn uses it for a further change too.
  const holders = busyCount <= limit ? candidates.filter(isBusy) : [];
  // An instance that is not ready goes first, because its restart takes no further one down.
  const isStarting = ({ rollout }: P): number => Number(rollout.Phase === "starting");
  const others = candidates
    .filter((candidate) => !isBusy(candidate))
    .sort((a, b) => isStarting(b) - isStarting(a));
  return [...holders, ...others.slice(0, Math.max(0, limit - busyCount))];
}

/** By default, as many instances restart together as already run the settings. */
function getBatchSize(group: readonly Participant[], isProved: boolean): number {
  const chosen = group.reduce(
    (size, { rollout }) => Math.min(size, rollout.Batch || size),
    Infinity,
  );
  if (Number.isFinite(chosen)) return chosen;
  if (!isProved) return 1;
  const updated = group.filter(
    ({ isCurrent, rollout }) => isCurrent && ["trial", "proved"].includes(rollout.Phase),
  );
  return Math.max(1, Math.min(updated.length, Math.floor(group.length * MAX_BATCH_SHARE)));
}
