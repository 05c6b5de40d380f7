import type { MasterKey } from "../../cluster/storage/index.ts";
import type { Platform } from "../../lib/platform/index.ts";
import type { Explanation } from "../../model/index.ts";
import type { BackupSettings } from "../config/index.ts";

export interface BackupOptions {
  readonly settings: Pick<BackupSettings, "directory" | "intervalMs" | "retain">;
  readonly datacenter: string;
  readonly platform: Pick<Platform, "clock" | "files" | "log" | "metrics">;
  /** The server's data directory, whose disk space backups must not use up. Empty in dev mode. */
  readonly dataDir: string;
  /** Returns the disk space that Raft needs for its next snapshot. */
  readonly getSnapshotBytes: () => number;
  /** The current failures by their source, which the server lists as a problem. */
  readonly failures: Map<string, Explanation>;
  /** Returns the store's epoch, or `undefined` while the store is not ready for a backup. */
  readonly getEpoch: () => string | undefined;
  readonly isLeader: () => boolean;
  /** Streams a snapshot archive that includes every acknowledged write. */
  readonly saveSnapshot: () => Promise<AsyncIterable<Uint8Array>>;
  /** Returns the key that protects the data directory, if it is encrypted. */
  readonly getMasterKey: () => MasterKey | undefined;
}
