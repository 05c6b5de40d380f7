import { createHash, createHmac } from "node:crypto";
import { LRUCache } from "lru-cache";
import { joinWithLengthLimit } from "../../../lib/template/budget.ts";
import { fromTemplateBytes, toTemplateBytes } from "../../../lib/template/bytes.ts";
import { type TemplateValue, ZeroValueMap } from "../../../lib/template/values.ts";
import { findInvalidBase64Offset } from "../../../lib/util/encoding/base64.ts";
import { Re2Pattern } from "../../../lib/util/re2-pattern.ts";
import { define, type FunctionTable, toInteger, toList, toText } from "./arguments.ts";

const MAX_CACHED_PATTERNS = 256;
const SPACE = /\p{White_Space}/u;
/** A word continues across one apostrophe, period or colon. */
const WORD = /[\p{L}\p{M}\p{N}_]+(?:['.:’][\p{L}\p{M}\p{N}_]+)*/gu;

const patterns = new LRUCache<string, Re2Pattern>({ max: MAX_CACHED_PATTERNS });

export const TEXT_FUNCTIONS = {
  toUpper: define([toText], (text) => mapCase(text, (letter) => letter.toUpperCase())),
  toLower: define([toText], (text) => mapCase(text, (letter) => letter.toLowerCase())),
  toTitle: define([toText], (text) => text.replace(WORD, capitalize)),
  trimSpace: define([toText], trimSpace),
  trim: define([toText, toText], (cutset, text) => trim(text, (end) => cutset.includes(end))),
  trimPrefix: define([toText, toText], (prefix, text) =>
    text.startsWith(prefix) ? text.slice(prefix.length) : text,
  ),
  trimSuffix: define([toText, toText], (suffix, text) =>
    text.endsWith(suffix) ? text.slice(0, text.length - suffix.length) : text,
  ),
  split: define([toText, toText], splitTrimmed),
  splitToMap: define([toText, toText, toText], splitToMap),
  join: define([toText, toList], (separator, list) => joinWithLengthLimit(list, separator, toText)),
  replaceAll: define([toText, toText, toText], (old, replacement, text) =>
    joinWithLengthLimit(old === "" ? ["", ...text, ""] : text.split(old), replacement, String),
  ),
  indent: define([toInteger, toText], (width, text) =>
    joinWithLengthLimit(text.split("\n"), "\n", (line) => line && " ".repeat(width) + line),
  ),
  regexMatch: define([toPattern, toText], (pattern, text) => pattern.test(text)),
  regexReplaceAll: define([toPattern, toText, toText], (pattern, replacement, text) =>
    pattern.replaceAll(text, replacement),
  ),
  base64Encode: define([toText], encodeBase64),
  base64Decode: define([toText], decodeBase64),
  base64URLEncode: define([toText], (text) => swapBase64Alphabet(encodeBase64(text))),
  base64URLDecode: define([toText], (text) => decodeBase64(swapBase64Alphabet(text))),
  sha256Hex: define([toText], (text) => hash("sha256", text)),
  md5sum: define([toText], (text) => hash("md5", text)),
  hmacSHA256Hex: define([toText, toText], (message, key) =>
    createHmac("sha256", toTemplateBytes(key)).update(toTemplateBytes(message)).digest("hex"),
  ),
} satisfies FunctionTable;

/** Splits text like Go's `strings.Split`, for which an empty separator yields the characters. */
export function splitText(separator: string, text: string): readonly string[] {
  return separator === "" ? [...text] : text.split(separator);
}

/** Changes each letter by itself, as Go does. It keeps one that would become several, such as ß. */
function mapCase(text: string, change: (letter: string) => string): string {
  return text.replace(/\p{Cased}/gu, (letter) => {
    const changed = change(letter);
    return changed.length === letter.length ? changed : letter;
  });
}

function capitalize(word: string): string {
  return word.replace(/\p{Cased}/u, (letter) => letter.toUpperCase());
}

function trimSpace(text: string): string {
  return trim(text, (character) => SPACE.test(character));
}

function trim(text: string, isTrimmed: (character: string) => boolean): string {
  const characters = [...text];
  const isKept = (character: string): boolean => !isTrimmed(character);
  return characters
    .slice(characters.findIndex(isKept), characters.findLastIndex(isKept) + 1)
    .join("");
}

function splitTrimmed(separator: string, text: string): readonly string[] {
  const trimmed = trimSpace(text);
  return trimmed === "" ? [] : splitText(separator, trimmed);
}

function splitToMap(entrySeparator: string, valueSeparator: string, text: string): ZeroValueMap {
  const map = new ZeroValueMap("");
  for (const entry of splitTrimmed(entrySeparator, text)) {
    const at = entry.indexOf(valueSeparator);
    if (at !== -1) map.set(entry.slice(0, at), entry.slice(at + valueSeparator.length));
  }
  return map;
}

function toPattern(value: TemplateValue): Re2Pattern {
  const source = toText(value);
  const pattern = patterns.get(source) ?? Re2Pattern.parse(source);
  if (pattern === undefined) throw new Error("the regular expression is invalid or too large");
  patterns.set(source, pattern);
  return pattern;
}

function encodeBase64(text: string): string {
  return toTemplateBytes(text).toString("base64");
}

function decodeBase64(text: string): string {
  const offset = findInvalidBase64Offset(text);
  if (offset !== undefined) throw new Error(`illegal base64 data at input byte ${offset}`);
  return fromTemplateBytes(Buffer.from(text, "base64"));
}

/** Converts between the standard alphabet and that for URLs. Both keep their padding. */
function swapBase64Alphabet(text: string): string {
  return text.replace(/[-_+/]/g, (character) => "+/-_".charAt("-_+/".indexOf(character)));
}

function hash(algorithm: string, text: string): string {
  return createHash(algorithm).update(toTemplateBytes(text)).digest("hex");
}
