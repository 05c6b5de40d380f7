// Reads settings that are one JSON value, as `kv apply -document` stores them.
import { JsonSyntaxError, parseJsonFile } from "../../../lib/util/encoding/json-parse.ts";
import { decodeText } from "../../../lib/util/encoding/text-file.ts";
import { FileError } from "../../../lib/util/file-error.ts";
import type { KvPair } from "../../client/index.ts";
import { createSettingsError } from "./invalid-settings.ts";
import type { Layer } from "./layers.ts";

/** Parses a document from its layer's entries, of which there is at least one. */
export function readDocument(
  { name, otherFormAdvice }: Layer,
  entries: readonly KvPair[],
): unknown {
  const document = entries.find(({ key }) => key === name);
  const other = entries.find(({ key }) => key !== name);
  if (document === undefined)
    throw createSettingsError(
      `${name}: it is a folder. ${otherFormAdvice} to read its keys as text`,
    );
  if (other !== undefined)
    throw createSettingsError(
      `${name}: it is both a document and a folder, with keys such as "${other.key}". Delete one of the two`,
    );
  return parseDocument(document);
}

function parseDocument({ key, value }: KvPair): unknown {
  try {
    // Unlike `JSON.parse`, this parser neither rounds an integer nor quotes a secret in its errors.
    // It returns objects without a prototype, which `structuredClone` turns into plain objects.
    return structuredClone(parseJsonFile(decodeText(value, "the value")));
  } catch (error) {
    if (error instanceof FileError) throw createSettingsError(`${key}: ${error.message}`);
    if (error instanceof JsonSyntaxError)
      throw createSettingsError(`${key}: not JSON: ${error.message}`);
    if (error instanceof RangeError)
      throw createSettingsError(`${key}: the value nests too deeply`);
    throw error;
  }
}
