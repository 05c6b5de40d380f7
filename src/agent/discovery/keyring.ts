import type { GossipService, KeyQueryResult } from "../../cluster/gossip/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { KeyringOperation, KeyringPoolResponse } from "../../model/index.ts";

const KEY_SIZES = [16, 24, 32];

export interface KeyringQuery {
  readonly operation: KeyringOperation;
  /** Empty for `list`. */
  readonly key: Uint8Array;
  readonly relayFactor: number;
  readonly wan: boolean;
  readonly datacenter: string;
}

/**
 * Runs a keyring operation on every member of a pool. Failures are reported in the response, with
 * Consul's messages.
 */
export async function queryKeyring(
  pool: Pick<GossipService, "keys" | "members" | "encrypted">,
  query: KeyringQuery,
): Promise<KeyringPoolResponse> {
  const { wan, datacenter, operation, key } = query;
  const poolInfo = { wan, datacenter, segment: "" };
  const nodes = pool.members().filter(({ status }) => status === "alive");
  const empty = { ...poolInfo, messages: {}, keys: {}, primaryKeys: {}, nodes: nodes.length };
  if (pool.encrypted && operation !== "list" && !KEY_SIZES.includes(key.length)) {
    // The key is invalid, so build the error that every member would return.
    const messages = Object.fromEntries(
      nodes.map(({ name }) => [name, "key size must be 16, 24 or 32 bytes"]),
    );
    return { ...empty, messages, error: `${nodes.length}/${nodes.length} nodes reported failure` };
  }
  try {
    const result = await run(pool, query);
    const { messages, keys, primaryKeys } = result;
    return {
      ...poolInfo,
      messages: Object.fromEntries(messages),
      keys: Object.fromEntries(keys),
      primaryKeys: Object.fromEntries(primaryKeys),
      nodes: result.nodes,
      error: summarizeFailures(result),
    };
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    return { ...empty, error: error.message };
  }
}

function run(
  { keys, encrypted }: Pick<GossipService, "keys" | "encrypted">,
  { operation, key, relayFactor }: KeyringQuery,
): Promise<KeyQueryResult> {
  const options = { relayFactor };
  // If gossip encryption is off, members return the same error for every key. A key of invalid size
  // cannot be sent, so send a placeholder to obtain that error.
  const sent = encrypted || KEY_SIZES.includes(key.length) ? key : new Uint8Array(16);
  return operation === "list" ? keys.list(options) : keys[operation](sent, options);
}

function summarizeFailures({ nodes, responseCount, errors }: KeyQueryResult): string {
  if (errors > 0) return `${errors}/${nodes} nodes reported failure`;
  return responseCount < nodes ? `${responseCount}/${nodes} nodes reported success` : "";
}
