export type StoreName = "consul" | "kvorum";

export const STORE_TITLES = { consul: "Consul", kvorum: "Kvorum" } as const;

/** The prefix of the migration's own keys. */
export const KEY_PREFIX = "kvorum/migration/";
export const AGENT_PREFIX = `${KEY_PREFIX}agents/`;
/** Ends the name of a second registration, which an agent adds before it copies a store. */
export const COPIER_SUFFIX = "/copier";

/**
 * Says which store is active. The record with the highest version is in force, and its successor
 * can be created only by a compare-and-set in the store that it names.
 */
export interface MigrationRecord {
  readonly version: number;
  readonly store: StoreName;
  /** The longest time for which agents hold requests, or 0 if no cutover is in progress. */
  readonly holdMs: number;
  /** Marks the write with which a store handed over, as opposed to a copy of that record. */
  readonly isCommit?: boolean | undefined;
}

export const INITIAL_RECORD: MigrationRecord = { version: 0, store: "consul", holdMs: 0 };

export interface StoredRecord {
  readonly record: MigrationRecord | undefined;
  /** The modify index of the record's key, or 0 if the key does not exist. */
  readonly index: number;
}

/** The operations that every agent needs. They are linearizable, and each has a timeout. */
export interface RecordStore {
  /** Reads the record. Waits up to `waitMs` if its index is still `afterIndex`. */
  readRecord(afterIndex?: number, waitMs?: number): Promise<StoredRecord>;
  /** Writes the record if its index is still `index`, and returns whether it did. */
  writeRecord(record: MigrationRecord, index: number): Promise<boolean>;
  /** Registers an agent, with the version of the last hold that it has confirmed. */
  writeConfirmation(agent: string, version: number): Promise<void>;
}

export interface StoreUsage {
  readonly datacenters: readonly string[];
  readonly sessions: readonly { readonly node: string; readonly ttlMs: number }[];
  readonly services: readonly { readonly node: string; readonly id: string }[];
}

export interface StoreItem {
  /** The kind and the identity of the item, without secrets. */
  readonly name: string;
  readonly createIndex: number;
  readonly modifyIndex: number;
  /** Set if the last write may not be a program's, as when the store releases a lock. */
  readonly mayChange: boolean;
  /** Set if the item can end without a request, together with a session, a node or a timer. */
  readonly mayExpire: boolean;
}

/** The operations that the coordinator of a cutover needs. */
export interface CutoverStore extends RecordStore {
  readConfirmations(): Promise<ReadonlyMap<string, number>>;
  deleteConfirmation(agent: string): Promise<void>;
  readUsage(): Promise<StoreUsage>;
  /** Returns the index of the last write or deletion of any key. */
  readKeyIndex(): Promise<number>;
  /** Hashes all keys except the migration's own, with their values, indexes and locks. */
  hashKeys(): Promise<{ readonly count: number; readonly hash: string }>;
  /** Describes each session, registration, prepared query and ACL object in a few words. */
  listObjects(): Promise<ReadonlySet<string>>;
  /** Visits each key, session, service, prepared query and ACL object. */
  visitItems(visit: (item: StoreItem) => void): Promise<void>;
}

export function getOtherStore(store: StoreName): StoreName {
  return store === "consul" ? "kvorum" : "consul";
}

/** Returns the record that ends a hold. It commits the cutover if `store` is the other store. */
export function buildOutcome(hold: MigrationRecord, store: StoreName): MigrationRecord {
  return { version: hold.version + 1, store, holdMs: 0, isCommit: store !== hold.store };
}
