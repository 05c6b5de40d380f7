import { SMALL_REQUEST_BYTES } from "../../../lib/platform/index.ts";
import { type MaybeAsync, mapWhenReady } from "../../../lib/util/async/maybe-async.ts";
import { type ByteString, byteStringToBytes } from "../../../lib/util/byte-string.ts";
import { formatDurationMs } from "../../../lib/util/duration.ts";
import { BadRequestError, KvorumError } from "../../../lib/util/errors.ts";
import { flattenString } from "../../../lib/util/flat-string.ts";
import { quoteJsonBytes } from "../../../lib/util/json.ts";
import { parseKeyLifetimeMs } from "../../../lib/util/net/key-lifetime.ts";
import {
  type KvEntry,
  KvListCache,
  type KvWriteOp,
  type MethodResponse,
  writeKvEntry,
  writeKvKeyList,
  writeKvPage,
  writeSingleKvEntryList,
} from "../../../model/index.ts";
import { describeKeyOperation } from "../audited-objects.ts";
import { IDEMPOTENCY_PARAMETERS, parseKeyedWriteOptions } from "../idempotency.ts";
import { createKeyWriteCheck } from "../ignored-parameters.ts";
import { type KeyListFormat, parseKeyRange, respondWithKeys } from "../key-pages.ts";
import { KV_LIST_CACHE_MAX_BYTES, MAX_WHOLE_KEY_LIST_ROWS } from "../limits.ts";
import { parseUint } from "../numbers.ts";
import {
  parseReadOptions,
  parseWriteOptions,
  READ_PARAMETERS,
  readFromBackendSyncOrAsync,
  readListFromBackend,
  rejectNamespaceParam,
  WRITE_PARAMETERS,
} from "../reads.ts";
import type { HttpApiRequest } from "../request.ts";
import {
  buildQueryMetaHeaders,
  buildWriteHeaders,
  bytesResponse,
  emptyResponse,
  FALSE_RESPONSE,
  jsonResponse,
  type RouteResponse,
} from "../responses/route-response.ts";
import { pathParam, queryParam, type Route, type RouteContext } from "../route.ts";
import { addChangeMessage, MESSAGE_PARAMETER } from "./change-message.ts";

/**
 * A KV value that is sent with chunked encoding may be up to this many times the KV size limit.
 * Consul also lets such values exceed the limit, but a cap is needed because the value is held in
 * memory.
 */
const CHUNKED_BODY_LIMIT_MULTIPLIER = 4;

const KEY = pathParam(
  "key",
  "The key, which may contain slashes. Treated as a prefix with `recurse` or `keys`",
);
const lists = new KvListCache(KV_LIST_CACHE_MAX_BYTES);
const KEY_NAMES: KeyListFormat<ByteString> = {
  getKey: (key) => key,
  writeRow: quoteJsonBytes,
  writeWhole: writeKvKeyList,
  sharesPages: true,
  maxWholeRows: MAX_WHOLE_KEY_LIST_ROWS,
};
const ENTRIES_WITH_EXPIRY: KeyListFormat<KvEntry> = {
  getKey: ({ key }) => key,
  writeRow: writeEntryWithExpiry,
  sharesPages: true,
};
/**
 * Headers that prevent browsers from rendering a raw KV value as a web page with the agent's
 * origin.
 */
const RAW_HEADERS = [
  "Content-Security-Policy",
  "sandbox",
  "X-Content-Type-Options",
  "nosniff",
] as const;

const kvGetRoute: Route = {
  method: "GET",
  path: "/v1/kv/*key",
  description: "Read a key, or list the entries or key names under a prefix",
  parameters: [
    KEY,
    queryParam("recurse", "presence", "Return all entries with this prefix"),
    queryParam("keys", "presence", "Return only the names of the keys with this prefix"),
    queryParam(
      "separator",
      "text",
      "With `keys`: list names only up to the first separator after the prefix",
    ),
    queryParam(
      "limit",
      "integer",
      "With `recurse` or `keys`: maximum number of results. Defaults to all",
    ),
    queryParam(
      "after",
      "text",
      "With `recurse` or `keys`: return only keys that sort after this one, such as X-Kvorum-Next from the previous page",
    ),
    queryParam("expiry", "presence", "Add ExpiresAfter to the entries of keys that expire"),
    queryParam("raw", "presence", "Return the bytes of a single key's value instead of JSON"),
    ...READ_PARAMETERS,
  ],
  responses: {
    200: "A list of entries, a list of names, or the value",
    400: "A parameter is invalid",
    404: "The key does not exist, or the list would be empty",
  },
  handle: kvRead,
};

function kvRead(call: HttpApiRequest, context: RouteContext): MaybeAsync<RouteResponse> {
  const options = parseReadOptions(call, context);
  const { query, rest } = call;
  if (query.has("at"))
    throw new BadRequestError(
      "This route has only current values. Use /v1/kv-history/entries/KEY?at",
    );
  if (query.has("keys")) {
    rejectNamespaceParam(call);
    const range = parseKeyRange(call);
    const read = readListFromBackend(call, context, "KV.Keys", {
      prefix: rest,
      separator: query.bytes("separator"),
      ...(range && { range }),
      options,
    });
    return mapWhenReady(read, (found) => respondWithKeys(context, found, range, KEY_NAMES));
  }
  const recurse = query.has("recurse");
  if (!recurse) requireKey(rest);
  rejectNamespaceParam(call);
  if (recurse) {
    const format = query.has("expiry") ? ENTRIES_WITH_EXPIRY : createEntriesFormat(rest);
    const range = parseKeyRange(call);
    const read = readListFromBackend(call, context, "KV.List", {
      prefix: rest,
      ...(range && { range }),
      options,
    });
    return mapWhenReady(read, (found) => respondWithKeys(context, found, range, format));
  }
  const respond = query.has("expiry") ? entryWithExpiryResponse : entryResponse;
  return mapWhenReady(
    readFromBackendSyncOrAsync(call, context, "KV.Get", { key: flattenString(rest), options }),
    query.has("raw") ? rawResponse : respond,
  );
}

/** Rejects keys with control characters, which are usually a stray newline from a script. */
function rejectControlCharacters(key: ByteString): void {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: these are what is looked for
  const found = /[\0-\x1f\x7f]/.exec(key);
  if (found === null) return;
  const code = found[0].charCodeAt(0).toString(16).toUpperCase().padStart(4, "0");
  throw new BadRequestError(
    `Invalid key name: control character U+${code} after ${found.index} bytes. disable_http_unprintable_char_filter allows it`,
  );
}

function createEntriesFormat(prefix: ByteString): KeyListFormat<KvEntry> {
  return {
    getKey: ({ key }) => key,
    writeRow: writeKvEntry,
    writePage: writeKvPage,
    writeWhole: (entries) => lists.write(prefix, entries),
    sharesPages: true,
    maxWholeRows: MAX_WHOLE_KEY_LIST_ROWS,
  };
}

function rawResponse({ value, meta }: MethodResponse<"KV.Get">): RouteResponse {
  if (value === undefined) return emptyResponse(404, buildQueryMetaHeaders(meta));
  return bytesResponse("text/plain", byteStringToBytes(value.value), [
    ...RAW_HEADERS,
    ...buildQueryMetaHeaders(meta),
  ]);
}

function entryResponse({ value, meta }: MethodResponse<"KV.Get">): RouteResponse {
  return value === undefined
    ? emptyResponse(404, buildQueryMetaHeaders(meta))
    : jsonResponse(writeSingleKvEntryList(value), buildQueryMetaHeaders(meta));
}

function entryWithExpiryResponse(read: MethodResponse<"KV.Get">): RouteResponse {
  if (read.value === undefined) return entryResponse(read);
  return jsonResponse(`[${writeEntryWithExpiry(read.value)}]`, buildQueryMetaHeaders(read.meta));
}

export function writeEntryWithExpiry(entry: KvEntry): string {
  const json = writeKvEntry(entry);
  if (entry.expiresAfterMs === undefined) return json;
  return `${json.slice(0, -1)},"ExpiresAfter":"${formatDurationMs(entry.expiresAfterMs)}"}`;
}

const kvLifetimeRoute: Route = {
  method: "GET",
  path: "/v1/expiry/kv/*key",
  description: "Read a key's lifetime and how much of it remains",
  parameters: [
    pathParam("key", "The key, which may contain slashes"),
    queryParam("dc", "text", "The datacenter to query. Defaults to the agent's datacenter"),
  ],
  responses: { 200: "The lifetime, or `null` if the key is missing or permanent" },
  async handle(call, context) {
    const request = { key: requireKey(call.rest), options: parseWriteOptions(call, context) };
    const lifetime = await context.backend.call("KV.Lifetime", request);
    if (lifetime === undefined) return jsonResponse("null");
    const ExpiresAfter = formatDurationMs(lifetime.expiresAfterMs);
    return jsonResponse(JSON.stringify({ ExpiresAfter, RemainingMs: lifetime.remainingMs }));
  },
};

const kvPutRoute: Route = {
  method: "PUT",
  path: "/v1/kv/*key",
  description: "Create or update a key",
  parameters: [
    pathParam("key", "The key, which may contain slashes"),
    queryParam(
      "flags",
      "integer",
      "An opaque number to store with the key, up to 2^64-1. Defaults to 0",
    ),
    queryParam(
      "cas",
      "integer",
      "Write only if the key's ModifyIndex equals this value. With 0, write only if the key does not exist",
    ),
    queryParam(
      "expires-after",
      "duration",
      "Delete the key this long after this write, such as `30s` or `7d`. By default, the key is permanent",
    ),
    queryParam(
      "acquire",
      "text",
      "A session's ID. Write and lock the key, unless another session holds it or a lock delay is running",
    ),
    queryParam(
      "release",
      "text",
      "A session's ID. Write and unlock the key, if that session holds it",
    ),
    ...WRITE_PARAMETERS,
    ...IDEMPOTENCY_PARAMETERS,
    MESSAGE_PARAMETER,
  ],
  body: {
    kind: "collect",
    type: "application/octet-stream",
    description: "The value",
    limit: ({ kvMaxValueBytes }) => ({
      announced: kvMaxValueBytes,
      collected: kvMaxValueBytes * CHUNKED_BODY_LIMIT_MULTIPLIER,
    }),
    tooLarge: (size, limit) =>
      `Request body(${size} bytes) too large, max size: ${limit} bytes. See https://www.consul.io/docs/agent/options.html#kv_max_value_size.`,
  },
  responses: {
    200: "`true` if the key was written, or `false` if the condition of `cas`, `acquire` or `release` failed",
    400: "A parameter is invalid",
    409: "The key is locked, and cannot expire",
    413: "The value exceeds `limits.kv_max_value_size`, by default 512 KiB",
    500: "The session does not exist, or `flags` or `cas` is not a number",
  },
  async handle(call, context) {
    parseReadOptions(call, context); // Invalid read options are rejected on writes too.
    rejectNamespaceParam(call);
    const key = requireKey(call.rest);
    if (!context.config.disableUnprintableCharFilter) rejectControlCharacters(key);
    rejectConflictingParams(call, ["acquire", "cas", "release"]);
    checkPutParameters(call, context);
    const write = addLifetime(parseKvWrite(key, call), call);
    const done = await sendWrite(call, context, write);
    return done ? jsonResponse("true", buildWriteHeaders(done)) : FALSE_RESPONSE;
  },
};

/** Sends a write in its turn. Locks skip the queue, because the leader orders their contenders. */
function sendWrite(
  call: HttpApiRequest,
  context: RouteContext,
  write: KvWriteOp,
): MaybeAsync<MethodResponse<"KV.Apply">> {
  call.audit?.add(describeKeyOperation(write));
  const options = addChangeMessage(call, parseKeyedWriteOptions(call, context));
  const send = (): MaybeAsync<MethodResponse<"KV.Apply">> =>
    context.backend.call("KV.Apply", { write, wantsIndex: true, options });
  const isLock = write.verb === "lock" || write.verb === "unlock";
  if (isLock && call.body.length <= SMALL_REQUEST_BYTES) return send();
  return context.writes.run(call, options.datacenter, { send, readCommit: (index) => index });
}

const kvDeleteRoute: Route = {
  method: "DELETE",
  path: "/v1/kv/*key",
  description: "Delete a key or all keys under a prefix",
  parameters: [
    KEY,
    queryParam("recurse", "presence", "Delete all keys with this prefix"),
    queryParam("cas", "integer", "Delete only if the key's ModifyIndex equals this value"),
    ...WRITE_PARAMETERS,
    ...IDEMPOTENCY_PARAMETERS,
    MESSAGE_PARAMETER,
  ],
  responses: {
    200: "`true` if the key was deleted or did not exist, or `false` if the condition of `cas` failed",
    400: "A parameter is invalid",
  },
  async handle(call, context) {
    parseReadOptions(call, context); // Invalid read options are rejected on writes too.
    rejectNamespaceParam(call);
    const { query, rest } = call;
    rejectConflictingParams(call, ["cas", "recurse"]);
    checkDeleteParameters(call, context);
    const recurse = query.has("recurse");
    const key = recurse ? rest : requireKey(rest);
    const write: KvWriteOp = recurse
      ? { verb: "delete-tree", prefix: key }
      : query.has("cas")
        ? { verb: "delete-cas", key, index: parseCasIndex(call) }
        : { verb: "delete", key };
    const done = await sendWrite(call, context, write);
    return done ? jsonResponse("true", buildWriteHeaders(done)) : FALSE_RESPONSE;
  },
};

const checkPutParameters = createKeyWriteCheck(kvPutRoute);
const checkDeleteParameters = createKeyWriteCheck(kvDeleteRoute);

const kvExpiringPutRoute: Route = {
  ...kvPutRoute,
  path: "/v1/expiry/kv/*key",
  description: "Write a key that must expire",
  handle(call, context) {
    if (call.query.has("ttl") && !call.query.has("expires-after"))
      throw new BadRequestError("A key has no ttl parameter. Use expires-after");
    return kvPutRoute.handle(call, context);
  },
};

export const kvRoutes: readonly Route[] = [
  kvGetRoute,
  kvPutRoute,
  kvDeleteRoute,
  kvLifetimeRoute,
  kvExpiringPutRoute,
];

function requireKey(key: ByteString): ByteString {
  if (key === "") throw new BadRequestError("Missing key name");
  return key;
}

function parseKvWrite(key: ByteString, call: HttpApiRequest): KvWriteOp {
  const { query, body: value } = call;
  const flags = query.has("flags") ? parseUintParam(query.get("flags")) : 0n;
  if (query.has("cas")) return { verb: "cas", key, value, flags, index: parseCasIndex(call) };
  if (query.has("acquire"))
    return { verb: "lock", key, value, flags, session: query.get("acquire") };
  if (query.has("release"))
    return { verb: "unlock", key, value, flags, session: query.get("release") };
  return { verb: "set", key, value, flags };
}

function addLifetime(write: KvWriteOp, { query }: HttpApiRequest): KvWriteOp {
  if (!query.has("expires-after")) return write;
  if (write.verb !== "set" && write.verb !== "cas")
    throw new BadRequestError("A lock cannot have expires-after. Give its session a TTL instead");
  return { expiresAfterMs: parseKeyLifetimeMs(query.get("expires-after")), ...write };
}

function parseCasIndex(call: HttpApiRequest): number {
  const index = parseUintParam(call.query.get("cas"));
  return index > BigInt(Number.MAX_SAFE_INTEGER) ? Number.MAX_SAFE_INTEGER : Number(index);
}

/** Parses an unsigned integer. Invalid input results in a 500, as in Consul. */
function parseUintParam(text: string): bigint {
  const value = parseUint(text);
  if (typeof value === "string") throw new KvorumError("internal", value);
  return value;
}

/**
 * Rejects mutually exclusive parameters. `names` must be in the order of Consul's error message.
 */
function rejectConflictingParams(call: HttpApiRequest, names: readonly string[]): void {
  const present = names.filter((name) => call.query.has(name));
  if (present.length > 1) {
    throw new BadRequestError(
      `Conflicting flags: ${present.map((name) => `${name}=${call.query.get(name)}`).join("&")}`,
    );
  }
}
