import type { Client } from "../../api/client/index.ts";
import { acquireLock, type Lock, type LockOptions } from "./lock.ts";
import { isTransient, waitToRetry } from "./retry.ts";

export type ElectionOptions = Omit<LockOptions, "limit">;

/**
 * Waits until this process is the leader, retrying while the agent or the servers are unavailable.
 * Rejects with the reason of `signal`, or with an error that retrying cannot fix.
 */
export async function campaign(
  client: Client,
  key: string,
  options: ElectionOptions,
): Promise<Lock> {
  for (;;) {
    try {
      return await acquireLock(client, key, { name: `Election of ${key}`, ...options });
    } catch (error) {
      options.signal?.throwIfAborted();
      if (!isTransient(error)) throw error;
      await waitToRetry(options.signal);
    }
  }
}
