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
import {
  type BatchLimits,
  getKeyBytes,
  isCoordinationKey,
  isQuotaRefusal,
  planChanges,
  type RestoreChange,
  type RestoreEntry,
  type StoredEntry,
  splitIntoBatches,
  UNREACHABLE_INDEX,
  writeInBatches,
} from "./key-plan.ts";
import { decodeKvPair, type KvCallOptions, type KvPair } from "./kv.ts";
import { sleepUnlessAborted } from "./sleep.ts";
import { parseArrayInBatches } from "./split-array.ts";

export interface RestorePlan {
  readonly prefix: string;
  readonly changes: readonly RestoreChange[];
  /** The keys, or with `recurse`, prefixes, that stay as they are because their past was purged. */
  readonly purged: readonly { readonly keyBytes: Buffer; readonly recurse: boolean }[];
}

type PurgedKeys = RestorePlan["purged"][number];

const TRANSACTION_LIMITS: BatchLimits = { keys: 500, bytes: 512 * 1024 };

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
  /** The size of the current keys, or 0 with an older agent or leader. */
  readonly keyBytes: number;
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
/** Deleted keys free all their room only once the leader has reaped their tombstones. */
const MAX_QUOTA_RETRIES = 2;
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

  /** Fails with status 403 unless the token may write, and thus see, every key under a prefix. */
  async checkWriteAccess(prefix: string, options: KvCallOptions = {}): Promise<void> {
    await this.#send("PUT", buildPath("restore", prefix), { ...withQuery(options), body: "[]" });
  }

  /** Plans the return of a prefix, or with `recurse: false` one key, to a point or to entries. */
  async planRestore(
    prefix: string,
    to: HistoryPoint | readonly RestoreEntry[],
    options: KvCallOptions & { recurse?: boolean } = {},
  ): Promise<RestorePlan> {
    await this.checkWriteAccess(prefix, options);
    const { recurse = true } = options;
    const isPoint = typeof to !== "object" || "toISOString" in to;
    const query = isPoint ? { at: formatPoint(to), recurse, partial: true } : {};
    const rows = isPoint
      ? await this.#list(buildPath("entries", prefix), withQuery(options, query), decodePartialRow)
      : to.filter(({ key }) => recurse || key === prefix);
    const purged = rows.filter((row) => "recurse" in row);
    const wanted = rows.filter((row) => "value" in row);
    const hasSessions = wanted.some(({ session }) => session);
    const changes = await planChanges(wanted, this.#streamCurrent(prefix, recurse, options), {
      prunes: (current) => !purged.some((keys) => includesEntry(keys, current)),
      releasingSessions: new Set(hasSessions ? await this.#listReleasingSessions(options) : []),
    });
    return { prefix, changes: changes.sort(compareKeys), purged };
  }

  /** Plans what `kv apply` does. `values` maps names, which follow the prefix, to their values. */
  async planApply(
    prefix: string,
    values: ReadonlyMap<string, Buffer>,
    options: KvCallOptions & { prune?: boolean } = {},
  ): Promise<RestorePlan> {
    const start = prefix.replace(/^\//, "");
    const wanted = Array.from(values, ([name, value]) => ({ key: start + name, value, flags: 0n }));
    const changes = await planChanges(wanted, this.#streamCurrent(prefix, true, options), {
      prunes: (current) => options.prune === true && !isCoordinationKey(current),
      keepsMetadata: true,
    });
    return { prefix, changes: changes.sort(compareKeys), purged: [] };
  }

  /** Applies a plan in transactions of up to 500 keys. After a failure, it can be applied again. */
  async restore(plan: RestorePlan, options: KvCallOptions = {}): Promise<RestoreResult> {
    const { prefix, changes } = plan;
    const conflicts = changes.filter(({ isLocked }) => isLocked).map(({ key }) => key);
    const writes = changes.filter(({ isLocked }) => !isLocked);
    const send = (rows: readonly JsonObject[], quotaRetries = 0): Promise<JsonObject> =>
      this.#restoreBatch(prefix, { ...withQuery(options), body: writeJson(rows) }, quotaRetries);
    // A value that is too large must fail the plan before its first transaction.
    if (!isAtomicPlan(plan)) await send(buildSizeProbe(writes));
    await writeInBatches(writes, TRANSACTION_LIMITS, async (batch, isShortOfRoom) => {
      const { Conflicts } = await send(
        batch.map(encodeChange),
        isShortOfRoom ? MAX_QUOTA_RETRIES : 0,
      );
      if (isJsonArray(Conflicts)) conflicts.push(...Conflicts.map(asString));
    });
    return { restored: changes.length - conflicts.length, conflicts };
  }

  /** Turns on durable history for a prefix. Omitted limits stay, or start at `168h` and 64 MiB. */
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
      keyBytes: Number(row["KeyBytes"] ?? 0),
      startIndex: Number(row["StartIndex"]),
    }));
  }

  /** Deletes the history of a key, or with `recurse`, of all keys under a prefix. */
  async purge(key: string, options: KvCallOptions & { recurse?: boolean } = {}): Promise<void> {
    const call = withQuery(options, { recurse: options.recurse });
    await this.#send("DELETE", buildPath("versions", key), call);
  }

  #streamCurrent(
    key: string,
    recurse: boolean,
    options: KvCallOptions,
  ): AsyncIterable<StoredEntry[]> {
    const call = withQuery(options, { at: "now", recurse });
    return this.#stream(buildPath("entries", key), call, decodeEntry);
  }

  async #listReleasingSessions(options: KvCallOptions): Promise<readonly string[]> {
    try {
      const rows = await this.#list("/v1/session/list", withQuery(options), (row) => row);
      return rows.filter(({ Behavior }) => Behavior === "release").map(({ ID }) => asString(ID));
    } catch (error) {
      // An agent that blocks this route must still restore the other keys.
      if (error instanceof StatusError && error.status === 403) return [];
      throw error;
    }
  }

  async #restoreBatch(
    prefix: string,
    options: CallOptions,
    quotaRetries: number,
  ): Promise<JsonObject> {
    for (let retries = 0; ; retries++) {
      try {
        return await this.#send("PUT", buildPath("restore", prefix), options);
      } catch (error) {
        const maxRetries = isQuotaRefusal(error) ? quotaRetries : MAX_RESTORE_RETRIES;
        if (!isTransient(error) || options.signal?.aborted || retries >= maxRetries) throw error;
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
    for await (const batch of this.#stream(path, options, decode)) batches.push(batch);
    return batches.flat();
  }

  async *#stream<Row>(
    path: string,
    options: CallOptions,
    decode: (row: JsonObject) => Row,
  ): AsyncGenerator<Row[]> {
    let isFound = false;
    for await (const batch of parseArrayInBatches(this.#client.stream(path, options))) {
      isFound = true;
      yield asJsonObjects(batch).map(decode);
    }
    // An empty list is one batch. Only status 404 has none.
    if (!isFound) throw createOldAgentError();
  }
}

/** Reports whether a plan fits in one transaction. */
export function isAtomicPlan({ changes }: RestorePlan): boolean {
  const [, second] = splitIntoBatches(changes, TRANSACTION_LIMITS);
  return second === undefined;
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

function compareKeys(a: RestoreChange, b: RestoreChange): number {
  return a.key < b.key ? -1 : 1;
}

function includesEntry({ keyBytes, recurse }: PurgedKeys, entry: RestoreEntry): boolean {
  const name = getKeyBytes(entry);
  return keyBytes.equals(recurse ? name.subarray(0, keyBytes.length) : name);
}

function encodeChange({ action, entry, current }: RestoreChange): JsonObject {
  const { value, flags, expiresAfterMs } = entry;
  return {
    Action: action,
    KeyBase64: getKeyBytes(entry).toString("base64"),
    ExpectedIndex: current?.modifyIndex ?? 0,
    ...(action !== "delete" && { Value: value.toString("base64"), Flags: flags }),
    ...(expiresAfterMs !== undefined && { ExpiresAfterMs: expiresAfterMs }),
  };
}

/** Returns a batch that has the largest value to write, and no effect. */
function buildSizeProbe(changes: readonly RestoreChange[]): readonly JsonObject[] {
  const writes = changes.filter(({ action }) => action !== "delete");
  if (writes.length === 0) return [];
  const largest = writes.reduce((a, b) => (b.entry.value.length > a.entry.value.length ? b : a));
  return [{ ...encodeChange(largest), ExpectedIndex: UNREACHABLE_INDEX }];
}
