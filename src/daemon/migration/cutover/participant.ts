import { type Clock, type Logger, sleepUnlessAborted } from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { getErrorMessage, KvorumError } from "../../../lib/util/errors.ts";
import { RequestGate } from "./gate.ts";
import {
  CONFIRMATION_POLL_MS,
  RECORD_LEASE_MS,
  RECORD_RETRY_MS,
  RECORD_WAIT_MS,
} from "./limits.ts";
import {
  buildOutcome,
  getOtherStore,
  type MigrationRecord,
  type RecordStore,
  type StoreName,
} from "./store.ts";

const DENIAL_HINT = ". Check migration.token, or remove the settings of a finished migration";

export interface ParticipantOptions {
  readonly name: string;
  readonly stores: Readonly<Record<StoreName, RecordStore>>;
  /** The last record that `save` stored. It only tells the agent which store to ask first. */
  readonly record: MigrationRecord;
  readonly save: (record: MigrationRecord) => Promise<void>;
  /** Reports whether a Kvorum server runs without the migration settings. */
  readonly isFinished?: () => boolean;
  readonly clock: Clock;
  readonly logger: Pick<Logger, "info" | "warn">;
}

/**
 * An agent's part in cutovers. It opens the gate only after it has registered in a store and has
 * then read there that this store is active. A coordinator therefore either finds the registration
 * and waits for the agent, or has written its hold before that read.
 */
export class Participant {
  readonly name: string;
  readonly gate: RequestGate;
  readonly #options: ParticipantOptions;
  #record: MigrationRecord;
  #holdEndsAt: number;
  #registeredIn: StoreName | undefined;
  #confirmedVersion = 0;
  #pendingCopies = 0;
  /** Set from a change of the active store until this agent has found the record there. */
  #expectsCopy = false;

  constructor(options: ParticipantOptions) {
    this.name = options.name;
    this.#options = options;
    this.#record = options.record;
    this.#holdEndsAt = options.clock.now();
    this.gate = new RequestGate(options.clock, options.record.store);
  }

  get record(): MigrationRecord {
    return this.#record;
  }

  /** Follows the record until `signal` aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#options;
    let index = 0;
    let isFailing = false;
    while (!signal.aborted) {
      try {
        index = await this.#step(index);
        isFailing = false;
      } catch (error) {
        crashOnBug(error);
        if (signal.aborted) return;
        const isDenied = error instanceof KvorumError && error.code === "permission-denied";
        const reason = getErrorMessage(error) + (isDenied ? DENIAL_HINT : "");
        if (!isFailing) logger.warn("Failed to determine the active store", { reason });
        // A revoked token is no reason to stop serving: this agent would block any cutover.
        const { store } = this.#record;
        const isFinished = store === "kvorum" && this.#options.isFinished?.() === true;
        if (isDenied && (this.gate.isOpen || isFinished))
          this.gate.open(store, clock.now() + RECORD_LEASE_MS);
        else this.gate.close(store, reason, this.#record.holdMs);
        this.#registeredIn = undefined;
        index = 0;
        isFailing = true;
        if (!(await this.#askOtherStore()))
          await sleepUnlessAborted(clock, RECORD_RETRY_MS, signal);
      }
    }
  }

  /**
   * Runs a copy into the standby store, unless the record has moved past `version`. The agent
   * confirms no hold meanwhile, so the standby cannot become active and then be overwritten.
   */
  async guardCopy<T>(version: number, copy: () => Promise<T>): Promise<T> {
    if (this.#record.version > version || this.#pendingCopies > 0)
      throw new KvorumError("conflict", "Another cutover has intervened or is still copying");
    this.#pendingCopies++;
    try {
      return await copy();
    } finally {
      this.#pendingCopies--;
    }
  }

  /** Reads the record and acts on it. Returns the index to block on, or 0 to read again at once. */
  async #step(afterIndex: number): Promise<number> {
    const { name, stores, clock } = this.#options;
    const known = this.#record;
    const store = stores[known.store];
    if (this.#registeredIn !== known.store) {
      await store.writeConfirmation(name, this.#confirmedVersion);
      this.#registeredIn = known.store;
    }
    const remainingMs = known.holdMs > 0 ? this.#holdEndsAt - clock.now() : Infinity;
    const waitMs = Math.max(1, Math.min(RECORD_WAIT_MS, remainingMs));
    const startedAt = clock.now();
    const { record, index } = await store.readRecord(afterIndex, waitMs);
    if (afterIndex > 0 && index !== afterIndex && (record?.version ?? 0) <= known.version) {
      // A deletion or a restore has changed the record, and may have removed the registration.
      this.#registeredIn = undefined;
      return 0;
    }
    if (record === undefined && (await this.#askOtherStore())) return 0;
    if (record === undefined || record.version < known.version) {
      if (this.#expectsCopy && record?.version !== known.version - 1)
        throw new KvorumError("conflict", "The store that the record names has no current copy");
      // The store has just become active, or a client has deleted or rolled back the record.
      await store.writeRecord(known, index);
      return 0;
    }
    this.#expectsCopy = false;
    await this.#adopt(record);
    if (record.store !== known.store) return 0;
    if (record.holdMs > 0) return this.#continueHold(store, index);
    this.gate.open(record.store, startedAt + RECORD_LEASE_MS);
    return index;
  }

  /** Confirms the hold when all writes have finished, and aborts the cutover when it is overdue. */
  async #continueHold(store: RecordStore, index: number): Promise<number> {
    const { name, clock } = this.#options;
    const hold = this.#record;
    if (clock.now() >= this.#holdEndsAt) {
      await store.writeRecord(buildOutcome(hold, hold.store), index);
      return 0;
    }
    if (this.#confirmedVersion === hold.version) return index;
    if (this.gate.hasPendingWrites || this.#pendingCopies > 0) {
      await sleepUnlessAborted(clock, CONFIRMATION_POLL_MS);
      return 0;
    }
    this.#confirmedVersion = hold.version;
    await store.writeConfirmation(name, hold.version);
    return index;
  }

  /** Returns true if the other store has a newer record, as after a cutover that it missed. */
  async #askOtherStore(): Promise<boolean> {
    const other = this.#options.stores[getOtherStore(this.#record.store)];
    const stored = await other.readRecord().catch(crashOnBug);
    return stored?.record !== undefined && this.#adopt(stored.record);
  }

  async #adopt({ version, store, holdMs }: MigrationRecord): Promise<boolean> {
    const { clock, logger, save } = this.#options;
    if (version <= this.#record.version) return false;
    const hasMoved = store !== this.#record.store;
    this.#expectsCopy ||= hasMoved;
    this.#record = { version, store, holdMs };
    this.#holdEndsAt = clock.now() + holdMs;
    this.gate.close(store, "a cutover is in progress", holdMs);
    logger.info(holdMs > 0 ? "Holding requests for a cutover" : "Cutover ended", { store });
    if (hasMoved) await save(this.#record);
    return true;
  }
}
