import { KvorumError } from "../../lib/util/errors.ts";
import type { MethodRequest } from "../../model/index.ts";
import { propose, type ServerContext, unwrapWriteOutcome } from "../context.ts";
import { generateUuid } from "../uuid.ts";
import { checkQueryId, validatePreparedQuery } from "./query-rules.ts";
import { validateQueryTemplate } from "./query-template.ts";

/** Creates a prepared query and returns its generated ID. */
export async function createQuery(
  context: ServerContext,
  { query }: MethodRequest<"Query.Create">,
): Promise<string> {
  if (query.id !== "")
    throw new KvorumError("internal", "ID must be empty when creating a new prepared query");
  validateQuery(context, query);
  let id = generateUuid(context.platform.random);
  while (context.state.queries.get(id).value !== undefined)
    id = generateUuid(context.platform.random);
  await apply(context, () => propose(context, "query.set", { query: { ...query, id } }));
  return id;
}

export async function updateQuery(
  context: ServerContext,
  { query }: MethodRequest<"Query.Update">,
): Promise<void> {
  requireQuery(context, query.id);
  validateQuery(context, query);
  await apply(context, () => propose(context, "query.set", { query }));
}

export async function deleteQuery(
  context: ServerContext,
  { id }: MethodRequest<"Query.Delete">,
): Promise<void> {
  requireQuery(context, id);
  await apply(context, () => propose(context, "query.delete", { id }));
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
