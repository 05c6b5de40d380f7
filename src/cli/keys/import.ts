// Plans and writes an import through Consul's routes, which every agent has, and which need
// permission only for the imported keys.
import {
  type BatchLimits,
  type Client,
  callExpiryRoute,
  createStatusError,
  isQuotaRefusal,
  isSameContent,
  KvClient,
  type KvPair,
  planChanges,
  type RestoreChange,
  type RestoreEntry,
  StatusError,
  type StoredEntry,
  UNREACHABLE_INDEX,
  validateKey,
  writeInBatches,
} from "../../api/client/index.ts";
import { BadRequestError } from "../../lib/util/errors.ts";
import { writeJson } from "../../lib/util/json.ts";
import { parseKeyLifetimeMs } from "../../lib/util/net/key-lifetime.ts";
import type { Terminal } from "../command.ts";
import { reportCommandError } from "../command-helpers.ts";
import { EXIT_DIFFERENT, reportSkippedKey } from "./run-plan.ts";

export interface ImportedKey {
  readonly key: string;
  readonly value: Buffer;
  readonly flags: bigint;
  readonly expiresAfter: string | undefined;
}

/** A batch fits the default transaction limits of every version of Kvorum and Consul. */
const TRANSACTION_LIMITS: BatchLimits = { keys: 64, bytes: 256 * 1024 };
/** Up to this many keys or folders are read separately, because their parent may be far larger. */
const MAX_SEPARATE_READS = 64;
const PROGRESS_INTERVAL_KEYS = 5_000;

/** One run of `kv import`. */
export class KeyImport {
  readonly #client: Client;
  readonly #kv: KvClient;
  readonly #terminal: Terminal;
  readonly #counts = { total: 0, written: 0, skipped: 0, uncertain: 0 };
  /** The key that an error is about. */
  #key = "";
  #changes: readonly RestoreChange[] = [];
  /** Whether the written keys are the first ones of the input. */
  #isInOrder = true;

  constructor(client: Client, terminal: Terminal) {
    this.#client = client;
    this.#kv = new KvClient(client);
    this.#terminal = terminal;
  }

  /** Validates all entries, writes them, and returns the exit code. */
  async run(input: readonly ImportedKey[]): Promise<number> {
    this.#counts.total = input.length;
    try {
      const entries = input.map((entry) => this.#validate(entry));
      for (const entry of selectProbes(entries)) await this.#put(entry, UNREACHABLE_INDEX);
      this.#changes = await planChanges(entries, readExisting(this.#kv, entries), {
        rewrites: true,
      });
      this.#counts.total = this.#changes.length;
      for (const change of this.#changes) if (change.isLocked) this.#skip(change);
      const writes = this.#changes.filter(({ isLocked }) => !isLocked);
      const finished = new Set<RestoreChange>();
      await writeInBatches(writes, TRANSACTION_LIMITS, async (batch) => {
        const rest = batch.filter((change) => !finished.delete(change));
        await this.#writeBatch(rest, finished);
        for (const change of rest) finished.delete(change);
      });
      return this.#counts.skipped === 0 ? 0 : EXIT_DIFFERENT;
    } catch (error) {
      reportCommandError(error, `Error! Failed writing data for key ${this.#key}`, this.#terminal);
      const { total, written, uncertain } = this.#counts;
      const done = written > 0 && this.#isInOrder ? `the first ${written}` : written;
      const doubt =
        uncertain === 0 ? "" : ` The next ${uncertain} may have been written, all or none.`;
      if (total > 1) this.#terminal.error(`Imported ${done} of ${total} keys.${doubt}`);
      return 1;
    }
  }

  #validate(entry: ImportedKey): RestoreEntry {
    this.#key = entry.key;
    if (entry.key === "") throw new BadRequestError("Missing key name");
    validateKey(entry.key);
    return parseLifetime(entry);
  }

  /** Adds single writes to `finished`, because a batch that a quota stops is offered again. */
  async #writeBatch(batch: readonly RestoreChange[], finished: Set<RestoreChange>): Promise<void> {
    this.#key = batch[0]?.key ?? "";
    try {
      if (batch.length > 1) return await this.#commit(batch, putAll(this.#client, batch));
    } catch (error) {
      if (!isRefusal(error)) throw error;
    }
    // Single writes find the key that is refused, and pass a lower limit on transactions.
    for (const change of batch) {
      await this.#commit([change], this.#putUnlessChanged(change));
      finished.add(change);
    }
  }

  /** Waits for a write, and reports its keys as imported or skipped. */
  async #commit(batch: readonly RestoreChange[], write: Promise<boolean>): Promise<void> {
    const counts = this.#counts;
    const isWritten = await write.catch((error: unknown) => {
      counts.uncertain = isRefusal(error) ? 0 : batch.length;
      throw error;
    });
    if (!isWritten) {
      for (const change of batch) this.#skip(change);
      return;
    }
    this.#terminal.print(batch.map(({ key }) => `Imported: ${key}`).join("\n"));
    this.#isInOrder &&= batch.every((change, at) => change === this.#changes[counts.written + at]);
    counts.written += batch.length;
    if (counts.written % PROGRESS_INTERVAL_KEYS < batch.length)
      this.#terminal.error(`Imported ${counts.written} of ${counts.total} keys`);
  }

  #skip({ key }: RestoreChange): void {
    this.#counts.skipped += 1;
    reportSkippedKey(key, this.#terminal);
  }

  /** Returns whether the key has the wanted content, which another import may have written. */
  async #putUnlessChanged({ entry, current }: RestoreChange): Promise<boolean> {
    if (await this.#put(entry, current?.modifyIndex ?? 0)) return true;
    return (await readKey(this.#kv, entry.key)).some((stored) => isSameContent(stored, entry));
  }

  #put({ key, value, flags, expiresAfterMs }: RestoreEntry, cas: number): Promise<boolean> {
    this.#key = key;
    const expiresAfter = expiresAfterMs === undefined ? undefined : formatLifetime(expiresAfterMs);
    return this.#kv.put(key, value, { flags: flags || undefined, expiresAfter, cas });
  }
}

function parseLifetime<Entry extends ImportedKey | KvPair>(entry: Entry): Entry & RestoreEntry {
  const { expiresAfter } = entry;
  return expiresAfter === undefined
    ? entry
    : { ...entry, expiresAfterMs: parseKeyLifetimeMs(expiresAfter) };
}

function formatLifetime(ms: number): string {
  return `${ms}ms`;
}

/** Returns an entry for each rule that depends on the agent's settings or version. */
function selectProbes(entries: readonly RestoreEntry[]): readonly RestoreEntry[] {
  if (entries.length === 0) return [];
  const largest = entries.reduce((a, b) => (b.value.length > a.value.length ? b : a));
  const unprintable = entries.find(({ key }) => /[^ -~\x80-\uffff]/.test(key));
  const expiring = entries.find(({ expiresAfterMs }) => expiresAfterMs !== undefined);
  return [largest, unprintable, expiring].filter((entry) => entry !== undefined);
}

/** Yields the stored versions of the entries, and possibly other keys. */
async function* readExisting(
  kv: KvClient,
  entries: readonly RestoreEntry[],
): AsyncGenerator<readonly StoredEntry[]> {
  for (const keys of groupByTopFolder(entries.map(({ key }) => key))) {
    try {
      if (keys.length > MAX_SEPARATE_READS) {
        for await (const pairs of kv.streamList(findCommonFolder(keys), { expiry: true }))
          yield pairs.map(parseLifetime);
        continue;
      }
    } catch (error) {
      // The token may lack `list` on the folder, and an older agent limits the size of a list.
      if (!(error instanceof StatusError)) throw error;
    }
    for (const key of keys) yield await readKey(kv, key);
  }
}

async function readKey(kv: KvClient, key: string): Promise<readonly StoredEntry[]> {
  const { value } = await kv.get(key, { expiry: true });
  return value === undefined ? [] : [parseLifetime(value)];
}

function groupByTopFolder(keys: readonly string[]): Iterable<readonly string[]> {
  const groups = new Map<string, string[]>();
  for (const key of keys) {
    const folder = key.slice(0, key.indexOf("/") + 1);
    const group = groups.get(folder) ?? [];
    group.push(key);
    if (groups.set(folder, group).size > MAX_SEPARATE_READS) return [keys];
  }
  return groups.values();
}

function findCommonFolder(keys: readonly string[]): string {
  let folder = keys[0]?.replace(/[^/]*$/, "") ?? "";
  for (const key of keys) while (!key.startsWith(folder)) folder = folder.replace(/[^/]*\/$/, "");
  return folder;
}

/** Writes a batch atomically. Rejects with status 409 if one of its keys has changed. */
async function putAll(client: Client, batch: readonly RestoreChange[]): Promise<true> {
  const operations = batch.map(({ entry: { key, value, flags, expiresAfterMs }, current }) => {
    const Index = current?.modifyIndex ?? 0;
    const KV = { Verb: "cas", Key: key, Value: value.toString("base64"), Flags: flags, Index };
    return { KV: expiresAfterMs ? { ExpiresAfter: formatLifetime(expiresAfterMs), ...KV } : KV };
  });
  const options = { body: writeJson(operations) };
  const response = batch.some(({ entry }) => entry.expiresAfterMs !== undefined)
    ? await callExpiryRoute(client, "PUT", "/v1/txn", options)
    : await client.call("PUT", "/v1/txn", options);
  if (response.status !== 200) throw createStatusError(response);
  return true;
}

/** Reports whether a failed request is known to have written nothing. */
function isRefusal(error: unknown): boolean {
  return isQuotaRefusal(error) || (error instanceof StatusError && error.status < 500);
}
