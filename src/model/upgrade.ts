/**
 * While this key exists, the cluster keeps the data format of the previous release. The hold is a
 * key because the previous release can store one, but would reject a new setting or log command.
 */
export const UPGRADE_HOLD_KEY = "kvorum/upgrade/hold";

/** The progress of an upgrade from the previous release. */
export interface UpgradeStatus {
  /** The release of the server that responded. */
  readonly Version: string;
  readonly PreviousVersion: string;
  /** True if the cluster uses the new data format, which the previous release cannot read. */
  readonly Finalized: boolean;
  readonly Held: boolean;
  /** The servers' names by their release. All three lists are empty after finalizing. */
  readonly Upgraded: readonly string[];
  readonly Outdated: readonly string[];
  readonly Unreachable: readonly string[];
}
