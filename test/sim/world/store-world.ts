import { FAULTS } from "../fault-profile.ts";
import { DEGRADATIONS } from "./degradations.ts";

/** A seed picks one element of each list. */
export interface WorldSize {
  readonly servers: readonly number[];
  readonly clients: readonly number[];
  readonly quotasKiB: readonly number[];
  readonly stormMs: number;
}

/** Many small, short runs meet more combinations than a few large ones. */
export const STORE_WORLD_SIZE: WorldSize = {
  servers: [3, 3, 3, 3, 3, 3, 3, 3, 1, 1, 1, 5],
  clients: [1],
  quotasKiB: [128],
  stormMs: 12_000,
};

/**
 * The fraction of eligible seeds that have each choice or feature in `--world store`, which combines
 * the store's mechanisms. All others are off.
 */
export const STORE_WORLD_SHARES: Readonly<Record<string, number>> = {
  faults: 1,
  ...Object.fromEntries(Object.values(FAULTS).map(({ name, share }) => [name, share / 2])),
  ...Object.fromEntries(DEGRADATIONS.map(({ name }) => [name, 0.15])),
  "membership-changes": 0,
  "server-partitions": 0.2,
  "clock-rates": 0.25,
  "small-logs": 0.1,
  acls: 0.25,
  store: 1,
  "slow-clients": 1,
  "long-locks": 0.8,
  "late-repeats": 0.1,
  expiry: 0.5,
  quota: 0.3,
  "prefix-quota": 0.5,
  renames: 0.3,
  "old-version": 0.3,
  "held-upgrade": 0.8,
  restores: 0.35,
  "shared-backup": 0.6,
  "expiring-backups": 0.4,
  recoveries: 0.9,
  "forced-recovery": 0.3,
  rewind: 0.3,
  "offline-rewind": 0.25,
  "lost-quorum": 0.3,
  "isolated-operator": 0.2,
  drill: 0.25,
  "lost-disks": 0.25,
};
