// Reads settings that are one JSON value, as `kv apply -document` stores them.
import { JsonSyntaxError } from "../../../lib/util/encoding/json-parse.ts";
import { parseSpelledJson } from "../../../lib/util/encoding/spelled-json.ts";
import { decodeText, formatLineAndColumn } from "../../../lib/util/encoding/text-file.ts";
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
  let text = "";
  try {
    text = decodeText(value, "the value");
    return parseSpelledJson(text);
  } catch (error) {
    if (error instanceof FileError) throw createSettingsError(`${key}: ${error.message}`);
    if (error instanceof RangeError)
      throw createSettingsError(`${key}: the value nests too deeply`);
    if (!(error instanceof JsonSyntaxError)) throw error;
    // The parser's message quotes a part of the value, which may be a secret.
    const position = formatLineAndColumn(text, error.offset ?? text.length);
    throw createSettingsError(`${key}: not JSON: it cannot be parsed at ${position}`);
  }
}
