import type { Logger, Platform } from "../../lib/platform/index.ts";
import type { Scope } from "../../lib/util/scope.ts";
import type { GossipAddress } from "./core/index.ts";
import type { Keyring } from "./keyring.ts";
import type { GossipMetrics } from "./metrics.ts";
import type { GossipRateLimitedLog } from "./rate-limited-log.ts";
import type { SerfSnapshotFile, SerfSnapshotState } from "./snapshot.ts";
import type { GossipTransport } from "./transport.ts";
import type { GossipSettings } from "./types.ts";

/** The dependencies and restored state of a gossip pool. */
export interface GossipPoolDeps {
  readonly settings: GossipSettings;
  readonly platform: Platform;
  readonly log: Logger;
  readonly rateLog: GossipRateLimitedLog;
  readonly metrics: GossipMetrics;
  readonly keyring: Keyring;
  readonly transport: GossipTransport;
  readonly scope: Scope;
  readonly address: GossipAddress;
  readonly file: SerfSnapshotFile | undefined;
  readonly savedMembers: SerfSnapshotState | undefined;
}
