import { randomInt } from "node:crypto";
import {
  type Client,
  KvClient,
  type KvPair,
  sleepUnlessAborted,
  toBytes,
  warnOnce,
} from "../../api/client/index.ts";
import { asPromise } from "../../lib/util/async/maybe-async.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { RequestOptions } from "./apis/request.ts";
import { type KvOperation, runTransaction } from "./apis/transactions.ts";

/** The upper bound of the random pause after a conflict. It doubles with each conflict. */
const FIRST_CONFLICT_PAUSE_MS = 4;
const MAX_CONFLICT_PAUSE_MS = 500;

/** The keys as one attempt of `client.update` sees them. */
export interface KeyUpdate {
  /** Returns a key's value, including this attempt's writes, or `undefined` if it is absent. */
  get(key: string): Promise<Buffer | undefined>;
  /** Sets a key's value when the attempt commits. The key's flags become 0. */
  put(key: string, value: Uint8Array | string): void;
  delete(key: string): void;
}

/**
 * Runs `change` and commits its writes if none of the keys that it read has changed. Otherwise runs
 * it again, also if it threw. A failed request is not retried, because it may have been applied.
 */
export async function updateKeys<T>(
  client: Client,
  change: (keys: KeyUpdate) => T | Promise<T>,
  options: RequestOptions,
): Promise<T> {
  const { signal } = options;
  const kv = new KvClient(client);
  for (let pauseMs = FIRST_CONFLICT_PAUSE_MS; ; pauseMs *= 2) {
    signal?.throwIfAborted();
    const reads = new Map<string, Promise<KvPair | undefined>>();
    const writes = new Map<string, Buffer | undefined>();
    let hasEnded = false;
    const write = (key: string, value: Buffer | undefined): void => {
      if (hasEnded) warnOnce("A write after the end of its update has no effect. Add an await");
      writes.set(key, value);
    };
    const keys: KeyUpdate = {
      async get(key) {
        if (writes.has(key)) return writes.get(key);
        // The read would drop the slash, and so return another key than the commit checks.
        if (key.startsWith("/"))
          throw new KvorumError("bad-request", `The key must not begin with a slash: ${key}`);
        const read = reads.get(key) ?? kv.get(key, options).then(({ value }) => value);
        reads.set(key, read);
        return (await read)?.value;
      },
      put: (key, value) => write(key, toBytes(value)),
      delete: (key) => write(key, undefined),
    };
    const attempt = asPromise(() => change(keys));
    // `change` may have thrown because a key changed between two of its reads.
    await attempt.catch(() => writes.clear());
    const checks = await Promise.all(
      [...reads].map(async ([key, read]) => buildCheck(key, await read)),
    );
    const operations = [...checks, ...[...writes].map(buildWrite)];
    hasEnded = true;
    if (operations.length === 0) return attempt;
    const outcome = await runTransaction(client, operations, options);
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

function buildWrite([key, value]: readonly [string, Buffer | undefined]): KvOperation {
  return value === undefined ? { verb: "delete", key } : { verb: "set", key, value };
}
