import {
  type Client,
  callExpiryRoute,
  createStatusError,
  KvClient,
  StatusError,
  validateKey,
} from "../api/client/index.ts";
import { BadRequestError } from "../lib/util/errors.ts";
import { writeJson } from "../lib/util/json.ts";
import { parseKeyLifetimeMs } from "../lib/util/net/key-lifetime.ts";
import type { Terminal } from "./command.ts";
import { reportCommandError } from "./command-helpers.ts";

export interface ImportedKey {
  readonly key: string;
  readonly value: Buffer;
  readonly flags: bigint;
  readonly expiresAfter: string | undefined;
}

/** A batch fits the default transaction limits of every version of Kvorum and Consul. */
const MAX_BATCH_KEYS = 64;
const MAX_BATCH_BYTES = 256 * 1024;
const PROGRESS_INTERVAL_KEYS = 5_000;
/** A check-and-set with this index is validated like any write, but never matches. */
const UNREACHABLE_INDEX = Number.MAX_SAFE_INTEGER;

/** Validates all entries, writes them in order, and returns the exit code. */
export async function importKeys(
  client: Client,
  entries: readonly ImportedKey[],
  terminal: Terminal,
): Promise<number> {
  let written = 0;
  let uncertain = 0;
  let current: ImportedKey | undefined;
  const write = async (batch: readonly ImportedKey[]): Promise<void> => {
    [current] = batch;
    try {
      await (current && batch.length === 1 ? put(client, current) : putAll(client, batch));
    } catch (error) {
      uncertain = isRefusal(error) ? 0 : batch.length;
      if (uncertain > 0 || batch.length === 1) throw error;
      // Single writes find the key that is refused, and pass a lower limit on transactions.
      for (const entry of batch) await write([entry]);
      return;
    }
    terminal.print(batch.map(({ key }) => `Imported: ${key}`).join("\n"));
    written += batch.length;
    if (written % PROGRESS_INTERVAL_KEYS < batch.length)
      terminal.error(`Imported ${written} of ${entries.length} keys`);
  };
  try {
    for (current of entries) validateEntry(current);
    for (current of selectProbes(entries)) await put(client, current, UNREACHABLE_INDEX);
    for (const batch of splitIntoBatches(entries)) await write(batch);
    return 0;
  } catch (error) {
    reportCommandError(error, `Error! Failed writing data for key ${current?.key}`, terminal);
    const done = written === 0 ? "0" : `the first ${written}`;
    const doubt =
      uncertain === 0 ? "" : ` The next ${uncertain} may have been written, all or none.`;
    if (entries.length > 1) terminal.error(`Imported ${done} of ${entries.length} keys.${doubt}`);
    return 1;
  }
}

function validateEntry({ key, expiresAfter }: ImportedKey): void {
  if (key === "") throw new BadRequestError("Missing key name");
  validateKey(key);
  if (expiresAfter !== undefined) parseKeyLifetimeMs(expiresAfter);
}

/** Returns an entry for each rule that depends on the agent's settings or version. */
function selectProbes(entries: readonly ImportedKey[]): readonly ImportedKey[] {
  if (entries.length <= 1) return [];
  const largest = entries.reduce((a, b) => (b.value.length > a.value.length ? b : a));
  const unprintable = entries.find(({ key }) => /[^ -~\x80-\uffff]/.test(key));
  const expiring = entries.find(({ expiresAfter }) => expiresAfter !== undefined);
  return [largest, unprintable, expiring].filter((entry) => entry !== undefined);
}

function* splitIntoBatches(entries: readonly ImportedKey[]): Generator<readonly ImportedKey[]> {
  const batch: ImportedKey[] = [];
  let bytes = 0;
  for (const entry of entries) {
    const size = entry.key.length + entry.value.length;
    if (batch.length === MAX_BATCH_KEYS || (bytes > 0 && bytes + size > MAX_BATCH_BYTES)) {
      yield batch.splice(0);
      bytes = 0;
    }
    batch.push(entry);
    bytes += size;
  }
  if (batch.length > 0) yield batch;
}

async function put(client: Client, entry: ImportedKey, cas?: number): Promise<void> {
  const { key, value, flags, expiresAfter } = entry;
  await new KvClient(client).put(key, value, { flags: flags || undefined, expiresAfter, cas });
}

async function putAll(client: Client, batch: readonly ImportedKey[]): Promise<void> {
  const operations = batch.map(({ key, value, flags, expiresAfter }) => {
    const KV = { Verb: "set", Key: key, Value: value.toString("base64"), Flags: flags };
    return { KV: expiresAfter === undefined ? KV : { ExpiresAfter: expiresAfter, ...KV } };
  });
  const options = { body: writeJson(operations) };
  const response = batch.some(({ expiresAfter }) => expiresAfter !== undefined)
    ? await callExpiryRoute(client, "PUT", "/v1/txn", options)
    : await client.call("PUT", "/v1/txn", options);
  if (response.status !== 200) throw createStatusError(response);
}

/** Reports whether a failed request is known to have written nothing. */
function isRefusal(error: unknown): boolean {
  return error instanceof StatusError && (error.status < 500 || error.status === 507);
}
