import { combineSignals } from "../../lib/util/async/abort.ts";
import { parseSingleJsonValue } from "../../lib/util/encoding/json-parse.ts";
import { BadRequestError } from "../../lib/util/errors.ts";
import { asString, isJsonArray, isJsonObject, type JsonValue } from "../../lib/util/json.ts";
import { buildKvUrlPath } from "../../lib/util/net/kv-url-path.ts";
import {
  rejectEmptyFields,
  rejectUnknownFields,
  requireConfirmedRoot,
  requireName,
  requirePrefix,
} from "./arguments.ts";
import {
  type Answer,
  type CallOptions,
  Client,
  createStatusError,
  isKvAnswer,
  type Query,
  validateAgentAnswer,
} from "./client.ts";
import { TransportError } from "./errors.ts";
import { callExpiryRoute } from "./expiry.ts";
import { readAhead } from "./read-ahead.ts";
import { parseArrayInBatches } from "./split-array.ts";

/**
 * A KV entry as returned by the API. `flags` is a full uint64. `session` is empty if the key is not
 * locked.
 */
export interface KvPair {
  readonly key: string;
  readonly value: Buffer;
  readonly flags: bigint;
  readonly session: string;
  readonly lockIndex: number;
  readonly createIndex: number;
  readonly modifyIndex: number;
  /** The lifetime of a key that expires, such as `30s`, in reads with the `expiry` option. */
  readonly expiresAfter?: string;
}

/** A result and the index for the next blocking query. */
export interface Indexed<T> {
  readonly value: T;
  readonly index: string;
}

export type KvCallOptions = Pick<CallOptions, "signal" | "timeoutMs"> & {
  readonly datacenter?: string | undefined;
};

export type KvWriteOptions = KvCallOptions & Pick<CallOptions, "idempotencyKey" | "message">;

export interface KvReadOptions extends KvCallOptions {
  readonly index?: string;
  readonly wait?: string;
  readonly consistent?: boolean;
  readonly stale?: boolean;
  /** Includes `expiresAfter` in the entries. */
  readonly expiry?: boolean;
}

export interface KvPageOptions extends KvReadOptions {
  /** Maximum number of results, or 0 for all. */
  readonly limit: number;
  /** The page starts after this key. */
  readonly after?: string | undefined;
}

export interface KvPage<T> extends Indexed<readonly T[]> {
  /** The `after` of the next page, or `undefined` on the last one. */
  readonly next: string | undefined;
}

export interface KvExpiry {
  readonly expiresAfter: string;
  readonly remainingMs: number;
}

export const CALL_OPTIONS: readonly string[] = ["signal", "timeoutMs", "datacenter"];
const READ_OPTIONS = [...CALL_OPTIONS, "index", "wait", "consistent", "stale", "expiry"];
const CONDITIONS = ["cas", "acquire", "release"];
const COMMON_WRITE_FIELDS = [...CALL_OPTIONS, "cas", "idempotencyKey", "message"];
/** The fields that the query and the options of each write can have. */
const WRITE_FIELDS = {
  put: {
    query: ["flags", "acquire", "release", "expiresAfter", "expires-after", "dc", "token"],
    options: ["expiresAfter"],
  },
  delete: { query: ["recurse", "all", "dc", "token"], options: [] },
} as const;

/** Client for the KV API. Methods throw `TransportError` or `StatusError`. */
export class KvClient {
  readonly #client: Client;

  constructor(client: Client) {
    this.#client = client;
  }

  /** Reads a key. The value is `undefined` if the key does not exist. */
  async get(key: string, options: KvReadOptions = {}): Promise<Indexed<KvPair | undefined>> {
    const { value, index } = parseKvResponse(await this.#sendRead(key, {}, options));
    return { value: value.map(decodeKvPair)[0], index };
  }

  /** Lists the entries whose keys start with a prefix. */
  async list(prefix: string, options: KvReadOptions = {}): Promise<Indexed<readonly KvPair[]>> {
    const { value, index } = await this.#readList(prefix, { recurse: true }, options);
    return { value: value.map(decodeKvPair), index };
  }

  /**
   * Lists key names, truncated at the first separator after the prefix. An empty separator returns
   * full names.
   */
  async keys(
    prefix: string,
    separator: string,
    options: KvReadOptions = {},
  ): Promise<Indexed<readonly string[]>> {
    const { value, index } = await this.#readList(
      prefix,
      { keys: true, ...(separator === "" ? {} : { separator }) },
      options,
    );
    return { value: value.filter((key) => typeof key === "string"), index };
  }

  /** Like `list`, but returns one page. Pages with equal indexes show the same state. */
  listPage(prefix: string, options: KvPageOptions): Promise<KvPage<KvPair>> {
    return this.#readPage(prefix, { recurse: true }, options, decodeKvPair);
  }

  /** Like `keys`, but returns one page. */
  keysPage(prefix: string, separator: string, options: KvPageOptions): Promise<KvPage<string>> {
    return this.#readPage(prefix, { keys: true, separator }, options, asString);
  }

  /** Returns a key's lifetime and its remainder, or `undefined` if it is missing or permanent. */
  async expiry(key: string, options: KvCallOptions = {}): Promise<KvExpiry | undefined> {
    const request = { ...options, query: { dc: options.datacenter } };
    const response = await callExpiryRoute(this.#client, "GET", buildKvUrlPath(key), request);
    if (response.status !== 200) throw createStatusError(response);
    const found = parseSingleJsonValue(response.body.toString("utf8"));
    if (!isJsonObject(found)) return undefined;
    const remainingMs = Number(found["RemainingMs"]);
    return { expiresAfter: asString(found["ExpiresAfter"]), remainingMs };
  }

  /** Like `list`, but yields the entries in batches as they arrive, so that any number fits. */
  async *streamList(
    prefix: string,
    options: KvCallOptions & Pick<KvReadOptions, "expiry"> = {},
  ): AsyncGenerator<readonly KvPair[]> {
    const { expiry, ...callOptions } = options;
    for await (const batch of this.#stream(prefix, { recurse: true, expiry }, callOptions))
      yield batch.map(decodeKvPair);
  }

  /** Like `keys`, but yields the names in batches as they arrive. */
  async *streamKeys(
    prefix: string,
    separator: string,
    options: KvCallOptions = {},
  ): AsyncGenerator<readonly string[]> {
    const query = { keys: true, ...(separator === "" ? {} : { separator }) };
    for await (const batch of this.#stream(prefix, query, options))
      yield batch.filter((key) => typeof key === "string");
  }

  /**
   * Writes a key. Returns false if a condition (cas, acquire or release) was not met. With
   * `expiresAfter`, rejects without writing if the agent is Consul.
   *
   * Example: `await client.kv.put("workers/a", "idle", { expiresAfter: "30s" });`
   */
  async put(
    key: string,
    value: Uint8Array | string,
    query: Query = {},
    options: KvWriteOptions = {},
  ): Promise<boolean> {
    return (await this.putIndexed(key, value, query, options)).value;
  }

  /** Like `put`, with the key's modify index. That is "0" if it failed or the agent is Consul. */
  async putIndexed(
    key: string,
    value: Uint8Array | string,
    query: Query = {},
    options: KvWriteOptions = {},
  ): Promise<Indexed<boolean>> {
    validateKey(requireName("key", key));
    const path = buildKvUrlPath(key);
    const request = { ...this.#buildWriteOptions("put", query, options), body: value };
    if (request.query?.["expires-after"] === undefined)
      return parseWriteResponse(await this.#client.ask("PUT", path, request));
    return parseWriteResponse(await callExpiryRoute(this.#client, "PUT", path, request));
  }

  /** Deletes a key, or a prefix with `recurse`. `/` needs `all`. Returns false if `cas` failed. */
  async delete(key: string, query: Query = {}, options: KvWriteOptions = {}): Promise<boolean> {
    return (await this.deleteIndexed(key, query, options)).value;
  }

  /** Like `delete`, with the index of the deletion. See `putIndexed`. */
  async deleteIndexed(
    key: string,
    query: Query = {},
    options: KvWriteOptions = {},
  ): Promise<Indexed<boolean>> {
    const request = this.#buildWriteOptions("delete", query, options);
    const isRecursive = request.query?.["recurse"];
    if (isRecursive) requirePrefix(key);
    else requireName("key", key);
    requireConfirmedRoot(isRecursive ? key : "", query["all"]);
    return parseWriteResponse(await this.#client.ask("DELETE", buildKvUrlPath(key), request));
  }

  /** Combines the arguments of a write. Callers often confuse the query and the options. */
  #buildWriteOptions(verb: "put" | "delete", query: Query, options: KvWriteOptions): CallOptions {
    const known = WRITE_FIELDS[verb];
    for (const [subject, value, fields] of [
      [`The query of a ${verb}`, query, known.query],
      [`The last argument of a ${verb}`, options, known.options],
    ] as const) {
      rejectUnknownFields(subject, value, [...fields, ...COMMON_WRITE_FIELDS]);
      rejectEmptyFields(subject, value, CONDITIONS);
    }
    const {
      signal,
      timeoutMs,
      datacenter,
      recurse,
      all: _all,
      expiresAfter,
      idempotencyKey,
      message,
      ...rest
    } = query as Query & KvWriteOptions;
    // Consul recurses if the parameter is present, whatever its value.
    const isRecursive = recurse === "" || (Boolean(recurse) && !/^(0|false)$/i.test(`${recurse}`));
    const { cas, datacenter: dc = datacenter } = options as Query;
    const lifetime = expiresAfter ?? (options as Query)["expiresAfter"];
    return {
      signal,
      timeoutMs,
      idempotencyKey,
      message,
      ...options,
      query: { cas, dc, recurse: isRecursive, "expires-after": lifetime, ...rest },
    };
  }

  async *#stream(
    prefix: string,
    query: Query,
    callOptions: KvCallOptions,
  ): AsyncGenerator<readonly JsonValue[]> {
    rejectUnknownFields("A stream of keys", callOptions, CALL_OPTIONS);
    const dc = callOptions.datacenter;
    const options = { ...callOptions, query: { ...query, dc, ...this.#client.readQuery } };
    const path = buildKvUrlPath(prefix);
    const { signal } = callOptions;
    const chunks = readAhead((stopped) =>
      this.#client.stream(path, {
        ...options,
        signal: combineSignals(signal, stopped),
      }),
    );
    for await (const batch of parseArrayInBatches(chunks)) {
      // The response may be complete already, and then no longer notices the signal.
      if (signal?.aborted === true)
        throw new TransportError(`Get "${path}": context canceled`, { cause: signal.reason });
      yield batch;
    }
  }

  async #readPage<T>(
    prefix: string,
    query: Query,
    { limit, after = "", ...options }: KvPageOptions,
    decode: (row: JsonValue) => T,
  ): Promise<KvPage<T>> {
    const range = { limit: limit === 0 ? undefined : limit, after };
    const response = await this.#sendRead(prefix, { ...query, ...range }, options);
    const { value, index } = this.#parseList(response);
    const getKey = (row: JsonValue): string => asString(isJsonObject(row) ? row["Key"] : row);
    // Consul ignores the range.
    const start = Buffer.from(after);
    const remaining = value.filter((row) => Buffer.from(getKey(row)).compare(start) > 0);
    const rows = remaining.slice(0, range.limit);
    const cursor = response.headers["x-kvorum-next"];
    const hasMore = cursor !== undefined || rows.length < remaining.length;
    const next = hasMore ? getKey(rows.at(-1) ?? "") : undefined;
    // The decoded name would sort elsewhere, and the next page would skip or repeat keys.
    if (next?.includes("\ufffd") && !cursor?.includes(encodeURIComponent("\ufffd")))
      throw new BadRequestError("The page ends at a key that is not UTF-8. Use another limit");
    return { value: rows.map((row) => decode(row)), index, next };
  }

  async #readList(
    key: string,
    query: Query,
    options: KvReadOptions,
  ): Promise<Indexed<readonly JsonValue[]>> {
    return this.#parseList(await this.#sendRead(key, query, options));
  }

  #parseList(response: Answer): Indexed<readonly JsonValue[]> {
    const list = parseKvResponse(response);
    if (list.value.length === 0) Client.warnIfListIsHidden(this.#client, response.headers);
    return list;
  }

  #sendRead(key: string, query: Query, options: KvReadOptions): Promise<Answer> {
    rejectUnknownFields("A read of keys", options, READ_OPTIONS);
    const { index, wait, datacenter, signal, timeoutMs } = options;
    const consistent = options.consistent === true;
    const stale = !consistent && (options.stale ?? "stale" in this.#client.readQuery);
    return this.#client.call("GET", buildKvUrlPath(key), {
      query: { ...query, index, wait, consistent, stale, dc: datacenter, expiry: options.expiry },
      signal,
      timeoutMs,
    });
  }
}

/** Throws `BadRequestError` for a key that cannot be written. */
export function validateKey(key: string): void {
  if (key.startsWith("/"))
    throw new BadRequestError(`Invalid key. Key must not begin with a '/': ${key}`);
}

/** Returns whether a write met its condition, and its index or "0". Throws a client error. */
export function parseWriteResponse(response: Answer): Indexed<boolean> {
  if (response.status !== 200) throw createStatusError(response);
  const index = String(response.headers["x-kvorum-index"] ?? "0");
  const result = response.body.toString().trim();
  if (result !== "true" && result !== "false")
    throw new TransportError(
      "The response to a write is neither true nor false, so it is not an agent's. Check the address, and any proxy in between",
      { cause: createStatusError(response) },
    );
  return { value: result === "true", index };
}

/** Returns the rows of a read, or none after an agent's 404. Throws a client error otherwise. */
export function parseKvResponse(response: Answer): Indexed<readonly JsonValue[]> {
  const newest = String(response.headers["x-consul-index"] ?? "0");
  if (response.status === 404) {
    validateAgentAnswer(response);
    return { value: [], index: newest };
  }
  if (response.status !== 200) throw createStatusError(response);
  if (!isKvAnswer(response)) validateAgentAnswer(response);
  const value = parseSingleJsonValue(response.body.toString("utf8"));
  return { value: isJsonArray(value) ? value : [], index: newest };
}

/** Decodes a KV entry from the API's JSON. */
export function decodeKvPair(value: JsonValue): KvPair {
  const from = isJsonObject(value) ? value : {};
  return {
    key: asString(from["Key"]),
    value: Buffer.from(asString(from["Value"]), "base64"),
    flags: BigInt(
      typeof from["Flags"] === "number" || typeof from["Flags"] === "bigint" ? from["Flags"] : 0,
    ),
    session: asString(from["Session"]),
    lockIndex: Number(from["LockIndex"] ?? 0),
    createIndex: Number(from["CreateIndex"] ?? 0),
    modifyIndex: Number(from["ModifyIndex"] ?? 0),
    ...("ExpiresAfter" in from && { expiresAfter: asString(from["ExpiresAfter"]) }),
  };
}
