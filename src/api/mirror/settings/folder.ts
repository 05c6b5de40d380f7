// Reads settings that have one key for each value. The store keeps no types, so `8080` can be a
// port or a password. Every value therefore reaches the schema as text.
import { isUtf8 } from "node:buffer";
import { ignoreOperationalError } from "../../../lib/util/errors.ts";
import { type NestedValue, nestKeys } from "../../../lib/util/nest-keys.ts";
import { type Client, isSetting, KvClient, type KvPair } from "../../client/index.ts";
import type { MirrorOptions } from "../mirror.ts";
import { createSettingsError } from "./invalid-settings.ts";
import type { Layer } from "./layers.ts";

/** A document is a mapping or a list. A folder may share its name with any other value. */
const DOCUMENT_START = /^\s*[[{]/;

/** Nests the entries of a folder. */
export function readFolder({ name, lists }: Layer, entries: readonly KvPair[]): unknown {
  const values = new Map(entries.map(({ key, value }) => [key.slice(name.length), value]));
  try {
    return decodeValues(nestKeys(values, lists));
  } catch (error) {
    if (error instanceof RangeError) throw createSettingsError(`${name}: the keys nest too deeply`);
    throw error;
  }
}

/**
 * Rejects with code `config` if a folder's name is also that of a document. The mirror cannot show
 * that key, because a prefix without its slash needs other permissions and selects other folders.
 */
export async function refuseDocument(
  client: Client,
  { name, otherFormAdvice }: Layer,
  { datacenter, stale, signal }: Pick<MirrorOptions, "datacenter" | "stale" | "signal">,
): Promise<void> {
  const key = name.slice(0, -1);
  if (key === "") return;
  const options = { datacenter, signal, ...(stale !== undefined && { stale }) };
  // A token for the folder need not be able to read the key.
  const found = await new KvClient(client).get(key, options).catch(ignoreOperationalError);
  const entry = found?.value;
  if (entry === undefined || !isSetting(entry) || !DOCUMENT_START.test(String(entry.value))) return;
  throw createSettingsError(
    `${key} is a document. ${otherFormAdvice} to read it, or delete that key to read the folder`,
  );
}

function decodeValues(node: NestedValue): unknown {
  if (Buffer.isBuffer(node)) return isUtf8(node) ? node.toString() : Buffer.from(node);
  if (Array.isArray(node)) return node.map(decodeValues);
  return Object.fromEntries([...node].map(([name, child]) => [name, decodeValues(child)]));
}
