import { RaftDriver } from "./driver.ts";
import type { RaftNode } from "./node.ts";
import type { RaftOptions } from "./options.ts";
import { restoreRaft } from "./restore.ts";

/**
 * Restores the stored state and starts the Raft node. Rejects with code `corrupt` or `disk` if
 * storage is damaged or unreadable.
 */
export async function startRaft(options: RaftOptions): Promise<RaftNode> {
  const { log, metrics } = options;
  const restore = metrics.counter(
    "raft.restore",
    "Times the state was restored from a snapshot at the start",
  );
  const restored = await restoreRaft(options);
  if (restored.appliedIndex > 0) {
    restore.add(1);
    log.info("State restored", {
      index: restored.appliedIndex,
      bytes: restored.snapshotBytes,
    });
  }
  return new RaftDriver(options, restored);
}
