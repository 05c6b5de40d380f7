import { writeJson } from "../../lib/util/json.ts";
import {
  type ConfigEntryInput,
  decodeConfigEntry,
  JsonDecodeError,
  validateConfigEntry,
} from "../../model/index.ts";
import type { ConfigReader } from "./reader.ts";
import type { SettingsTree } from "./settings.ts";

const KEY = "config_entries.bootstrap";

/** Reads `config_entries.bootstrap`, and skips with a warning each entry that the API rejects. */
export function readBootstrapConfigEntries(reader: ConfigReader): readonly ConfigEntryInput[] {
  const trees = reader.trees(KEY);
  if (trees.length > 0)
    reader.warn(`${KEY}: config entries have no effect, because Kvorum has no service mesh`);
  return trees.flatMap((tree, index) => {
    const entry = parseEntry(tree);
    if (typeof entry !== "string") return [entry];
    reader.warn(`${KEY}[${index}] is skipped and has no effect: ${entry}`);
    return [];
  });
}

/** Returns the entry, or the reason why it cannot be stored. */
function parseEntry(tree: SettingsTree): ConfigEntryInput | string {
  try {
    const { kind, name, fields } = decodeConfigEntry(tree);
    return validateConfigEntry(kind, name, fields) ?? { kind, name, fields: writeJson(fields) };
  } catch (error) {
    if (error instanceof JsonDecodeError) return error.message;
    throw error;
  }
}
