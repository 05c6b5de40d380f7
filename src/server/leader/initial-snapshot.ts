import { sleepUnlessAborted } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { Scope } from "../../lib/util/scope.ts";
import { CallCancellation } from "../cancel.ts";
import type { ServerContext } from "../context.ts";
import { getRestoreIndex } from "../state/index.ts";

const RETRY_MS = 3000;

export type FileRestorer = (path: string, cancel: CallCancellation) => Promise<void>;

/**
 * Reports whether the cluster must still load `migration.snapshot`. A leader registers the servers
 * only after that, so a store that has ever had a node is in use and is never replaced.
 */
export function isAwaitingSnapshot({ settings, state }: ServerContext): boolean {
  if (!settings.initialSnapshot) return false;
  return state.tables.indexOf("nodes", "kvs") === 0 && getRestoreIndex(state.tables) === 0;
}

/** Reports whether this leader's cluster was already in use when `migration.snapshot` was set. */
export function isIgnoringSnapshot(context: ServerContext): boolean {
  const { settings, state, raft } = context;
  if (!settings.initialSnapshot || !raft.holdsLease()) return false;
  return !isAwaitingSnapshot(context) && getRestoreIndex(state.tables) === 0;
}

export function createAwaitingSnapshotError(): KvorumError {
  return new KvorumError(
    "unavailable",
    "The servers have not loaded migration.snapshot yet. They load it only if all of them start empty",
  );
}

/** Restores `migration.snapshot` into a new cluster, and retries until the term ends. */
export async function loadInitialSnapshot(
  context: ServerContext,
  { signal }: Scope,
  restoreFile: FileRestorer,
): Promise<void> {
  const { settings, logger, platform, state } = context;
  const path = settings.initialSnapshot;
  if (!path || getRestoreIndex(state.tables) > 0) return;
  if (!isAwaitingSnapshot(context))
    return logger.warn("Ignoring migration.snapshot, because the cluster was started without it");
  const cancel = new CallCancellation();
  signal.addEventListener("abort", cancel.fire);
  while (!signal.aborted && isAwaitingSnapshot(context)) {
    await restoreFile(path, cancel).catch((error: unknown) => {
      crashOnBug(error);
      logger.error("Failed to load migration.snapshot", { path, error });
      return sleepUnlessAborted(platform.clock, RETRY_MS, signal);
    });
  }
}
