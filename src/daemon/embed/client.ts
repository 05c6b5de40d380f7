import { Client as HttpClient, KvClient, type KvPair, kvPairOf } from "../../api/client/index.ts";
import type { JsonValue } from "../../lib/util/json.ts";
import { type Lock, type LockOptions, takeLock } from "./lock.ts";
import { type WatchRequest, watch } from "./watch.ts";

/**
 * Asks an agent by HTTP. `call`, `ask` and `json` reach every route; keys, watches and locks have methods of their own. Connections are kept for the life
 * of the client, and do not keep the process alive.
 */
export class Client extends HttpClient {
  readonly kv: KvClient = new KvClient(this);

  /**
   * Gives what is there now, and again after each change, in the JSON that `kvorum watch` hands to its programs. What changes while the loop is busy comes
   * in its last state. An agent that does not answer is asked again until it does. Ends when `signal` is aborted.
   *
   *     for await (const instances of client.watch({ type: "service", service: "web", passingonly: true })) …
   */
  watch(request: WatchRequest, options: { readonly signal?: AbortSignal } = {}): AsyncGenerator<JsonValue, void, undefined> {
    return watch(this, request, options.signal);
  }

  /**
   * As `watch`, of one key; `undefined` while there is no such key.
   *
   *     for await (const pair of client.watchKey("config/limit")) setLimit(Number(pair?.value ?? 10));
   */
  async *watchKey(key: string, options: { readonly signal?: AbortSignal } = {}): AsyncGenerator<KvPair | undefined, void, undefined> {
    for await (const row of this.watch({ type: "key", key }, options)) yield row === null ? undefined : kvPairOf(row);
  }

  /**
   * Waits until this client holds the lock of a key, or one of `limit` seats under it. Locks of Consul's clients and of `kvorum lock` are respected.
   *
   *     await using lock = await client.lock("jobs/cleanup");
   */
  lock(key: string, options: LockOptions = {}): Promise<Lock> {
    return takeLock(this, key, options);
  }
}
