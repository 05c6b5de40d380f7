// The part of the Sprig library that configuration files commonly use.
import { joinWithLengthLimit, TemplateBudget } from "../../../lib/template/budget.ts";
import { fromTemplateBytes, toTemplateBytes } from "../../../lib/template/bytes.ts";
import { formatTemplateValue, sprintf } from "../../../lib/template/format.ts";
import {
  getGoTypeName,
  isNil,
  isTemplateList,
  isTemplateMap,
  isTemplateStruct,
  isTruthy,
  type TemplateMap,
  type TemplateValue,
  ZeroValueMap,
} from "../../../lib/template/values.ts";
import {
  define,
  type FunctionTable,
  toAny,
  toInteger,
  toList,
  toMap,
  toText,
  toWritableMap,
} from "./arguments.ts";
import { contains } from "./collections.ts";
import { JSON_FUNCTIONS, tryParseJson } from "./json.ts";
import { SPRIG_NUMBER_FUNCTIONS } from "./sprig-numbers.ts";
import { splitText, TEXT_FUNCTIONS } from "./text.ts";

export const SPRIG_FUNCTIONS: FunctionTable = {
  sprig_fail: define([toText], (message) => {
    throw new Error(message);
  }),
  sprig_default: (fallback, value) => (isTruthy(value) ? value : fallback),
  sprig_empty: define([toAny], (value) => !isTruthy(value)),
  sprig_coalesce: (...values) => values.find(isTruthy),
  sprig_ternary: define([toAny, toAny, isTruthy], (yes, no, condition) => (condition ? yes : no)),
  ...SPRIG_NUMBER_FUNCTIONS,
  sprig_toString: define([toAny], formatTemplateValue),
  sprig_kindOf: define([toAny], getKind),
  sprig_kindIs: define([toText, toAny], (kind, value) => getKind(value) === kind),

  sprig_toJson: JSON_FUNCTIONS.toJSON,
  sprig_toPrettyJson: JSON_FUNCTIONS.toJSONPretty,
  sprig_fromJson: define([toText], tryParseJson),
  sprig_b64enc: TEXT_FUNCTIONS.base64Encode,
  sprig_b64dec: TEXT_FUNCTIONS.base64Decode,
  sprig_sha256sum: TEXT_FUNCTIONS.sha256Hex,

  sprig_upper: TEXT_FUNCTIONS.toUpper,
  sprig_lower: TEXT_FUNCTIONS.toLower,
  sprig_trim: TEXT_FUNCTIONS.trimSpace,
  sprig_trimPrefix: TEXT_FUNCTIONS.trimPrefix,
  sprig_trimSuffix: TEXT_FUNCTIONS.trimSuffix,
  sprig_replace: TEXT_FUNCTIONS.replaceAll,
  sprig_regexMatch: TEXT_FUNCTIONS.regexMatch,
  sprig_regexReplaceAll: define([toAny, toAny, toAny], (pattern, text, replacement) =>
    TEXT_FUNCTIONS.regexReplaceAll(pattern, replacement, text),
  ),
  sprig_repeat: define([toInteger, toText], repeat),
  sprig_substr: define([toInteger, toInteger, toText], sliceBytes),
  sprig_trunc: define([toInteger, toText], truncate),
  sprig_contains: define([toText, toText], (part, text) => text.includes(part)),
  sprig_hasPrefix: define([toText, toText], (prefix, text) => text.startsWith(prefix)),
  sprig_hasSuffix: define([toText, toText], (suffix, text) => text.endsWith(suffix)),
  sprig_quote: (...values) => joinStrings(values, " ", (text) => sprintf("%q", [text])),
  sprig_squote: (...values) => joinStrings(values, " ", (text) => `'${text}'`),
  sprig_indent: define([toInteger, toText], indent),
  sprig_nindent: define([toInteger, toText], (width, text) => `\n${indent(width, text)}`),
  sprig_splitList: define([toText, toText], splitText),
  sprig_join: define([toText, wrapInList], (separator, list) =>
    joinStrings(list, separator, String),
  ),

  sprig_list: (...items) => items,
  sprig_append: define([toList, toAny], (list, item) => [...list, item]),
  sprig_first: define([toList], (list) => list[0]),
  sprig_last: define([toList], (list) => list.at(-1)),
  sprig_has: define([toAny, toList], (item, list) => contains(list, item)),
  sprig_uniq: define([toList], removeDuplicates),
  sprig_sortAlpha: define([wrapInList], (list) => toStrings(list).sort()),

  sprig_dict: createDictionary,
  sprig_get: define([toMap, toText], (map, key) => (map.has(key) ? map.get(key) : "")),
  sprig_set: define([toWritableMap, toText, toAny], (map, key, value) => map.set(key, value)),
  sprig_hasKey: define([toMap, toText], (map, key) => map.has(key)),
  // Sprig's order is random, which would rewrite the file at each rendering.
  sprig_keys: (...maps) => maps.flatMap((map) => [...toMap(map).keys()].sort()),
};

function wrapInList(value: TemplateValue): readonly TemplateValue[] {
  return isTemplateList(value) ? value : [value];
}

/** Formats the items that are not nil. */
function toStrings(list: readonly TemplateValue[]): string[] {
  return list.filter((item) => !isNil(item)).map(formatTemplateValue);
}

function joinStrings(
  list: readonly TemplateValue[],
  separator: string,
  format: (text: string) => string,
): string {
  return joinWithLengthLimit(toStrings(list), separator, format);
}

/** Indents every line, including empty ones. */
function indent(width: number, text: string): string {
  return joinWithLengthLimit(text.split("\n"), "\n", (line) => " ".repeat(width) + line);
}

/** Cuts text at byte offsets. A negative `start` is the beginning, and a negative `end` the end. */
function sliceBytes(start: number, end: number, text: string): string {
  const bytes = toTemplateBytes(text);
  return fromTemplateBytes(bytes.subarray(Math.max(start, 0), end < 0 ? undefined : end));
}

/** Keeps the first bytes of text, or the last ones if `length` is negative. */
function truncate(length: number, text: string): string {
  const bytes = toTemplateBytes(text);
  return fromTemplateBytes(length < 0 ? bytes.subarray(length) : bytes.subarray(0, length));
}

function repeat(count: number, text: string): string {
  new TemplateBudget().spend(count * text.length);
  if (count < 0) throw new Error("the count is negative");
  return text.repeat(count);
}

/** Returns the name that Go's `reflect` package has for a value's kind. */
function getKind(value: TemplateValue): string {
  if (isNil(value)) return "invalid";
  if (isTemplateList(value)) return "slice";
  if (isTemplateMap(value)) return "map";
  return isTemplateStruct(value) ? "struct" : getGoTypeName(value);
}

function removeDuplicates(list: readonly TemplateValue[]): readonly TemplateValue[] {
  return [
    ...new Map(list.map((item) => [sprintf("%[1]T %[1]q", [item ?? undefined]), item])).values(),
  ];
}

function createDictionary(...keysAndValues: readonly TemplateValue[]): TemplateMap {
  const map = new ZeroValueMap();
  for (let at = 0; at < keysAndValues.length; at += 2) {
    const value = at + 1 < keysAndValues.length ? keysAndValues[at + 1] : "";
    map.set(formatTemplateValue(keysAndValues[at]), value);
  }
  return map;
}
