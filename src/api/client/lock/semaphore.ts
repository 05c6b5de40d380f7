import { isJsonObject, writeJson } from "../../../lib/util/json.ts";
import { JsonSyntaxError, parseSingleJsonValue } from "../../../lib/util/json-parse.ts";
import type { KvClient, KvPair } from "../kv.ts";
import { sleepUnlessAborted } from "../sleep.ts";
import {
  type DistributedLock,
  LOCK_QUERY_WAIT_TIME,
  LOCK_RETRY_MS,
  LockConflictError,
  watchWhile,
} from "./distributed-lock.ts";
import type { DistributedLockOptions } from "./mutex.ts";
import type { RenewingSession } from "./renewing-session.ts";

/** Flags value that marks a key as part of a semaphore. Matches Consul. */
const SEMAPHORE_FLAGS = 0xe0f69a2baa414de0n;

/** The contents of the `PREFIX/.lock` key. */
interface SemaphoreState {
  readonly limit: number;
  /** Session IDs. */
  readonly holders: readonly string[];
  /** 0 if the key does not exist yet. */
  readonly modifyIndex: number;
}

/**
 * A distributed semaphore that follows Consul's recipe. Each client locks its own key under the
 * prefix with its session, and then adds itself to the holders in `PREFIX/.lock` with
 * check-and-set.
 */
export class Semaphore implements DistributedLock {
  readonly #prefix: string;
  readonly #limit: number;
  readonly #kv: KvClient;
  readonly #session: RenewingSession;
  readonly #retries: number;

  constructor(prefix: string, limit: number, { kv, session, retries }: DistributedLockOptions) {
    this.#prefix = prefix;
    this.#limit = limit;
    this.#kv = kv;
    this.#session = session;
    this.#retries = retries;
  }

  get #stateKey(): string {
    return `${this.#prefix}/.lock`;
  }

  async acquire(signal: AbortSignal): Promise<boolean> {
    const contender = `${this.#prefix}/${this.#session.id}`;
    while (
      !(await this.#kv.put(contender, "", { acquire: this.#session.id, flags: SEMAPHORE_FLAGS }))
    ) {
      await sleepUnlessAborted(LOCK_RETRY_MS, signal);
      if (signal.aborted) return false;
    }
    let index: string | undefined;
    while (!signal.aborted) {
      const { value: pairs, index: newest } = await this.#kv.list(`${this.#prefix}/`, {
        signal,
        consistent: true,
        wait: LOCK_QUERY_WAIT_TIME,
        ...(index === undefined ? {} : { index }),
      });
      const state = this.#read(pairs);
      if (state.limit !== this.#limit)
        throw new LockConflictError(
          `semaphore limit conflict (lock: ${state.limit}, local: ${this.#limit})`,
        );
      // Other contenders count a holder only while its session locks its key.
      if (!pairs.some(({ session }) => session === this.#session.id)) return this.acquire(signal);
      const liveHolders = this.#liveHolders(state, pairs);
      if (liveHolders.length >= state.limit) index = newest;
      else if (await this.#write({ ...state, holders: [...liveHolders, this.#session.id] }))
        return true;
      else index = undefined;
    }
    return false;
  }

  lost(signal: AbortSignal): Promise<void> {
    const isHeld = (pairs: readonly KvPair[]): boolean => {
      const state = this.#read(pairs);
      return this.#liveHolders(state, pairs).includes(this.#session.id);
    };
    return watchWhile((options) => this.#kv.list(`${this.#prefix}/`, options), {
      holds: isHeld,
      retries: this.#retries,
      signal,
    });
  }

  async release(): Promise<void> {
    for (;;) {
      const { value: pair } = await this.#kv.get(this.#stateKey);
      const state = this.#read(pair === undefined ? [] : [pair]);
      if (!state.holders.includes(this.#session.id)) break;
      if (
        await this.#write({
          ...state,
          holders: state.holders.filter((id) => id !== this.#session.id),
        })
      )
        break;
    }
    await this.#kv.delete(`${this.#prefix}/${this.#session.id}`);
  }

  async cleanup(): Promise<boolean> {
    const { value: pairs } = await this.#kv.list(`${this.#prefix}/`);
    const pair = pairs.find(({ key }) => key === this.#stateKey);
    if (pair === undefined) return true;
    if (this.#liveHolders(this.#read(pairs), pairs).length > 0) return false;
    return this.#kv.delete(this.#stateKey, { cas: pair.modifyIndex });
  }

  #read(pairs: readonly KvPair[]): SemaphoreState {
    const pair = pairs.find(({ key }) => key === this.#stateKey);
    if (pair === undefined) return { limit: this.#limit, holders: [], modifyIndex: 0 };
    if (pair.flags !== SEMAPHORE_FLAGS)
      throw new LockConflictError("Existing key does not match semaphore use");
    return { ...decodeState(pair.value.toString("utf8")), modifyIndex: pair.modifyIndex };
  }

  /** Returns the holders whose sessions still lock their contender keys. */
  #liveHolders({ holders }: SemaphoreState, pairs: readonly KvPair[]): readonly string[] {
    const alive = new Set(
      pairs.filter(({ session }) => session !== "").map(({ session }) => session),
    );
    return holders.filter((id) => alive.has(id));
  }

  #write({ limit, holders, modifyIndex }: SemaphoreState): Promise<boolean> {
    const text = writeJson({
      Limit: limit,
      Holders: Object.fromEntries(holders.map((id) => [id, true])),
    });
    return this.#kv.put(this.#stateKey, text, { cas: modifyIndex, flags: SEMAPHORE_FLAGS });
  }
}

function decodeState(text: string): Omit<SemaphoreState, "modifyIndex"> {
  try {
    const value = parseSingleJsonValue(text);
    const holders = isJsonObject(value) ? value["Holders"] : undefined;
    const limit = isJsonObject(value) ? Number(value["Limit"]) : Number.NaN;
    if (!Number.isInteger(limit))
      throw new LockConflictError("failed to read the semaphore's holders");
    return {
      limit,
      holders: isJsonObject(holders)
        ? Object.keys(holders).filter((id) => holders[id] === true)
        : [],
    };
  } catch (error) {
    if (error instanceof JsonSyntaxError)
      throw new LockConflictError(`failed to read the semaphore's holders: ${error.message}`);
    throw error;
  }
}
