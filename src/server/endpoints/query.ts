import { requireDuration } from "../../lib/util/duration.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { MethodRequest, PreparedQuery, WriteOrigin } from "../../model/index.ts";
import { propose, type ServerContext, unwrapWriteOutcome } from "../context.ts";
import { validateUuidFormat } from "../state/index.ts";
import { generateUuid } from "../uuid.ts";
import { validateQueryTemplate } from "./query-template.ts";

/** Creates a prepared query and returns its generated ID. */
export async function createQuery(
  context: ServerContext,
  origin: WriteOrigin,
  { query }: MethodRequest<"Query.Create">,
): Promise<string> {
  if (query.id !== "")
    throw new KvorumError("internal", "ID must be empty when creating a new prepared query");
  validateQuery(context, query);
  let id = generateUuid(context.platform.random);
  while (context.state.queries.get(id).value !== undefined)
    id = generateUuid(context.platform.random);

  await apply(context, () =>
    propose(context, "query.set", { query: { ...query, id } }, origin.withNote({ response: id })),
  );
  return id;
}

export async function updateQuery(
  context: ServerContext,
  origin: WriteOrigin,
  { query }: MethodRequest<"Query.Update">,
): Promise<void> {
  requireQuery(context, query.id);
  validateQuery(context, query);
  await apply(context, () => propose(context, "query.set", { query }, origin));
}

export async function deleteQuery(
  context: ServerContext,
  origin: WriteOrigin,
  { id }: MethodRequest<"Query.Delete">,
): Promise<void> {
  requireQuery(context, id);
  await apply(context, () => propose(context, "query.delete", { id }, origin));
}

async function apply<T>(
  { metrics, platform: { clock } }: ServerContext,
  write: () => Promise<Parameters<typeof unwrapWriteOutcome<T>>[0]>,
): Promise<T> {
  const startedAt = clock.now();
  const value = unwrapWriteOutcome(await write());
  metrics.queryApply.observe(clock.now() - startedAt);
  return value;
}

/** Validates in Consul's order: name conflicts are reported before template errors. */
function validateQuery(
  { state }: ServerContext,
  query: MethodRequest<"Query.Create">["query"],
): void {
  validatePreparedQuery(query);
  const problem = state.queries.getValidationError(query);
  if (problem !== undefined) throw new KvorumError("internal", problem);
  validateQueryTemplate(query);
}

/**
 * Throws if the query does not exist. As in Consul, updates and deletions use the same error
 * message.
 */
function requireQuery(context: ServerContext, id: string): void {
  checkQueryId(id, "Prepared Query lookup failed: ");
  if (context.state.queries.get(id).value === undefined)
    throw new KvorumError("internal", `Cannot modify non-existent prepared query: '${id}'`);
}

type QueryInput = Omit<PreparedQuery, "createIndex" | "modifyIndex">;

/**
 * Validates a prepared query, except for its template and name uniqueness. As in Consul, service
 * metadata is not validated. Throws an error with code `internal` with Consul's messages.
 */
function validatePreparedQuery(query: QueryInput): void {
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
