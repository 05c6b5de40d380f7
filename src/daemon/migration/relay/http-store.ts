import { createHash } from "node:crypto";
import { buildKvUrlPath, parseArrayInBatches } from "../../../api/client/index.ts";
import type { InternalRequest, RouteResponse } from "../../../api/consul/index.ts";
import { type Clock, Deadline, waitForTimeSlice } from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { raceWithAbortSignal } from "../../../lib/util/async/abort.ts";
import { tryParseDurationMs } from "../../../lib/util/duration.ts";
import { getErrorMessage, KvorumError } from "../../../lib/util/errors.ts";
import {
  asJsonObject,
  asJsonObjects,
  asString,
  isJsonArray,
  type JsonObject,
  type JsonValue,
} from "../../../lib/util/json.ts";
import * as schema from "../../../lib/util/schema.ts";
import { BUILT_IN_POLICY_IDS } from "../../../model/index.ts";
import { MAX_PAUSE_MS } from "../cutover/limits.ts";
import {
  AGENT_PREFIX,
  type CutoverStore,
  KEY_PREFIX,
  type MigrationRecord,
  type StoredRecord,
  type StoreItem,
  type StoreUsage,
} from "../cutover/store.ts";
import { decodeIndexes } from "./consul-calls.ts";
import { COPY_TIMEOUT_MS, RECORD_TIMEOUT_MS } from "./limits.ts";
import {
  checkStatus,
  getHeader,
  readBody,
  readChunks,
  readJson,
  type StoreApi,
} from "./store-api.ts";

const RECORD_URL = `/v1/kv/${KEY_PREFIX}record`;
/** Consul 1.8.7 accepts 64 operations in a transaction, and a probe needs one for itself. */
const KEYS_PER_PROBE = 63;

/** The lists that a cutover compares: their paths, nouns, and fields that are safe to print. */
const OBJECT_LISTS = [
  ["session/list", "session on", "Node"],
  ["query", "prepared query", "Name"],
  ["acl/tokens", "token", "AccessorID"],
  ["acl/policies", "policy", "Name"],
  ["acl/roles", "role", "Name"],
  ["acl/auth-methods", "auth method", "Name"],
  ["acl/binding-rules", "binding rule", "ID"],
] as const;

const recordSchema = schema.record<MigrationRecord>({
  version: schema.nonNegativeIntSchema,
  store: schema.oneOf("consul", "kvorum"),
  holdMs: schema.finiteNumberSchema,
  isCommit: schema.optional(schema.booleanSchema),
});

/** Decodes a record. Returns `undefined` if it is invalid, so that the agents replace it. */
export function parseRecord(text: string): MigrationRecord | undefined {
  try {
    const record = recordSchema(JSON.parse(text), "record");
    return record.holdMs <= MAX_PAUSE_MS ? record : undefined;
  } catch (error) {
    crashOnBug(error);
    return undefined;
  }
}

export interface HttpStoreOptions {
  readonly title: string;
  readonly api: StoreApi;
  readonly token: string;
  readonly hasAcls: boolean;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** Implements the operations of a cutover with the HTTP routes that both stores have. */
export class HttpStore implements CutoverStore {
  readonly #options: HttpStoreOptions;

  constructor(options: HttpStoreOptions) {
    this.#options = options;
  }

  async readRecord(afterIndex = 0, waitMs = 0): Promise<StoredRecord> {
    const wait = afterIndex === 0 ? "" : `&index=${afterIndex}&wait=${Math.ceil(waitMs)}ms`;
    const timeoutMs = RECORD_TIMEOUT_MS + (afterIndex === 0 ? 0 : waitMs);
    const url = `${RECORD_URL}?consistent${wait}`;
    const [entry = {}] = asJsonObjects(await this.#call({ url, timeoutMs }, readJson));
    return { record: parseRecord(decodeValue(entry)), index: Number(entry["ModifyIndex"] ?? 0) };
  }

  async writeRecord(record: MigrationRecord, index: number): Promise<boolean> {
    return (
      (await this.#write("PUT", `${RECORD_URL}?cas=${index}`, JSON.stringify(record))) === true
    );
  }

  async writeConfirmation(agent: string, version: number): Promise<void> {
    await this.#write("PUT", buildKvUrlPath(AGENT_PREFIX + agent), String(version));
  }

  async deleteConfirmation(agent: string): Promise<void> {
    await this.#write("DELETE", buildKvUrlPath(AGENT_PREFIX + agent), "");
  }

  async readConfirmations(): Promise<ReadonlyMap<string, number>> {
    const confirmations = new Map<string, number>();
    await this.#scan(`kv/${AGENT_PREFIX}?recurse`, (entry) => {
      const agent = asString(entry["Key"]).slice(AGENT_PREFIX.length);
      confirmations.set(agent, Number(decodeValue(entry)));
    });
    return confirmations;
  }

  async readUsage(): Promise<StoreUsage> {
    const sessions: StoreUsage["sessions"][number][] = [];
    const services: StoreUsage["services"][number][] = [];
    await this.#scan("session/list", ({ Node, TTL }) => {
      sessions.push({ node: asString(Node), ttlMs: tryParseDurationMs(asString(TTL)) ?? 0 });
    });
    await this.#scan("internal/ui/nodes", (node) => {
      for (const { ID } of listServices(node))
        services.push({ node: asString(node["Node"]), id: asString(ID) });
    });
    const datacenters = await this.#call({ url: "/v1/catalog/datacenters" }, readJson);
    return { sessions, services, datacenters: toStrings(datacenters) };
  }

  readKeyIndex(): Promise<number> {
    return this.#call({ url: "/v1/kv/?keys&separator=/&consistent" }, async (response) => {
      await readJson(response);
      return Number(getHeader(response, "x-consul-index"));
    });
  }

  async hashKeys(
    include?: (entry: JsonObject) => boolean,
  ): Promise<{ readonly count: number; readonly hash: string }> {
    const hash = createHash("sha256");
    let count = 0;
    await this.#scan("kv/?recurse", (entry) => {
      const { Key, Value, Flags, Session, LockIndex, CreateIndex, ModifyIndex } = entry;
      if (asString(Key).startsWith(KEY_PREFIX) || include?.(entry) === false) return;
      count++;
      const indexes = `${LockIndex} ${CreateIndex} ${ModifyIndex}`;
      hash.update(`${Key} ${Value ?? ""} ${Flags} ${Session ?? ""} ${indexes}\n`);
    });
    return { count, hash: hash.digest("hex") };
  }

  async visitItems(visit: (item: StoreItem) => void): Promise<void> {
    await this.#scan("kv/?recurse", (entry) => {
      const { Key, LockIndex, Session } = entry;
      const mayChange = asString(Key).startsWith(KEY_PREFIX) || (LockIndex !== 0 && !Session);
      visit(toItem(`key ${Key}`, entry, mayChange || Boolean(Session), mayChange));
    });
    await this.#scanObjects(visit);
  }

  async listObjects(): Promise<ReadonlySet<string>> {
    const objects = new Set<string>();
    await this.#scanObjects(
      ({ name, modifyIndex }) => objects.add(`${name} (index ${modifyIndex})`),
      ({ Node, Checks }) => {
        objects.add(`node ${Node}`);
        for (const { CheckID } of asJsonObjects(Checks)) objects.add(`check ${CheckID} on ${Node}`);
      },
    );
    return objects;
  }

  /** Returns those of `keys` under a lock delay, which Consul reveals only in an error's text. */
  async filterDelayedKeys(keys: readonly string[]): Promise<readonly string[]> {
    const delayed: string[] = [];
    for (let first = 0; first < keys.length; first += KEYS_PER_PROBE) {
      // The empty key makes the leader refuse the transaction before it reaches the log.
      const batch = [...keys.slice(first, first + KEYS_PER_PROBE), ""];
      const body = Buffer.from(JSON.stringify(batch.map((Key) => ({ KV: { Verb: "lock", Key } }))));
      const refusal = await this.#call({ method: "PUT", url: "/v1/txn", body }, readBody, 409);
      for (const { OpIndex, What } of asJsonObjects(JSON.parse(refusal.toString()).Errors))
        if (asString(What).endsWith("lock delay")) delayed.push(asString(batch[Number(OpIndex)]));
    }
    return delayed;
  }

  /** Rejects if the token may not read policies. */
  async checkPolicyAccess(): Promise<void> {
    if (this.#options.hasAcls) await this.#scan("acl/policies", () => undefined);
  }

  /** Returns the chunks of a compressed snapshot archive. */
  saveSnapshot(): Promise<readonly Buffer[]> {
    return this.#call({ url: "/v1/snapshot" }, async (response) => {
      const chunks: Buffer[] = [];
      for await (const chunk of readChunks(response)) chunks.push(chunk);
      return chunks;
    });
  }

  /** Restores an archive, and returns the store's warnings. */
  async restoreSnapshot(body: AsyncIterable<Uint8Array>): Promise<readonly string[]> {
    const result = await this.#call({ method: "PUT", url: "/v1/snapshot", body }, readJson);
    return toStrings(asJsonObject(result)["Warnings"]);
  }

  async #scanObjects(
    visit: (item: StoreItem) => void,
    visitNode?: (node: JsonObject) => void,
  ): Promise<void> {
    for (const [path, noun, field] of OBJECT_LISTS)
      if (this.#options.hasAcls || !path.startsWith("acl/"))
        await this.#scan(path, (row) => {
          const mayExpire = Boolean(row["Node"] || row["Session"] || row["ExpirationTime"]);
          // Consul's new leader can write a built-in policy again before it has replayed its log.
          const mayChange = noun === "policy" && BUILT_IN_POLICY_IDS.includes(asString(row["ID"]));
          visit(toItem(`${noun} ${row[field]}`, row, mayExpire, mayChange));
        });
    await this.#scan("internal/ui/nodes", (node) => {
      visitNode?.(node);
      const isAgent = asJsonObjects(node["Checks"]).some(({ CheckID }) => CheckID === "serfHealth");
      for (const service of listServices(node))
        visit(toItem(`service ${service["ID"]} on ${node["Node"]}`, service, isAgent));
    });
  }

  #scan(path: string, visit: (row: JsonObject) => void): Promise<void> {
    const url = `/v1/${path}${path.includes("?") ? "&" : "?"}consistent`;
    return this.#call({ url }, async (response) => {
      // The native parser shortens the pause. It rounds flags above 2^53 alike for both stores.
      for await (const rows of parseArrayInBatches(readChunks(response), JSON.parse)) {
        for (const row of asJsonObjects(rows)) if (!belongsToPeer(row)) visit(row);
        await waitForTimeSlice(this.#options.clock);
      }
    });
  }

  #write(method: string, url: string, text: string): Promise<JsonValue> {
    const body = Buffer.from(text);
    return this.#call({ method, url, body, timeoutMs: RECORD_TIMEOUT_MS }, readJson);
  }

  async #call<T>(
    request: Partial<InternalRequest> & { readonly url: string; readonly timeoutMs?: number },
    read: (response: RouteResponse) => Promise<T>,
    expectedStatus?: number,
  ): Promise<T> {
    const { title, api, token, clock } = this.#options;
    using deadline = new Deadline(
      clock,
      request.timeoutMs ?? COPY_TIMEOUT_MS,
      this.#options.signal,
    );
    const { signal } = deadline;
    try {
      const sent = api.send({ method: "GET", token, signal, ...request });
      const checked = sent.then((response) => checkStatus(response, expectedStatus));
      return await raceWithAbortSignal(checked.then(read), signal);
    } catch (error) {
      crashOnBug(error);
      if (deadline.hasExpired) api.rotate?.();
      const code = error instanceof KvorumError ? error.code : "internal";
      const reason = deadline.hasExpired ? "no response in time" : getErrorMessage(error);
      const [path] = request.url.split("?");
      throw new KvorumError(code, `${title}'s servers failed on ${path}: ${reason}`);
    }
  }
}

/** Reports whether a node or a prepared query is one that a copy skips, and counts as a loss. */
function belongsToPeer({ PeerName, Service }: JsonObject): boolean {
  const { Peer, SamenessGroup } = asJsonObject(Service);
  return Boolean(PeerName || Peer || SamenessGroup);
}

function toItem(name: string, row: JsonObject, mayExpire: boolean, mayChange = false): StoreItem {
  return { name, ...decodeIndexes(row), mayChange, mayExpire };
}

/** Omits the `consul` service, which each store registers for its own servers. */
function listServices({ Services }: JsonObject): readonly JsonObject[] {
  return asJsonObjects(Services).filter(({ ID }) => ID !== "consul");
}

function decodeValue({ Value }: JsonObject): string {
  return Buffer.from(asString(Value), "base64").toString();
}

function toStrings(value: JsonValue | undefined): readonly string[] {
  return isJsonArray(value) ? value.map(asString) : [];
}
