// ACLs remove rows from a list without an error. These functions tell whether they have done so.
import { BugError } from "../../lib/util/assert.ts";
import { JsonSyntaxError } from "../../lib/util/encoding/json-parse.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { asJsonObject, asString, isJsonArray, type JsonValue } from "../../lib/util/json.ts";
import { buildKvUrlPath } from "../../lib/util/net/kv-url-path.ts";
import { type Answer, type CallOptions, Client, createStatusError } from "./client.ts";
import { isTransient, StatusError } from "./errors.ts";

/** The keys under a prefix, a service's instances, a node's services, or a whole list of names. */
export type ListSubject =
  | { readonly prefix: string }
  | { readonly service: string }
  | { readonly node: string }
  | { readonly all: "nodes" | "services" };

/** What the response to a read of a list has shown. */
export interface ListOutcome {
  readonly isEmpty: boolean;
  /** Whether the agent has said that ACLs removed rows. It says so only to a caller with a token. */
  readonly isFiltered: boolean;
}

export interface HiddenPart {
  /** `all` if the caller gets none of the rows. */
  readonly extent: "all" | "some";
  /** Set if the token's rules deny the whole subject, whether or not it has rows. */
  readonly missingPermission?: string;
}

/** What a token's rules allow. */
interface RuleAccess {
  /** "" unless the rules deny the whole subject. */
  readonly missingPermission: string;
  readonly isPartlyDenied: boolean;
}

/**
 * Returns the part of a subject that ACLs hide, or `undefined` if they hide nothing. Agents do not
 * tell an anonymous caller whether hidden rows exist, so for that caller, every rule that denies a
 * part counts. Pass the options and the outcome of the read. Only a prefix needs no outcome.
 */
export async function findHiddenPart(
  client: Client,
  subject: ListSubject,
  { query = {}, ...limits }: CallOptions,
  outcome?: ListOutcome,
): Promise<HiddenPart | undefined> {
  const hasToken = Boolean(Client.getOptions(client).token);
  if (hasToken && outcome?.isEmpty === false)
    return outcome.isFiltered ? { extent: "some" } : undefined;
  const options = { ...limits, query: { dc: query["dc"], stale: query["stale"] } };
  const rules = await fetchRuleAccess(client, subject, options, outcome);
  if (rules?.missingPermission)
    return { extent: "all", missingPermission: rules.missingPermission };
  if (rules?.isPartlyDenied === false && !outcome?.isFiltered) return undefined;
  const { isEmpty, isFiltered } = outcome ?? (await probeKeys(client, subject, options));
  if (isFiltered) return { extent: isEmpty ? "all" : "some" };
  if (rules !== undefined) return hasToken ? undefined : { extent: "some" };
  // Consul does not report its rules, and only its later versions report filtered rows.
  return isEmpty && (await isNameDenied(client, subject, options)) ? { extent: "all" } : undefined;
}

/** Returns `undefined` if the agent does not report its rules. */
async function fetchRuleAccess(
  client: Client,
  subject: ListSubject,
  options: CallOptions,
  outcome: ListOutcome | undefined,
): Promise<RuleAccess | undefined> {
  const ask = async (path: string, name: CallOptions["query"]): Promise<RuleAccess | undefined> => {
    const query = { ...options.query, ...name };
    const response = await client
      .json("GET", path, { ...options, query })
      .catch(ignoreMissingRoute);
    if (response === undefined) return undefined;
    const { MissingPermission, PartlyDenied } = asJsonObject(response);
    return {
      missingPermission: asString(MissingPermission),
      isPartlyDenied: PartlyDenied === true,
    };
  };
  if ("prefix" in subject)
    return ask("/v1/changes/access", { prefix: subject.prefix.replace(/^\//, "") });
  if (!("service" in subject)) return ask("/v1/agent/catalog-access", subject);
  // The instances that the caller has received prove that it may read their service.
  if (outcome?.isEmpty !== false) {
    const access = await ask("/v1/changes/access", subject);
    if (access?.missingPermission !== "") return access;
  }
  return ask("/v1/agent/catalog-access", { all: "nodes" });
}

async function probeKeys(
  client: Client,
  subject: ListSubject,
  options: CallOptions,
): Promise<ListOutcome> {
  if (!("prefix" in subject)) throw new BugError("Only a prefix can be probed");
  const query = { ...options.query, keys: true };
  const response = await client.call("GET", buildKvUrlPath(subject.prefix), { ...options, query });
  if (response.status !== 200 && response.status !== 404) throw createStatusError(response);
  return { isEmpty: response.status === 404, isFiltered: isFilteredByAcls(response.headers) };
}

/** Reports whether the token is known to lack the permission for the subject's own name. */
async function isNameDenied(
  client: Client,
  subject: ListSubject,
  options: CallOptions,
): Promise<boolean> {
  // Every datacenter has a node and a service.
  if ("all" in subject) return true;
  const [[kind, name] = []] = Object.entries(subject);
  const request = { Resource: kind === "prefix" ? "key" : kind, Segment: name, Access: "read" };
  const verdicts = await client
    .json("POST", "/v1/internal/acl/authorize", { ...options, body: JSON.stringify([request]) })
    .catch(ignoreMissingRoute);
  return isJsonArray(verdicts) && asJsonObject(verdicts[0])["Allow"] === false;
}

/** A proxy may refuse a route that it does not forward, or answer it with a web page. */
function ignoreMissingRoute(error: unknown): JsonValue | undefined {
  if (isRefusal(error) || error instanceof JsonSyntaxError) return undefined;
  throw error;
}

export function isFilteredByAcls(headers: Answer["headers"]): boolean {
  return headers["x-consul-results-filtered-by-acls"] === "true";
}

export function createDenialError(detail: string): KvorumError {
  const message = `Permission denied: ACLs hide all results. Missing permission: ${detail}`;
  return new KvorumError("permission-denied", message, { detail });
}

/** Creates the error for a hidden part. `remedy` says how to accept a partial list. */
export function createHiddenPartError(part: HiddenPart, rows: string, remedy: string): KvorumError {
  if (part.missingPermission) return createDenialError(part.missingPermission);
  const advice = part.extent === "some" ? `, or ${remedy}` : "";
  const problem = `Permission denied: ACLs hide ${part.extent} ${rows}`;
  return new KvorumError(
    "permission-denied",
    `${problem}. Use a token that can read all of them${advice}`,
  );
}

/** Reports whether an error stands for a result that ACLs hid, and not for a refused request. */
export function isHiddenResult(error: unknown): boolean {
  if (error instanceof StatusError) return false;
  return error instanceof KvorumError && error.code === "permission-denied";
}

/** Reports whether ACLs have refused a request, or have hidden its result. */
export function isDenial(error: unknown): boolean {
  return error instanceof StatusError ? error.status === 403 : isHiddenResult(error);
}

/** Reports whether a retry would fail too. Status 501 (Not Implemented) is no outage. */
export function isRefusal(error: unknown): boolean {
  return error instanceof StatusError && (error.status === 501 || !isTransient(error));
}
