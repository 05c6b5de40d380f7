import { JsonSyntaxError, parseSingleJsonValue } from "../../lib/util/encoding/json-parse.ts";
import { asJsonObject, isJsonArray, type JsonObject } from "../../lib/util/json.ts";
import {
  type CallOptions,
  type Client,
  decodeKvPair,
  type KvPair,
  TransportError,
} from "../client/index.ts";

/**
 * Lists several prefixes at one index, with a read-only transaction. The result omits the keys
 * that ACLs hide. Rejects with a client error.
 */
export async function readPrefixes(
  client: Client,
  prefixes: readonly string[],
  options: CallOptions,
): Promise<readonly KvPair[]> {
  const operations = prefixes.map((prefix) => ({ KV: { Verb: "get-tree", Key: prefix } }));
  const body = JSON.stringify(operations);
  const response = await client.ask("PUT", "/v1/txn", { ...options, body });
  const { Results: results, KnownLeader: knownLeader } = parseResponse(response.body);
  if (knownLeader === undefined)
    throw new TransportError(
      "The response to PUT /v1/txn is not an agent's. Check the address, and any proxy in between",
      { cause: undefined },
    );
  if (!isJsonArray(results)) return [];
  return results.map((result) => decodeKvPair(asJsonObject(result)["KV"] ?? null));
}

/** Returns an empty object if the body is not JSON, as when a proxy serves its own page. */
function parseResponse(body: Buffer): JsonObject {
  try {
    return asJsonObject(parseSingleJsonValue(body.toString()));
  } catch (error) {
    if (error instanceof JsonSyntaxError) return {};
    throw error;
  }
}
