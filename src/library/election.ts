import { type Client, isTransient, type KvPair, LOCK_FLAGS } from "../api/client/index.ts";
import { waitToRetry } from "../api/mirror/index.ts";
import type { RequestOptions } from "./apis/request.ts";
import { runTransaction } from "./apis/transactions.ts";
import { type FencedLock, type Lock, type LockOptions, lockKey } from "./lock.ts";

export interface ElectionOptions extends Omit<LockOptions, "limit"> {
  /**
   * The time within which a crashed leader is replaced, from 3 to 60 seconds. Defaults to 15
   * seconds. A shorter TTL also shortens the outages that a leader survives.
   */
  readonly ttlMs?: number | undefined;
}

const DEFAULT_TTL_MS = 15_000;

/**
 * Waits until this process is the leader, retrying while the agent or the servers are unavailable.
 * Rejects with the reason of `signal`, or with an error that retrying cannot fix.
 */
export async function campaign(
  client: Client,
  key: string,
  { ttlMs = DEFAULT_TTL_MS, ...options }: ElectionOptions,
): Promise<FencedLock> {
  for (;;) {
    try {
      return await lockKey(client, key, { name: `Election of ${key}`, ...options, ttlMs });
    } catch (error) {
      options.signal?.throwIfAborted();
      if (!isTransient(error)) throw error;
      await waitToRetry(options.signal);
    }
  }
}

/** Replaces the value of a held key. Returns false if the key is no longer held. */
export async function proclaim(
  client: Client,
  { key, session }: Pick<Lock, "key" | "session">,
  value: string,
  options: RequestOptions,
): Promise<boolean> {
  const steps = [
    { verb: "check-session", key, session },
    { verb: "lock", key, session, value, flags: LOCK_FLAGS },
  ] as const;
  return (await runTransaction(client, steps, options)).committed;
}

/** Yields the leader's value whenever a version of the election's key changes it. */
export async function* selectLeaders(
  versions: AsyncIterable<KvPair | undefined>,
): AsyncGenerator<string | undefined, void, undefined> {
  let previous: { readonly leader: string | undefined } | undefined;
  for await (const pair of versions) {
    const leader = pair?.session ? pair.value.toString() : undefined;
    if (previous === undefined || previous.leader !== leader) yield leader;
    previous = { leader };
  }
}
