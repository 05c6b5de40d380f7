import { KvorumError } from "../../../lib/util/errors.ts";
import type { Indexed } from "../kv.ts";
import type { Blocking, LockApi } from "./lock-api.ts";

export interface Acquisition {
  /** When the request that confirmed the lock was sent. */
  readonly confirmedAt: number;
  /**
   * An index of the store at which the session held the lock. Unlike the key's `LockIndex`, it
   * keeps rising after the key is deleted, and after a restore.
   */
  readonly fencingToken: number;
}

/** One session's operations on a mutex or a semaphore. Each can be repeated after a failure. */
export interface DistributedLock {
  /** True if a write that acquires the lock has succeeded, or its result is unknown. */
  readonly mayBeHeld: boolean;
  /**
   * Acquires the lock. If it is taken and `waits` is false, throws `LockBusyError`. Also throws
   * `LockConflictError` or a client error.
   */
  acquire(api: LockApi, waits: boolean): Promise<Acquisition>;
  isHeld(api: LockApi, blocking: Blocking | undefined): Promise<Indexed<boolean>>;
  release(api: LockApi): Promise<void>;
  /** Deletes the lock's key from the store. Returns false if the lock is still in use. */
  cleanup(api: LockApi): Promise<boolean>;
}

/**
 * The stored key is incompatible with this lock, so retrying cannot help. The message starts
 * as Consul's does.
 */
export class LockConflictError extends KvorumError {
  override readonly name = "LockConflictError";
  constructor(message: string) {
    super("conflict", message);
  }
}

/** The lock has another holder, or is in its lock delay. */
export class LockBusyError extends KvorumError {
  override readonly name = "LockBusyError";
  constructor() {
    super("conflict", "The lock is taken");
  }
}

/** Maximum wait time of a contender's blocking query. */
export const LOCK_QUERY_WAIT_MS = 15_000;
/** Retry interval during a lock delay, whose end does not wake blocking queries. */
export const LOCK_RETRY_MS = 2_000;
