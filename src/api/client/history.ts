import { KvorumError } from "../../lib/util/errors.ts";
import {
  asJsonObject,
  asJsonObjects,
  asString,
  isJsonArray,
  type JsonObject,
  writeJson,
} from "../../lib/util/json.ts";
import { buildKvUrlPath } from "../../lib/util/net/kv-url-path.ts";
import type { CallOptions, Client, Query } from "./client.ts";
import { isTransient, StatusError } from "./errors.ts";
import { decodeKvPair, type KvCallOptions, type KvPair } from "./kv.ts";
import { sleepUnlessAborted } from "./sleep.ts";
import { parseArrayInBatches } from "./split-array.ts";

/** The parts of an entry that a restore brings back. Its lock is not among them. */
export interface RestoreEntry extends Pick<KvPair, "key" | "value" | "flags"> {
  /** The exact name of a key that is not UTF-8. */
  readonly keyBytes?: Buffer;
  readonly expiresAfterMs?: number | undefined;
}

export interface RestoreChange {
  readonly action: "create" | "update" | "delete";
  readonly key: string;
  /** The entry to write, or to delete. */
  readonly entry: RestoreEntry;
  readonly current: KvPair | undefined;
  /** A restore skips a locked key, because changing it could give the lock two holders. */
  readonly isLocked: boolean;
}

export interface RestorePlan {
  readonly prefix: string;
  readonly changes: readonly RestoreChange[];
  /** The keys, or with `recurse`, prefixes, that stay as they are because their past was purged. */
  readonly purged: readonly { readonly keyBytes: Buffer; readonly recurse: boolean }[];
}

type PurgedKeys = RestorePlan["purged"][number];

const MAX_BATCH_KEYS = 500;
const MAX_BATCH_BYTES = 512 * 1024;

/** An index, a `Date`, or text: an index, an RFC 3339 time, or an age such as `10m`. */
export type HistoryPoint = number | string | { toISOString(): string };

export interface KeyVersion {
  readonly index: number;
  /** The leader's time in RFC 3339. Unknown for writes from before all servers were upgraded. */
  readonly time: string | undefined;
  /** The accessor ID of the writer's token. Empty without ACLs, and for the store's own changes. */
  readonly writer: string;
  /** Nothing is known about the keys of a `start`, `purge` or `purge-tree` before it. */
  readonly action:
    | "set"
    | "lock"
    | "unlock"
    | "delete"
    | "delete-tree"
    | "expire"
    | "session-delete"
    | "session-unlock"
    | "start"
    | "purge"
    | "purge-tree";
  readonly key: string;
  /** The value after the change. */
  readonly value: Buffer | undefined;
  /** The number of requested keys that a `delete-tree` deleted. */
  readonly count: number | undefined;
}

export interface RetentionRule {
  readonly prefix: string;
  readonly maxAge: string;
  readonly maxBytes: number;
  readonly bytes: number;
  /** The earliest index that can be read. */
  readonly startIndex: number;
}

export interface RestoreResult {
  readonly restored: number;
  /** The keys that were left as they are, because they are locked or changed after the plan. */
  readonly conflicts: readonly string[];
}

/** A restore outlasts an election, because its own writes may displace the history it came from. */
const MAX_RESTORE_RETRIES = 30;
const RESTORE_RETRY_MS = 1_000;

/** Reads and restores earlier versions of keys. A point that is too old fails with status 409. */
export class HistoryClient {
  readonly #client: Client;

  constructor(client: Client) {
    this.#client = client;
  }

  /** Lists changes, newest first. Unless `limit` cuts it, the list ends with `start` or a purge. */
  async versions(
    key: string,
    { recurse, limit, ...options }: KvCallOptions & { recurse?: boolean; limit?: number } = {},
  ): Promise<readonly KeyVersion[]> {
    const path = buildPath("versions", key);
    return this.#list(path, withQuery(options, { recurse, limit }), decodeVersion);
  }

  /** Reads a key as of a point. Returns `undefined` if it did not exist then. */
  async get(
    key: string,
    at: HistoryPoint,
    options: KvCallOptions = {},
  ): Promise<KvPair | undefined> {
    const call = withQuery(options, { at: formatPoint(at) });
    return (await this.#list(buildPath("entries", key), call, decodeEntry))[0];
  }

  /** Lists the entries under a prefix as of a point. Fails if one was purged since. */
  async list(
    prefix: string,
    at: HistoryPoint,
    options: KvCallOptions = {},
  ): Promise<readonly (KvPair & RestoreEntry)[]> {
    const call = withQuery(options, { at: formatPoint(at), recurse: true });
    return this.#list(buildPath("entries", prefix), call, decodeEntry);
  }

  /** Returns the changes that would return a prefix to a point, or to a list of entries. */
  async planRestore(
    prefix: string,
    to: HistoryPoint | readonly RestoreEntry[],
    options: KvCallOptions = {},
  ): Promise<RestorePlan> {
    // This checks access to the whole prefix. Otherwise, ACLs could hide keys from the plan.
    await this.#send("PUT", buildPath("restore", prefix), { ...withQuery(options), body: "[]" });
    const isPoint = typeof to !== "object" || "toISOString" in to;
    const query = isPoint ? { at: formatPoint(to), recurse: true, partial: true } : {};
    const rows = isPoint
      ? await this.#list(buildPath("entries", prefix), withQuery(options, query), decodePartialRow)
      : to;
    return buildPlan(prefix, await this.list(prefix, "now", options), rows);
  }

  /** Applies a plan in transactions of up to 500 keys. After a failure, it can be applied again. */
  async restore(
    { prefix, changes }: RestorePlan,
    options: KvCallOptions = {},
  ): Promise<RestoreResult> {
    const conflicts = changes.filter(({ isLocked }) => isLocked).map(({ key }) => key);
    for (const body of encodeBatches(changes.filter(({ isLocked }) => !isLocked))) {
      const { Conflicts } = await this.#restoreBatch(prefix, { ...withQuery(options), body });
      if (isJsonArray(Conflicts)) conflicts.push(...Conflicts.map(asString));
    }
    return { restored: changes.length - conflicts.length, conflicts };
  }

  /** Turns on durable history for a prefix. The limits default to `168h` and 64 MiB. */
  async retain(
    prefix: string,
    { maxAge, maxBytes, ...options }: KvCallOptions & { maxAge?: string; maxBytes?: number } = {},
  ): Promise<void> {
    const call = withQuery(options, { "max-age": maxAge, "max-bytes": maxBytes });
    await this.#send("PUT", buildPath("rule", prefix), call);
  }

  /** Turns off durable history for a prefix, and deletes it. */
  async stopRetaining(prefix: string, options: KvCallOptions = {}): Promise<void> {
    await this.#send("DELETE", buildPath("rule", prefix), withQuery(options));
  }

  /** Lists the prefixes that have durable history. */
  listRules(options: KvCallOptions = {}): Promise<readonly RetentionRule[]> {
    return this.#list("/v1/kv-history/rules", withQuery(options), (row) => ({
      prefix: asString(row["Prefix"]),
      maxAge: asString(row["MaxAge"]),
      maxBytes: Number(row["MaxBytes"]),
      bytes: Number(row["Bytes"]),
      startIndex: Number(row["StartIndex"]),
    }));
  }

  /** Deletes the history of a key, or with `recurse`, of all keys under a prefix. */
  async purge(key: string, options: KvCallOptions & { recurse?: boolean } = {}): Promise<void> {
    const call = withQuery(options, { recurse: options.recurse });
    await this.#send("DELETE", buildPath("versions", key), call);
  }

  async #restoreBatch(prefix: string, options: CallOptions): Promise<JsonObject> {
    for (let retries = 0; ; retries++) {
      try {
        return await this.#send("PUT", buildPath("restore", prefix), options);
      } catch (error) {
        const isFull = error instanceof StatusError && error.status === 507;
        const canRetry = isTransient(error) && !isFull && !options.signal?.aborted;
        if (!canRetry || retries === MAX_RESTORE_RETRIES) throw error;
        await sleepUnlessAborted(RESTORE_RETRY_MS, options.signal);
      }
    }
  }

  async #send(method: string, path: string, options: CallOptions): Promise<JsonObject> {
    try {
      return asJsonObject(await this.#client.json(method, path, options));
    } catch (error) {
      throw error instanceof StatusError && error.status === 404 ? createOldAgentError() : error;
    }
  }

  async #list<Row>(
    path: string,
    options: CallOptions,
    decode: (row: JsonObject) => Row,
  ): Promise<Row[]> {
    const batches: Row[][] = [];
    for await (const batch of parseArrayInBatches(this.#client.stream(path, options)))
      batches.push(asJsonObjects(batch).map(decode));
    // An empty list is one batch. Only status 404 has none.
    if (batches.length === 0) throw createOldAgentError();
    return batches.flat();
  }
}

function createOldAgentError(): KvorumError {
  return new KvorumError("unavailable", "The agent does not support key history. Upgrade it");
}

function buildPath(route: string, key: string): string {
  return buildKvUrlPath(key).replace("/v1/kv/", `/v1/kv-history/${route}/`);
}

function withQuery({ datacenter, signal, timeoutMs }: KvCallOptions, query?: Query): CallOptions {
  return { signal, timeoutMs, query: { ...query, dc: datacenter } };
}

function formatPoint(at: HistoryPoint): string {
  return typeof at === "object" ? at.toISOString() : String(at);
}

function decodePartialRow(row: JsonObject): RestoreEntry | PurgedKeys {
  if (row["PurgedBase64"] === undefined) return decodeEntry(row);
  const keyBytes = Buffer.from(asString(row["PurgedBase64"]), "base64");
  return { keyBytes, recurse: row["Recurse"] === true };
}

function decodeEntry(row: JsonObject): KvPair & RestoreEntry {
  const { KeyBase64, ExpiresAfterMs } = row;
  return Object.assign(
    decodeKvPair(row),
    typeof KeyBase64 === "string" && { keyBytes: Buffer.from(KeyBase64, "base64") },
    typeof ExpiresAfterMs === "number" && { expiresAfterMs: ExpiresAfterMs },
  );
}

function decodeVersion({ Index, Time, Writer, Action, Key, Value, Count }: JsonObject): KeyVersion {
  return {
    index: Number(Index),
    time: typeof Time === "string" ? Time : undefined,
    writer: asString(Writer),
    action: asString(Action) as KeyVersion["action"],
    key: asString(Key),
    value: typeof Value === "string" ? Buffer.from(Value, "base64") : undefined,
    count: typeof Count === "number" ? Count : undefined,
  };
}

/** Returns the changes that turn the `existing` entries into the `wanted` ones, in key order. */
function buildPlan(
  prefix: string,
  existing: readonly (KvPair & RestoreEntry)[],
  wanted: readonly (RestoreEntry | PurgedKeys)[],
): RestorePlan {
  const purged = wanted.filter((row) => "recurse" in row);
  const unmatched = new Map(existing.map((entry) => [identifyKey(entry), entry]));
  const changes: RestoreChange[] = [];
  const add = (action: RestoreChange["action"], entry: RestoreEntry, current?: KvPair): number =>
    changes.push({ action, key: entry.key, entry, current, isLocked: Boolean(current?.session) });
  for (const entry of wanted.filter((row) => "value" in row)) {
    const id = identifyKey(entry);
    const current = unmatched.get(id);
    unmatched.delete(id);
    if (current === undefined) add("create", entry);
    else if (!isSameContent(current, entry)) add("update", entry, current);
  }
  for (const current of unmatched.values())
    if (!purged.some((keys) => includesEntry(keys, current))) add("delete", current, current);
  return { prefix, changes: changes.sort((a, b) => (a.key < b.key ? -1 : 1)), purged };
}

function includesEntry({ keyBytes, recurse }: PurgedKeys, entry: RestoreEntry): boolean {
  const name = entry.keyBytes ?? Buffer.from(entry.key);
  return keyBytes.equals(recurse ? name.subarray(0, keyBytes.length) : name);
}

/** Yields the bodies of the requests that apply changes. */
function* encodeBatches(changes: readonly RestoreChange[]): Generator<string> {
  const rows: string[] = [];
  let bytes = 0;
  for (const { action, entry, current } of changes) {
    const { value, flags, expiresAfterMs } = entry;
    const row = writeJson({
      Action: action,
      KeyBase64: encodeKey(entry),
      ExpectedIndex: current?.modifyIndex ?? 0,
      ...(action !== "delete" && { Value: value.toString("base64"), Flags: flags }),
      ...(expiresAfterMs !== undefined && { ExpiresAfterMs: expiresAfterMs }),
    });
    if (rows.length === MAX_BATCH_KEYS || (bytes > 0 && bytes + row.length > MAX_BATCH_BYTES)) {
      yield `[${rows.splice(0).join(",")}]`;
      bytes = 0;
    }
    rows.push(row);
    bytes += row.length;
  }
  if (rows.length > 0) yield `[${rows.join(",")}]`;
}

/** Tells keys apart even if their invalid bytes decode to the same replacement character. */
function identifyKey(entry: RestoreEntry): string {
  return entry.key.includes("\ufffd") ? `\ufffd${encodeKey(entry)}` : entry.key;
}

function encodeKey({ key, keyBytes = Buffer.from(key) }: RestoreEntry): string {
  return keyBytes.toString("base64");
}

function isSameContent(a: RestoreEntry, b: RestoreEntry): boolean {
  return a.value.equals(b.value) && a.flags === b.flags && a.expiresAfterMs === b.expiresAfterMs;
}
