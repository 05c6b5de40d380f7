import type { MasterKey } from "../../cluster/storage/index.ts";
import type { Platform } from "../../lib/platform/index.ts";
import type { Explanation } from "../../model/index.ts";
import type { BackupSettings } from "../config/index.ts";
import type { Destination } from "./destination/interfaces.ts";

export interface BackupOptions {
  readonly destination: Destination;
  readonly settings: Pick<BackupSettings, "intervalMs" | "retain">;
  readonly datacenter: string;
  readonly serverId: string;
  /** Whether `kvorum init` has just created the cluster, so that its directory may be a new one. */
  readonly isNewCluster?: boolean;
  readonly platform: Pick<Platform, "clock" | "files" | "jobs" | "log" | "metrics">;
  /** The server's data directory. Empty in dev mode. */
  readonly dataDir: string;
  /** The faults of the stored backups by their source, which the leader lists as a problem. */
  readonly failures: Map<string, Explanation>;
  /** Returns the store's epoch, or `undefined` while the store is not ready for a backup. */
  readonly getEpoch: () => string | undefined;
  readonly isLeader: () => boolean;
  /** Streams a snapshot archive that includes every acknowledged write. */
  readonly saveSnapshot: () => Promise<{ index: number; chunks: AsyncIterable<Uint8Array> }>;
  /** Returns the key that protects the data directory, if it is encrypted. */
  readonly getMasterKey: () => MasterKey | undefined;
}
