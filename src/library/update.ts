import { randomInt } from "node:crypto";
import {
  Client,
  KvClient,
  type KvPair,
  rejectUnknownFields,
  sleepUnlessAborted,
  toBytes,
  warnOnce,
} from "../api/client/index.ts";
import { asPromise } from "../lib/util/async/maybe-async.ts";
import { KvorumError } from "../lib/util/errors.ts";
import type { MessageOptions, RequestOptions } from "./apis/request.ts";
import { type KvOperation, runTransaction } from "./apis/transactions.ts";

/** The upper bound of the random pause after a conflict. It doubles with each conflict. */
const FIRST_CONFLICT_PAUSE_MS = 4;
const MAX_CONFLICT_PAUSE_MS = 500;

/** The keys as one attempt of `client.update` sees them. */
export interface KeyUpdate {
  /** Returns a key's value, including this attempt's writes, or `undefined` if it is absent. */
  get(key: string): Promise<Buffer | undefined>;
  /**
   * Sets a key's value when the attempt commits. The key's flags become 0. It becomes permanent
   * unless `expiresAfter` is a lifetime, or `keep`, which restarts the lifetime that it has.
   */
  put(
    key: string,
    value: Uint8Array | string,
    options?: { readonly expiresAfter?: string | undefined },
  ): void;
  delete(key: string): void;
}

/** A write without a value deletes the key. */
interface Write {
  readonly value?: Buffer;
  readonly expiresAfter?: string | undefined;
}

/**
 * Runs `change` and commits its writes if none of the keys that it read has changed. Otherwise runs
 * it again, also if it threw. A request that fails ends the update, because it may have been applied.
 */
export async function updateKeys<T>(
  client: Client,
  change: (keys: KeyUpdate) => T | Promise<T>,
  { message, ...options }: RequestOptions & MessageOptions,
): Promise<T> {
  const { signal } = options;
  const kv = new KvClient(client);
  const fetchPair = (key: string): Promise<KvPair | undefined> =>
    Client.readBeforeWrite(
      client,
      options,
      async (attempt) => (await kv.get(key, { ...options, signal: attempt, expiry: true })).value,
    );
  for (let pauseMs = FIRST_CONFLICT_PAUSE_MS; ; pauseMs *= 2) {
    signal?.throwIfAborted();
    const reads = new Map<string, Promise<KvPair | undefined>>();
    const writes = new Map<string, Write>();
    let hasEnded = false;
    const write = (key: string, pending: Write): void => {
      if (hasEnded) warnOnce("A write after the end of its update has no effect. Add an await");
      writes.set(key, pending);
    };
    const read = (key: string): Promise<KvPair | undefined> => {
      // The read would drop the slash, and so return another key than the commit checks.
      if (key.startsWith("/"))
        throw new KvorumError("bad-request", `The key must not begin with a slash: ${key}`);
      const pair = reads.get(key) ?? fetchPair(key);
      reads.set(key, pair);
      return pair;
    };
    const keys: KeyUpdate = {
      get: async (key) => (writes.get(key) ?? (await read(key)))?.value,
      put: (key, value, lifetime) => {
        rejectUnknownFields("A put in an update", lifetime ?? {}, ["expiresAfter"]);
        write(key, { value: toBytes(value), expiresAfter: lifetime?.expiresAfter });
      },
      delete: (key) => write(key, {}),
    };
    const attempt = asPromise(() => change(keys));
    // `change` may have thrown because a key changed between two of its reads.
    await attempt.catch(() => writes.clear());
    // Callbacks of reads that `change` did not await can still add writes.
    await Promise.allSettled(reads.values());
    hasEnded = true;
    const steps = await Promise.all([...writes].map(([key, each]) => buildWrite(key, each, read)));
    const checks = await Promise.all(
      [...reads].map(async ([key, pair]) => buildCheck(key, await pair)),
    );
    const operations = [...checks, ...steps];
    if (operations.length === 0) return attempt;
    const outcome = await runTransaction(client, operations, { ...options, message });
    if (outcome.committed) return attempt;
    const denial = outcome.errors.find(({ message }) => message.startsWith("Permission denied"));
    if (denial !== undefined) {
      const detail = `key: ${operations[denial.operation]?.key}`;
      throw new KvorumError("permission-denied", denial.message, { detail });
    }
    const failure = outcome.errors.find(({ operation }) => operation >= checks.length);
    if (failure !== undefined) throw new KvorumError("bad-request", failure.message);
    await sleepUnlessAborted(randomInt(Math.min(pauseMs, MAX_CONFLICT_PAUSE_MS)), signal);
  }
}

function buildCheck(key: string, pair: KvPair | undefined): KvOperation {
  if (pair === undefined) return { verb: "check-not-exists", key };
  return { verb: "check-index", key, index: pair.modifyIndex };
}

async function buildWrite(
  key: string,
  { value, expiresAfter: lifetime }: Write,
  read: (key: string) => Promise<KvPair | undefined>,
): Promise<KvOperation> {
  if (value === undefined) return { verb: "delete", key };
  const expiresAfter = lifetime === "keep" ? (await read(key))?.expiresAfter : lifetime;
  return { verb: "set", key, value, ...(expiresAfter !== undefined && { expiresAfter }) };
}
