// The part of the Sprig library that configuration files commonly use.
import { joinWithLengthLimit } from "../../../lib/template/budget.ts";
import { formatTemplateValue, sprintf } from "../../../lib/template/format.ts";
import {
  getNumericValue,
  isNil,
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
import { splitText, TEXT_FUNCTIONS } from "./text.ts";

export const SPRIG_FUNCTIONS: FunctionTable = {
  sprig_fail: define([toText], (message) => {
    throw new Error(message);
  }),
  sprig_default: (fallback, value) => (isTruthy(value) ? value : fallback),
  sprig_empty: define([toAny], (value) => !isTruthy(value)),
  sprig_coalesce: (...values) => values.find(isTruthy),
  sprig_ternary: define([toAny, toAny, isTruthy], (yes, no, condition) => (condition ? yes : no)),
  sprig_int: define([toAny], convertToInteger),
  sprig_toString: define([toAny], formatTemplateValue),

  sprig_upper: TEXT_FUNCTIONS.toUpper,
  sprig_lower: TEXT_FUNCTIONS.toLower,
  sprig_trim: TEXT_FUNCTIONS.trimSpace,
  sprig_trimPrefix: TEXT_FUNCTIONS.trimPrefix,
  sprig_trimSuffix: TEXT_FUNCTIONS.trimSuffix,
  sprig_replace: TEXT_FUNCTIONS.replaceAll,
  sprig_contains: define([toText, toText], (part, text) => text.includes(part)),
  sprig_hasPrefix: define([toText, toText], (prefix, text) => text.startsWith(prefix)),
  sprig_hasSuffix: define([toText, toText], (suffix, text) => text.endsWith(suffix)),
  sprig_quote: (...values) => joinStrings(values, " ", (text) => sprintf("%q", [text])),
  sprig_squote: (...values) => joinStrings(values, " ", (text) => `'${text}'`),
  sprig_indent: define([toInteger, toText], indent),
  sprig_nindent: define([toInteger, toText], (width, text) => `\n${indent(width, text)}`),
  sprig_splitList: define([toText, toText], splitText),
  sprig_join: define([toText, toList], (separator, list) => joinStrings(list, separator, String)),

  sprig_list: (...items) => items,
  sprig_append: define([toList, toAny], (list, item) => [...list, item]),
  sprig_first: define([toList], (list) => list[0]),
  sprig_last: define([toList], (list) => list.at(-1)),
  sprig_has: define([toAny, toList], (item, list) => contains(list, item)),
  sprig_uniq: define([toList], removeDuplicates),
  sprig_sortAlpha: define([toList], (list) => toStrings(list).sort()),

  sprig_dict: createDictionary,
  sprig_get: define([toMap, toText], (map, key) => (map.has(key) ? map.get(key) : "")),
  sprig_set: define([toWritableMap, toText, toAny], (map, key, value) => map.set(key, value)),
  sprig_hasKey: define([toMap, toText], (map, key) => map.has(key)),
  // Sprig's order is random, which would rewrite the file at each rendering.
  sprig_keys: (...maps) => maps.flatMap((map) => [...toMap(map).keys()].sort()),
};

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

/** Drops a fraction. A value that is not a number becomes 0. */
function convertToInteger(value: TemplateValue): number | bigint {
  if (typeof value === "boolean") return Number(value);
  if (typeof value === "string") return /^[-+]?\d+(\.0*)?$/.test(value) ? Number(value) : 0;
  const number = getNumericValue(value) ?? 0;
  return typeof number === "bigint" ? number : Math.trunc(number);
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
