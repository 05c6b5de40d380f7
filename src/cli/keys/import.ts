// Plans and writes an import. Unlike the other bulk writes, it can fall back to Consul's routes,
// which every agent has, and which need permission only for the imported keys.
import {
  type BatchLimits,
  type Client,
  callExpiryRoute,
  commitChanges,
  createChangeId,
  createStatusError,
  HistoryClient,
  isQuotaRefusal,
  isSameContent,
  KvClient,
  type KvPair,
  type KvWriteOptions,
  nameWriteOperation,
  PlanProgress,
  planChanges,
  type RestoreChange,
  type RestoreEntry,
  StatusError,
  type StoredEntry,
  sendRestoreBatch,
  UNREACHABLE_INDEX,
  validateKey,
} from "../../api/client/index.ts";
import { BadRequestError } from "../../lib/util/errors.ts";
import { writeJson } from "../../lib/util/json.ts";
import { parseKeyLifetimeMs } from "../../lib/util/net/key-lifetime.ts";
import { getMessageOptions } from "../api-flags.ts";
import { type CommandContext, reportCommandError } from "../command-helpers.ts";
import { reportConflicts, runPlan } from "./run-plan.ts";

export interface ImportedKey {
  readonly key: string;
  readonly value: Buffer;
  readonly flags: bigint;
  readonly expiresAfter: string | undefined;
  /** If the entry lacks `value`, the name of an unknown field that may be a misspelling of it. */
  readonly suspectField: string | undefined;
}

/** Writes one transaction, and returns the keys that were locked or had changed. */
type BatchWriter = (batch: readonly RestoreChange[]) => Promise<readonly string[]>;

/** A batch fits the default transaction limits of every version of Kvorum and Consul. */
const IMPORT_LIMITS: BatchLimits = { keys: 64, bytes: 256 * 1024 };
/** Up to this many keys or folders are read separately, because their parent may be far larger. */
const MAX_SEPARATE_READS = 64;
const PROGRESS_INTERVAL_KEYS = 5_000;

/** One run of `kv import`. */
export class KeyImport {
  readonly #client: Client;
  readonly #kv: KvClient;
  readonly #context: CommandContext;
  readonly #writeOptions: KvWriteOptions;
  readonly #counts = { total: 0, written: 0, uncertain: 0 };
  /** The key that an error is about. */
  #key = "";
  #changes: readonly RestoreChange[] = [];
  /** Whether the written keys are the first ones of the input. */
  #isInOrder = true;
  /**
   * The changes that were written one by one, with their conflicts. After a quota refusal,
   * `commitChanges` retries the whole batch, and these changes must not be written twice.
   */
  readonly #finished = new Map<RestoreChange, readonly string[]>();

  constructor(client: Client, context: CommandContext) {
    this.#client = client;
    this.#kv = new KvClient(client);
    this.#context = context;
    this.#writeOptions = getMessageOptions(context.flags);
  }

  /** Validates all entries, writes them, and returns the exit code. */
  async run(input: readonly ImportedKey[]): Promise<number> {
    const { flags, terminal } = this.#context;
    const prefix = findCommonFolder(input.map(({ key }) => key));
    const operation = nameWriteOperation(prefix, input);
    const showsPlan = flags.bool("dry-run") || flags.bool("atomic");
    this.#counts.total = input.length;
    try {
      this.#changes = await this.#plan(input, !showsPlan);
      if (!showsPlan) return await this.#writeAll(prefix, operation);
    } catch (error) {
      reportCommandError(error, `Error! Failed writing data for key ${this.#key}`, terminal);
      const { total, written, uncertain } = this.#counts;
      const done = written > 0 && this.#isInOrder ? `the first ${written}` : written;
      const doubt =
        uncertain === 0 ? "" : ` The next ${uncertain} may have been written, all or none.`;
      if (total > 1) terminal.error(`Imported ${done} of ${total} keys.${doubt}`);
      return 1;
    }
    const plan = { prefix, changes: this.#changes, purged: [], operation };
    const history = new HistoryClient(this.#client);
    return runPlan(plan, { flags, terminal, command: "import", history });
  }

  async #plan(input: readonly ImportedKey[], rewrites: boolean): Promise<readonly RestoreChange[]> {
    const { flags } = this.#context;
    const entries = input.map((entry) => this.#validate(entry));
    if (!flags.bool("dry-run"))
      for (const entry of selectProbes(entries)) await this.#put(entry, UNREACHABLE_INDEX);
    const rules = { rewrites, ignoresLocks: flags.bool("ignore-locks") };
    const changes = await planChanges(entries, readExisting(this.#kv, entries), rules);
    const suspects = input.filter(({ suspectField }) => suspectField !== undefined);
    const fields = new Map(suspects.map(({ key, suspectField }) => [key, suspectField]));
    const emptied = changes.find(({ key, current }) => fields.has(key) && current?.value.length);
    if (emptied === undefined) return changes;
    this.#key = emptied.key;
    throw new BadRequestError(
      `its entry has the unknown field "${fields.get(emptied.key)}" and no value. To empty the key, add "value": ""`,
    );
  }

  async #writeAll(prefix: string, operation: string): Promise<number> {
    const { terminal } = this.#context;
    this.#counts.total = this.#changes.length;
    if (this.#changes.length === 0) return 0;
    const write =
      (await this.#openUndoableWriter(prefix, operation)) ?? this.#writeWithConsulRoutes;
    const result = await commitChanges(this.#changes, IMPORT_LIMITS, async (batch) => {
      const rest = batch.filter((change) => !this.#finished.has(change));
      const conflicts = await this.#writeBatch(rest, write);
      return conflicts.concat(batch.flatMap((change) => this.#finished.get(change) ?? []));
    });
    const exitCode = reportConflicts(result, terminal);
    if (this.#changes.some(({ isLocked }) => isLocked))
      terminal.error("To write locked keys too, as Consul does, add -ignore-locks");
    return exitCode;
  }

  /** Returns a writer whose batches form one change, if the agent and the token allow that. */
  async #openUndoableWriter(prefix: string, operation: string): Promise<BatchWriter | undefined> {
    // The route of bulk writes never changes a locked key.
    if (this.#context.flags.bool("ignore-locks")) return undefined;
    const query = { change: createChangeId(), operation };
    try {
      await sendRestoreBatch(this.#client, prefix, [], { query });
    } catch (error) {
      if (error instanceof StatusError) return undefined;
      throw error;
    }
    const progress = new PlanProgress(this.#changes);
    return async (batch) => {
      const { conflicts } = await progress.write(batch, (more) =>
        sendRestoreBatch(this.#client, prefix, batch, {
          ...this.#writeOptions,
          query: { ...query, more },
        }),
      );
      return conflicts;
    };
  }

  readonly #writeWithConsulRoutes: BatchWriter = async (batch) => {
    const [only] = batch;
    if (only && batch.length === 1) return (await this.#putUnlessChanged(only)) ? [] : [only.key];
    await putAll(this.#client, batch, this.#writeOptions);
    return [];
  };

  #validate(entry: ImportedKey): RestoreEntry {
    this.#key = entry.key;
    if (entry.key === "") throw new BadRequestError("Missing key name");
    validateKey(entry.key);
    return parseLifetime(entry);
  }

  /**
   * Writes a batch as one transaction, and returns its conflicts. If the agent refuses it, writes
   * the keys one by one, and records their conflicts in `#finished`.
   */
  async #writeBatch(
    batch: readonly RestoreChange[],
    write: BatchWriter,
  ): Promise<readonly string[]> {
    try {
      if (batch.length > 1) return await this.#commit(batch, write);
    } catch (error) {
      if (!isRefusal(error)) throw error;
    }
    // Writing the keys one by one identifies the key that was refused. It also succeeds if the
    // agent has a lower limit on the size of transactions.
    for (const change of batch) this.#finished.set(change, await this.#commit([change], write));
    return [];
  }

  /** Writes a batch, prints the imported keys, and returns the keys that had a conflict. */
  async #commit(batch: readonly RestoreChange[], write: BatchWriter): Promise<readonly string[]> {
    const { terminal } = this.#context;
    const counts = this.#counts;
    this.#key = batch[0]?.key ?? "";
    const conflicts = await write(batch).catch((error: unknown) => {
      counts.uncertain = isRefusal(error) ? 0 : batch.length;
      throw error;
    });
    const written = batch.filter(({ key }) => !conflicts.includes(key));
    if (written.length > 0) terminal.print(written.map(({ key }) => `Imported: ${key}`).join("\n"));
    this.#isInOrder &&= written.every(
      (change, at) => change === this.#changes[counts.written + at],
    );
    counts.written += written.length;
    if (counts.written % PROGRESS_INTERVAL_KEYS < written.length)
      terminal.error(`Imported ${counts.written} of ${counts.total} keys`);
    return conflicts;
  }

  /** Returns whether the key has the wanted content, which another import may have written. */
  async #putUnlessChanged({ entry, current }: RestoreChange): Promise<boolean> {
    if (await this.#put(entry, current?.modifyIndex ?? 0)) return true;
    return (await readKey(this.#kv, entry.key)).some((stored) => isSameContent(stored, entry));
  }

  #put({ key, value, flags, expiresAfterMs }: RestoreEntry, cas: number): Promise<boolean> {
    this.#key = key;
    const expiresAfter = expiresAfterMs === undefined ? undefined : formatLifetime(expiresAfterMs);
    return this.#kv.put(
      key,
      value,
      { flags: flags || undefined, expiresAfter, cas },
      this.#writeOptions,
    );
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
      // The token may lack `list` on the folder.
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
async function putAll(
  client: Client,
  batch: readonly RestoreChange[],
  writeOptions: KvWriteOptions,
): Promise<void> {
  const operations = batch.map(({ entry: { key, value, flags, expiresAfterMs }, current }) => {
    const Index = current?.modifyIndex ?? 0;
    const KV = { Verb: "cas", Key: key, Value: value.toString("base64"), Flags: flags, Index };
    return { KV: expiresAfterMs ? { ExpiresAfter: formatLifetime(expiresAfterMs), ...KV } : KV };
  });
  const options = { ...writeOptions, body: writeJson(operations) };
  const response = batch.some(({ entry }) => entry.expiresAfterMs !== undefined)
    ? await callExpiryRoute(client, "PUT", "/v1/txn", options)
    : await client.call("PUT", "/v1/txn", options);
  if (response.status !== 200) throw createStatusError(response);
}

/** Reports whether a failed request is known to have written nothing. */
function isRefusal(error: unknown): boolean {
  return isQuotaRefusal(error) || (error instanceof StatusError && error.status < 500);
}
