import { KvorumError } from "../../lib/util/errors.ts";
import {
  asJsonObject,
  asJsonObjects,
  asString,
  isJsonArray,
  type JsonObject,
} from "../../lib/util/json.ts";
import { buildKvUrlPath } from "../../lib/util/net/kv-url-path.ts";
import type { CallOptions, Client, Query } from "./client.ts";
import { isTransient, StatusError } from "./errors.ts";
import { decodeKvPair, type KvCallOptions, type KvPair } from "./kv.ts";
import {
  buildPlan,
  encodeBatches,
  type PurgedKeys,
  type RestoreEntry,
  type RestorePlan,
} from "./restore-plan.ts";
import { sleepUnlessAborted } from "./sleep.ts";
import { parseArrayInBatches } from "./split-array.ts";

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
    return this.#list(
      buildPath("versions", key),
      withQuery(options, { recurse, limit }),
      decodeVersion,
    );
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
