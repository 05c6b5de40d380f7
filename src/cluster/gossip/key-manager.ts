import type { GossipDriver } from "./driver.ts";
import { decodeKeyResponse, KEYRING_QUERY_NAMES } from "./internal-queries.ts";
import { validateGossipKey } from "./keyring.ts";
import type { QueryManager } from "./queries.ts";
import type { KeyQueryOptions, KeyQueryResult, KeyringOperations } from "./types.ts";
import { encodeSerfMessage } from "./wire/serf.ts";

/** Gossip can miss a member, and every key query is idempotent, so an incomplete one is repeated. */
const MAX_KEY_QUERY_ATTEMPTS = 2;

type KeyResponse = ReturnType<typeof decodeKeyResponse>;

/** Manages the keyring of the whole pool through Serf key queries. */
export class KeyManager implements KeyringOperations {
  readonly #engine: GossipDriver;
  readonly #queries: QueryManager;

  constructor(engine: GossipDriver, queries: QueryManager) {
    this.#engine = engine;
    this.#queries = queries;
  }

  list(options?: KeyQueryOptions): Promise<KeyQueryResult> {
    return this.#sendKeyQuery(KEYRING_QUERY_NAMES.list, undefined, options);
  }

  async install(key: Uint8Array, options?: KeyQueryOptions): Promise<KeyQueryResult> {
    validateGossipKey(key);
    return this.#sendKeyQuery(KEYRING_QUERY_NAMES.install, key, options);
  }

  async use(key: Uint8Array, options?: KeyQueryOptions): Promise<KeyQueryResult> {
    validateGossipKey(key);
    return this.#sendKeyQuery(KEYRING_QUERY_NAMES.use, key, options);
  }

  async remove(key: Uint8Array, options?: KeyQueryOptions): Promise<KeyQueryResult> {
    validateGossipKey(key);
    return this.#sendKeyQuery(KEYRING_QUERY_NAMES.remove, key, options);
  }

  /**
   * Sends a key query and waits for a response from every live member. The result omits members
   * that do not respond in time.
   */
  async #sendKeyQuery(
    name: string,
    key: Uint8Array | undefined,
    options: KeyQueryOptions = {},
  ): Promise<KeyQueryResult> {
    const nodes = this.#engine.gossip.aliveCount;
    const payload = encodeSerfMessage({ kind: "key-request", key: key ?? new Uint8Array() });
    const counted = { responseCount: 0, errors: 0 };
    const [messages, keys, primaryKeys] = [
      new Map<string, string>(),
      new Map<string, number>(),
      new Map<string, number>(),
    ];
    const query = { name, payload, relayFactor: options.relayFactor ?? 0 };
    for (const [from, response] of await this.#collectResponses(query, nodes)) {
      counted.responseCount++;
      if (!response.result) counted.errors++;
      if (!response.result || response.message !== "") messages.set(from, response.message);
      for (const each of response.keys ?? []) keys.set(each, (keys.get(each) ?? 0) + 1);
      if (response.result && response.primaryKey !== "")
        primaryKeys.set(response.primaryKey, (primaryKeys.get(response.primaryKey) ?? 0) + 1);
    }
    return { nodes, ...counted, messages, keys, primaryKeys };
  }

  async #collectResponses(
    query: Parameters<QueryManager["send"]>[0],
    nodes: number,
  ): Promise<ReadonlyMap<string, KeyResponse>> {
    const responses = new Map<string, KeyResponse>();
    for (let attempt = 0; attempt < MAX_KEY_QUERY_ATTEMPTS; attempt++) {
      using run = this.#queries.send(query);
      for await (const { from, payload } of run) {
        responses.set(from, decodeKeyResponse(payload));
        if (responses.size >= nodes) return responses;
      }
    }
    return responses;
  }
}
