import {
  decodeKvPair,
  Client as HttpClient,
  KvClient,
  type KvPair,
} from "../../api/client/index.ts";
import type { JsonValue } from "../../lib/util/json.ts";
import { acquireLock, type Lock, type LockOptions } from "./lock.ts";
import { type WatchRequest, watchQuery } from "./watch.ts";

/**
 * HTTP client for an agent. `call`, `ask` and `json` can reach any route, and there are dedicated
 * methods for keys, watches and locks. Connections are reused for the lifetime of the client and do
 * not keep the process alive.
 */
export class Client extends HttpClient {
  readonly kv: KvClient = new KvClient(this);

  /**
   * Yields the current result, then a new one after each change, in the JSON format that `kvorum
   * watch` passes to handlers. Changes that occur while the consumer is busy are coalesced. After
   * the first response, failed requests are retried. Ends when `signal` is aborted.
   *
   * Example: `for await (const instances of client.watch({ type: "service", service: "web" })) …`
   */
  watch(
    request: WatchRequest,
    options: { readonly signal?: AbortSignal } = {},
  ): AsyncGenerator<JsonValue, void, undefined> {
    return watchQuery(this, request, options.signal);
  }

  /**
   * Like `watch`, but for a single key. Yields `undefined` while the key does not exist.
   *
   * Example: `for await (const pair of client.watchKey("config/limit")) …`
   */
  async *watchKey(
    key: string,
    options: { readonly signal?: AbortSignal } = {},
  ): AsyncGenerator<KvPair | undefined, void, undefined> {
    for await (const row of this.watch({ type: "key", key }, options))
      yield row === null ? undefined : decodeKvPair(row);
  }

  /**
   * Acquires a lock on a key, or one of `limit` semaphore slots under it, waiting if necessary.
   * Interoperates with Consul clients and `kvorum lock`.
   *
   * Example: `await using lock = await client.lock("jobs/cleanup");`
   */
  lock(key: string, options: LockOptions = {}): Promise<Lock> {
    return acquireLock(this, key, options);
  }
}
