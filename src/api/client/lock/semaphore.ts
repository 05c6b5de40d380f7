import { posix } from "node:path";
import { JsonSyntaxError, parseSingleJsonValue } from "../../../lib/util/encoding/json-parse.ts";
import { isJsonObject, writeJson } from "../../../lib/util/json.ts";
import { SEMAPHORE_FLAGS } from "../../../lib/util/net/lock-flags.ts";
import type { Indexed, KvPair } from "../kv.ts";
import {
  type Acquisition,
  type DistributedLock,
  LOCK_QUERY_WAIT_MS,
  LOCK_RETRY_MS,
  LockBusyError,
  LockConflictError,
} from "./distributed-lock.ts";
import type { Blocking, LockApi } from "./lock-api.ts";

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
  mayBeHeld = false;
  readonly #prefix: string;
  readonly #stateKey: string;
  readonly #session: string;
  readonly #limit: number;

  constructor(prefix: string, session: string, limit: number) {
    this.#prefix = posix.join(prefix, "/");
    this.#stateKey = posix.join(prefix, ".lock");
    this.#session = session;
    this.#limit = limit;
  }

  async acquire(api: LockApi, waits: boolean): Promise<Acquisition> {
    let blocking: Blocking | undefined;
    let addedIndex = 0;
    for (;;) {
      api.signal.throwIfAborted();
      const readAt = api.clock.now();
      const { value: pairs, index } = await api.read(this.#prefix, { recurse: true }, blocking);
      blocking = undefined;
      const state = this.#read(pairs);
      if (state.limit !== this.#limit)
        throw new LockConflictError(
          `semaphore limit conflict (lock: ${state.limit}, local: ${this.#limit})`,
        );
      if (!isAlive(this.#session, pairs)) {
        if (!(await this.#lockContenderKey(api, this.#session))) await api.pause(LOCK_RETRY_MS);
        continue;
      }
      // The write that adds a holder does not check its session, so only this read confirms the slot.
      if (state.holders.includes(this.#session))
        return { confirmedAt: readAt, fencingToken: addedIndex || state.modifyIndex };
      const holders = await this.#omitExpired(api, state.holders, pairs);
      if (holders.length < state.limit) {
        this.mayBeHeld = true;
        const added = await this.#write(api, { ...state, holders: [...holders, this.#session] });
        if (added.value) addedIndex = Number(added.index);
        else this.mayBeHeld = false;
      } else {
        if (!waits) throw new LockBusyError();
        const isInLockDelay = holders.some((id) => !isAlive(id, pairs));
        blocking = { index, waitMs: isInLockDelay ? LOCK_RETRY_MS : LOCK_QUERY_WAIT_MS };
      }
    }
  }

  async isHeld(api: LockApi, blocking: Blocking | undefined): Promise<Indexed<boolean>> {
    const { value: pairs, index } = await api.read(this.#prefix, { recurse: true }, blocking);
    const isListed = this.#read(pairs).holders.includes(this.#session);
    return { value: isListed && isAlive(this.#session, pairs), index };
  }

  async release(api: LockApi): Promise<void> {
    for (;;) {
      const state = this.#read((await api.read(this.#stateKey)).value);
      if (!state.holders.includes(this.#session)) break;
      const holders = state.holders.filter((id) => id !== this.#session);
      if ((await this.#write(api, { ...state, holders })).value) break;
    }
    await api.delete(this.#prefix + this.#session);
  }

  async cleanup(api: LockApi): Promise<boolean> {
    const { holders, modifyIndex } = this.#read((await api.read(this.#stateKey)).value);
    if (modifyIndex === 0) return true;
    // A holder whose session has ended may still be stopping its work.
    return holders.length === 0 && (await api.delete(this.#stateKey, { cas: modifyIndex }));
  }

  #read(pairs: readonly KvPair[]): SemaphoreState {
    const pair = pairs.find(({ key }) => key === this.#stateKey);
    if (pair === undefined) return { limit: this.#limit, holders: [], modifyIndex: 0 };
    if (pair.flags !== SEMAPHORE_FLAGS)
      throw new LockConflictError("Existing key does not match semaphore use");
    return { ...decodeState(pair.value.toString("utf8")), modifyIndex: pair.modifyIndex };
  }

  /**
   * Omits the holders whose session has ended and whose lock delay has passed. The servers apply the
   * delay to the holder's own key, so it has passed when that key can be locked.
   */
  async #omitExpired(
    api: LockApi,
    holders: readonly string[],
    pairs: readonly KvPair[],
  ): Promise<readonly string[]> {
    const remaining: string[] = [];
    for (const id of holders) {
      const hasExpired = !isAlive(id, pairs) && (await this.#lockContenderKey(api, id));
      if (hasExpired) await api.delete(this.#prefix + id);
      else remaining.push(id);
    }
    return remaining;
  }

  async #lockContenderKey(api: LockApi, id: string): Promise<boolean> {
    const query = { acquire: this.#session, flags: SEMAPHORE_FLAGS };
    return (await api.put(this.#prefix + id, "", query)).value;
  }

  #write(api: LockApi, { limit, holders, modifyIndex }: SemaphoreState): Promise<Indexed<boolean>> {
    const text = writeJson({
      Limit: limit,
      Holders: Object.fromEntries(holders.map((id) => [id, true])),
    });
    return api.put(this.#stateKey, text, { cas: modifyIndex, flags: SEMAPHORE_FLAGS });
  }
}

/** Reports whether a contender's session still locks its key. */
function isAlive(id: string, pairs: readonly KvPair[]): boolean {
  return pairs.some(({ session }) => session === id);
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
