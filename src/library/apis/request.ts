// The options and the request functions that the typed APIs share.

import {
  type Client,
  callExpiryRoute,
  createStatusError,
  type Indexed,
  type Query,
  rejectUnknownFields,
  requireName,
} from "../../api/client/index.ts";
import { parseSingleJsonValue } from "../../lib/util/encoding/json-parse.ts";
import { type JsonValue, writeJson } from "../../lib/util/json.ts";

export interface RequestOptions {
  /** Cancels the request. A write may still be applied. */
  readonly signal?: AbortSignal | undefined;
  /** Timeout for the entire request. By default there is no timeout. */
  readonly timeoutMs?: number | undefined;
}

export interface WriteOptions extends RequestOptions {
  /** Makes a later call with the same key return this call's result instead of writing again. */
  readonly idempotencyKey?: string | undefined;
}

export interface MessageOptions {
  /** The reason for a write of keys, which the history keeps. At most 500 characters. */
  readonly message?: string | undefined;
}

export interface ReadOptions extends RequestOptions {
  /** Blocks until the result changes after this index, which an earlier read returned. */
  readonly index?: string | undefined;
  /** Maximum time to block, such as `30s`. Defaults to five minutes. */
  readonly wait?: string | undefined;
  /** Allows any server to respond, even without a leader. */
  readonly stale?: boolean | undefined;
  /** Makes the leader confirm its leadership before it responds. */
  readonly consistent?: boolean | undefined;
  /** For the catalog and health: a filter expression, such as `Service.Meta.version == "2"`. */
  readonly filter?: string | undefined;
  readonly datacenter?: string | undefined;
}

export interface ApiRequest {
  readonly method: "GET" | "PUT" | "POST";
  readonly path: string;
  readonly query?: Query;
  /** Sent as JSON, except for text and bytes. */
  readonly body?: object | string;
  /** Statuses other than 200 that have a JSON body of the expected type. */
  readonly otherStatuses?: readonly number[];
  /** Set for requests that keep a session or a registration alive. */
  readonly urgent?: boolean;
  /** Set if the body gives a key a lifetime, which Consul would ignore. */
  readonly hasLifetime?: boolean;
}

/**
 * Sends a request and returns its JSON body, or `null` if the body is empty. The body is not
 * validated: `T` describes what the route returns. Rejects with `TransportError` or `StatusError`.
 */
export async function send<T>(
  client: Client,
  { method, path, query = {}, body, otherStatuses = [], urgent, hasLifetime }: ApiRequest,
  { signal, timeoutMs, idempotencyKey, message }: WriteOptions & MessageOptions,
): Promise<Indexed<T>> {
  const options = {
    query,
    urgent,
    idempotencyKey,
    message,
    ...(body !== undefined && { body: encodeBody(body) }),
    ...(signal !== undefined && { signal }),
    ...(timeoutMs !== undefined && { timeoutMs }),
  };
  const response = await (hasLifetime
    ? callExpiryRoute(client, method, path, options)
    : client.call(method, path, options));
  const isJson = response.headers["content-type"]?.startsWith("application/json") === true;
  if (response.status !== 200 && !(isJson && otherStatuses.includes(response.status)))
    throw createStatusError(response);
  const value = isJson ? parseSingleJsonValue(response.body.toString("utf8")) : null;
  const index = response.headers["x-consul-index"] ?? response.headers["x-kvorum-index"] ?? "0";
  return { value: value as T, index: String(index) };
}

/** The fields of `ReadOptions` that every read supports. */
const READ_OPTIONS = ["signal", "timeoutMs", "index", "wait", "stale", "consistent", "datacenter"];

/** Sends a GET request that supports consistency modes, filters and blocking. */
export async function read<T>(
  client: Client,
  path: string,
  options: ReadOptions,
  query: Query = {},
): Promise<Indexed<T>> {
  const { index, wait, consistent, filter, datacenter } = options;
  rejectUnknownFields(`A read of ${path.split("/", 4).join("/")}`, options, [
    ...READ_OPTIONS,
    ...(/^\/v1\/(catalog|health)\//.test(path) ? ["filter"] : []),
    ...Object.keys(query).map((name) => (name === "tag" ? "tags" : name)),
  ]);
  const stale = options.stale ?? (consistent !== true && "stale" in client.readQuery);
  const common = { index, wait, stale, consistent, filter, dc: datacenter };
  return send(client, { method: "GET", path, query: { ...query, ...common } }, options);
}

/** The fields of `RequestOptions`. */
export const REQUEST_OPTIONS: readonly string[] = ["signal", "timeoutMs"];

/**
 * Sends a write and returns its JSON body. Throws `BadRequestError` if `options` has a field that is
 * not in `RequestOptions` or `ownOptions`.
 */
export async function write<T>(
  client: Client,
  { method = "PUT", ...request }: Omit<ApiRequest, "method"> & { readonly method?: "PUT" | "POST" },
  options: WriteOptions,
  ownOptions: readonly string[] = [],
): Promise<T> {
  const subject = `A write to ${request.path.split("/", 4).join("/")}`;
  rejectUnknownFields(subject, options, [...REQUEST_OPTIONS, ...ownOptions]);
  return (await send<T>(client, { ...request, method }, options)).value;
}

/** Encodes the name of a write's target for a path. Throws `BadRequestError` if it is empty. */
export function encodeName(noun: string, name: string): string {
  return encodeURIComponent(requireName(noun, name));
}

function encodeBody(body: object | string): string | Uint8Array {
  return typeof body === "string" || body instanceof Uint8Array
    ? body
    : writeJson(body as JsonValue);
}
