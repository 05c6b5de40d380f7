import { parseSingleJsonValue } from "../../lib/util/encoding/json-parse.ts";
import { BadRequestError } from "../../lib/util/errors.ts";
import { asString, isJsonArray, isJsonObject, type JsonValue } from "../../lib/util/json.ts";
import { buildKvUrlPath } from "../../lib/util/net/kv-url-path.ts";
import { warnOfUnknownFields } from "./arguments.ts";
import {
  type Answer,
  type CallOptions,
  type Client,
  createStatusError,
  type Query,
} from "./client.ts";
import { TransportError } from "./errors.ts";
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
}

/** A result and the index for the next blocking query. */
export interface Indexed<T> {
  readonly value: T;
  readonly index: string;
}

export type KvCallOptions = Pick<CallOptions, "signal" | "timeoutMs"> & {
  readonly datacenter?: string | undefined;
};

export interface KvReadOptions extends KvCallOptions {
  readonly index?: string;
  readonly wait?: string;
  readonly consistent?: boolean;
  readonly stale?: boolean;
}

const CALL_OPTIONS = ["signal", "timeoutMs", "datacenter"];
const READ_OPTIONS = [...CALL_OPTIONS, "index", "wait", "consistent", "stale"];
const WRITE_PARAMETERS = ["cas", "flags", "acquire", "release", "recurse", "dc", "token"];

/** Client for the KV API. Methods throw `TransportError` or `StatusError`. */
export class KvClient {
  readonly #client: Client;

  constructor(client: Client) {
    this.#client = client;
  }

  /** Reads a key. The value is `undefined` if the key does not exist. */
  async get(key: string, options: KvReadOptions = {}): Promise<Indexed<KvPair | undefined>> {
    const { value, index } = await this.#read(key, {}, options);
    return { value: value.map(decodeKvPair)[0], index };
  }

  /** Lists the entries whose keys start with a prefix. */
  async list(prefix: string, options: KvReadOptions = {}): Promise<Indexed<readonly KvPair[]>> {
    const { value, index } = await this.#read(prefix, { recurse: true }, options);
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
    const { value, index } = await this.#read(
      prefix,
      { keys: true, ...(separator === "" ? {} : { separator }) },
      options,
    );
    return { value: value.filter((key) => typeof key === "string"), index };
  }

  /** Like `list`, but yields the entries in batches as they arrive, so that any number fits. */
  async *streamList(
    prefix: string,
    options: KvCallOptions = {},
  ): AsyncGenerator<readonly KvPair[]> {
    for await (const batch of this.#stream(prefix, { recurse: true }, options))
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

  /** Writes a key. Returns false if a condition (cas, acquire or release) was not met. */
  async put(
    key: string,
    value: Uint8Array | string,
    query: Query = {},
    options: KvCallOptions = {},
  ): Promise<boolean> {
    validateKey(key);
    const response = await this.#client.ask("PUT", buildKvUrlPath(key), {
      ...this.#buildWriteOptions(query, options),
      body: value,
    });
    return response.body.toString().includes("true");
  }

  /** Deletes a key, or a prefix with `recurse`. Returns false if `cas` did not match. */
  async delete(key: string, query: Query = {}, options: KvCallOptions = {}): Promise<boolean> {
    const response = await this.#client.ask(
      "DELETE",
      buildKvUrlPath(key),
      this.#buildWriteOptions(query, options),
    );
    return response.body.toString().includes("true");
  }

  /** Combines the arguments of a write. Callers often confuse the query and the options. */
  #buildWriteOptions(query: Query, options: KvCallOptions): CallOptions {
    const { signal, timeoutMs, datacenter, recurse, ...rest } = query as Query & KvCallOptions;
    warnOfUnknownFields("The query of a write", rest, WRITE_PARAMETERS);
    warnOfUnknownFields("The last argument of a write", options, [...CALL_OPTIONS, "cas"]);
    // The API recurses if the parameter is present, whatever its value.
    const isRecursive = recurse === "" || (Boolean(recurse) && !/^(0|false)$/i.test(`${recurse}`));
    const { cas, datacenter: dc = datacenter } = options as Query;
    return {
      signal,
      timeoutMs,
      ...options,
      query: { cas, dc, recurse: isRecursive, ...rest },
    };
  }

  async *#stream(
    prefix: string,
    query: Query,
    callOptions: KvCallOptions,
  ): AsyncGenerator<readonly JsonValue[]> {
    warnOfUnknownFields("A stream of keys", callOptions, CALL_OPTIONS);
    const dc = callOptions.datacenter;
    const options = { ...callOptions, query: { ...query, dc, ...this.#client.readQuery } };
    const path = buildKvUrlPath(prefix);
    const { signal } = callOptions;
    const chunks = readAhead((stopped) =>
      this.#client.stream(path, {
        ...options,
        signal: signal ? AbortSignal.any([signal, stopped]) : stopped,
      }),
    );
    for await (const batch of parseArrayInBatches(chunks)) {
      // The response may be complete already, and then no longer notices the signal.
      if (signal?.aborted === true)
        throw new TransportError(`Get "${path}": context canceled`, { cause: signal.reason });
      yield batch;
    }
  }

  async #read(
    key: string,
    query: Query,
    options: KvReadOptions,
  ): Promise<Indexed<readonly JsonValue[]>> {
    warnOfUnknownFields("A read of keys", options, READ_OPTIONS);
    const { index, wait, datacenter, signal, timeoutMs } = options;
    const consistent = options.consistent === true;
    const stale = !consistent && (options.stale ?? "stale" in this.#client.readQuery);
    const response = await this.#client.call("GET", buildKvUrlPath(key), {
      query: { ...query, index, wait, consistent, stale, dc: datacenter },
      signal,
      timeoutMs,
    });
    return parseKvResponse(response);
  }
}

/** Throws `BadRequestError` for a key that cannot be written. */
export function validateKey(key: string): void {
  if (key.startsWith("/"))
    throw new BadRequestError(`Invalid key. Key must not begin with a '/': ${key}`);
}

/** Returns the rows of a read, or none after a 404. Throws `StatusError` for other failures. */
export function parseKvResponse(response: Answer): Indexed<readonly JsonValue[]> {
  const newest = String(response.headers["x-consul-index"] ?? "0");
  if (response.status === 404) return { value: [], index: newest };
  if (response.status !== 200) throw createStatusError(response);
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
  };
}
