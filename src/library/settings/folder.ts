// Reads settings that have one key for each value. The store keeps no types, so `8080` can be a
// port or a password. Every value therefore reaches the schema as text.
import { isUtf8 } from "node:buffer";
import { type Client, isSetting, KvClient } from "../../api/client/index.ts";
import { ignoreOperationalError, KvorumError } from "../../lib/util/errors.ts";
import {
  type ListStyle,
  type NestedValue,
  nestKeys,
  toFolderPrefix,
} from "../../lib/util/nest-keys.ts";
import type { MirrorOptions } from "../mirror.ts";
import type { SettingsLayout } from "./layout.ts";
import { rejectSettings, runSchema, type SettingsDocument } from "./schema.ts";

/** A document is a mapping or a list. A folder may share its name with any other value. */
const DOCUMENT_START = /^\s*[[{]/;

/** Describes the settings in a folder. */
export function createFolderLayout(folder: string, lists: ListStyle): SettingsLayout {
  const prefix = toFolderPrefix(folder);
  return {
    prefix,
    requiredKeys: [],
    includes: isSetting,
    async validate(values, schema) {
      if (values.size === 0) return rejectSettings("the folder has no keys");
      const names = Array.from(
        values,
        ([key, value]) => [key.slice(prefix.length), value] as const,
      );
      return runSchema(schema, decodeValues(nestKeys(new Map(names), lists)) as SettingsDocument);
    },
    locate: (path) => prefix + path,
  };
}

/**
 * Rejects with code `config` if a folder's name is also that of a document. The mirror cannot show
 * that key, because a prefix without its slash needs other permissions and selects other folders.
 */
export async function refuseDocument(
  client: Client,
  prefix: string,
  { datacenter, stale, signal }: Pick<MirrorOptions, "datacenter" | "stale" | "signal">,
): Promise<void> {
  const key = prefix.slice(0, -1);
  if (key === "") return;
  const options = { datacenter, signal, ...(stale !== undefined && { stale }) };
  // A token for the folder need not be able to read the key.
  const found = await new KvClient(client).get(key, options).catch(ignoreOperationalError);
  const entry = found?.value;
  if (entry === undefined || !isSetting(entry) || !DOCUMENT_START.test(String(entry.value))) return;
  throw new KvorumError(
    "config",
    `Invalid settings: ${key} is a document. Omit "document: false" to read it, or delete that key to read the folder`,
  );
}

function decodeValues(node: NestedValue): unknown {
  if (Buffer.isBuffer(node)) return isUtf8(node) ? node.toString() : Buffer.from(node);
  if (Array.isArray(node)) return node.map(decodeValues);
  return Object.fromEntries([...node].map(([name, child]) => [name, decodeValues(child)]));
}
