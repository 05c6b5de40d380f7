import { requireDuration } from "../../lib/util/duration.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { PreparedQuery } from "../../model/index.ts";
import { validateUuidFormat } from "../state/index.ts";

type QueryInput = Omit<PreparedQuery, "createIndex" | "modifyIndex">;

/**
 * Validates a prepared query, except for its template and name uniqueness. As in Consul, service
 * metadata is not validated. Throws an error with code `internal` with Consul's messages.
 */
export function validatePreparedQuery(query: QueryInput): void {
  const { name, session, template, service, dns } = query;
  if (name === "" && template.type === "" && session === "")
    throw invalidQueryError("Must be bound to a session");
  if (service.service === "") throw invalidQueryError("Must provide a Service name to query");
  const { nearestN } = service.failover;
  if (nearestN < 0) throw invalidQueryError(`Bad NearestN '${nearestN}', must be >= 0`);
  checkMeta(service.nodeMeta);
  checkTtl(dns.ttl);
}

/** Throws an error with code `internal` if the query ID is not a UUID. */
export function checkQueryId(id: string, messagePrefix = ""): void {
  const problem = validateUuidFormat(id);
  if (problem !== undefined)
    throw new KvorumError(
      "internal",
      `${messagePrefix}failed prepared query lookup: index error: ${problem}`,
    );
}

/** Validates node metadata with Consul's rules and messages. */
function checkMeta(meta: Readonly<Record<string, string>> | undefined): void {
  const pairs = Object.entries(meta ?? {});
  if (pairs.length > 64)
    throw invalidQueryError("Node metadata cannot contain more than 64 key/value pairs");
  for (const [key, value] of pairs) {
    const problem = validateMetaPair(key, value);
    if (problem !== undefined)
      throw invalidQueryError(`Couldn't load metadata pair ('${key}', '${value}'): ${problem}`);
  }
}

function validateMetaPair(key: string, value: string): string | undefined {
  if (key === "") return "Key cannot be blank";
  if (!/^[a-zA-Z0-9_-]+$/.test(key)) return "Key contains invalid characters";
  if (key.length > 128) return "Key is too long (limit: 128 characters)";
  return Buffer.byteLength(value) > 512 ? "Value is too long (limit: 512 characters)" : undefined;
}

function checkTtl(ttl: string): void {
  if (ttl === "") return;
  const ns = requireDuration(ttl, ({ message }) =>
    invalidQueryError(`Bad DNS TTL '${ttl}': ${message}`),
  );
  if (ns < 0n) throw invalidQueryError(`DNS TTL '${ns}', must be >=0`);
}

function invalidQueryError(reason: string): KvorumError {
  return new KvorumError("internal", `Invalid prepared query: ${reason}`);
}
