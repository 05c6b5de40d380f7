import { parseSingleJsonValue } from "../../lib/util/encoding/json-parse.ts";
import { isJsonArray, isJsonObject, type JsonValue } from "../../lib/util/json.ts";
import {
  type CallOptions,
  Client,
  createStatusError,
  type Query,
  validateAgentAnswer,
} from "./client.ts";
import {
  createDenialError,
  findHiddenPart,
  isFilteredByAcls,
  type ListOutcome,
  type ListSubject,
} from "./denial.ts";
import type { ListParser } from "./list-parser.ts";

/** An endpoint that supports blocking queries. */
export interface BlockingQueryEndpoint {
  readonly path: string;
  readonly query: Query;
  /** Whether the query blocks on the index or on the content hash. */
  readonly blocking: "index" | "hash";
  /** If true, a 404 response is an empty result instead of an error. */
  readonly mayBeAbsent: boolean;
  /** If set, the query fails instead of returning nothing when ACLs hide all of this subject. */
  readonly subject?: ListSubject;
}

interface QueryOptions extends Pick<CallOptions, "signal" | "timeoutMs"> {
  readonly index: string | undefined;
  /** Reuses the unchanged rows of its previous result. */
  readonly parser?: ListParser | undefined;
}

interface BlockingQueryResult extends ListOutcome {
  readonly value: JsonValue;
  readonly index: string;
  /** Whether the result is empty, and comes from an agent that may have ACLs. */
  readonly mayBeHidden: boolean;
  /** Set if the result is an empty list, and the response suggests that ACLs are the cause. */
  readonly warning: string | undefined;
}

/**
 * Runs a blocking query that waits for a change after `index`, or returns immediately if there is
 * no index. Returns the value (`null` if not found) and the index for the next query. Rejects with
 * the same errors as `Client.ask`, and if the response is not an agent's permitted answer.
 */
export async function runBlockingQuery(
  client: Client,
  endpoint: BlockingQueryEndpoint,
  { index, parser, ...limits }: QueryOptions,
): Promise<BlockingQueryResult> {
  const { subject, query } = endpoint;
  const result = await sendQuery(client, endpoint, { index, parser, ...limits });
  if (subject === undefined || !result.mayBeHidden) return result;
  const hidden = await findHiddenPart(client, subject, { query, ...limits }, result);
  if (hidden?.missingPermission) throw createDenialError(hidden.missingPermission);
  // The permission may be newer than the empty result.
  return sendQuery(client, endpoint, { index: undefined, parser, ...limits });
}

async function sendQuery(
  client: Client,
  { path, query, blocking, mayBeAbsent, subject }: BlockingQueryEndpoint,
  { index, parser, ...limits }: QueryOptions,
): Promise<BlockingQueryResult> {
  const options: CallOptions = { query: { ...query, [blocking]: index }, ...limits };
  const response = await client.call("GET", path, options);
  if (response.status !== 200 && !(mayBeAbsent && response.status === 404))
    throw createStatusError(response);
  if (response.headers["x-consul-contenthash"] === undefined) validateAgentAnswer(response);
  const parse = (): JsonValue =>
    parser ? parser.parse(response.body) : parseSingleJsonValue(response.body.toString("utf8"));
  const body = response.status === 404 ? null : parse();
  const header = String(
    response.headers[blocking === "hash" ? "x-consul-contenthash" : "x-consul-index"] ?? "",
  );
  const hash =
    isJsonObject(body) && typeof body["ContentHash"] === "string" ? body["ContentHash"] : "";
  // An anonymous caller is not told of filtered rows, and a rule can deny under either default.
  const isFiltered = isFilteredByAcls(response.headers);
  const hasAcls = isFiltered || response.headers["x-consul-default-acl-policy"] !== undefined;
  const isEmpty = isEmptyResult(body);
  const mayBeHidden = hasAcls && isEmpty;
  // A denied read of a single key fails, so its absence needs no explanation.
  const isList = body !== null || subject !== undefined;
  const warning =
    mayBeHidden && isList
      ? Client.explainEmptyList(client, response.headers, `results from ${path}`)
      : undefined;
  return {
    value: body,
    mayBeHidden,
    isEmpty,
    isFiltered,
    warning,
    index: blocking === "hash" ? header || hash : /^\d+$/.test(header) ? header : "0",
  };
}

function isEmptyResult(body: JsonValue): boolean {
  if (isJsonArray(body)) return body.length === 0;
  return body === null || (isJsonObject(body) && Object.keys(body).length === 0);
}
