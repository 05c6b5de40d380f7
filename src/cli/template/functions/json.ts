import { joinWithLengthLimit } from "../../../lib/template/budget.ts";
import {
  getNumericValue,
  isNil,
  isTemplateList,
  isTemplateMap,
  isTemplateStruct,
  TemplateFloat,
  type TemplateValue,
  ZeroValueMap,
} from "../../../lib/template/values.ts";
import { JsonSyntaxError, parseSingleJsonValue } from "../../../lib/util/encoding/json-parse.ts";
import { formatLineAndColumn } from "../../../lib/util/encoding/text-file.ts";
import { indentJson, isJsonArray, isJsonObject, type JsonValue } from "../../../lib/util/json.ts";
import { define, type FunctionTable, toAny, toText } from "./arguments.ts";

const INDENT = "  ";

export const JSON_FUNCTIONS = {
  parseJSON: define([toText], (text) => (text === "" ? new ZeroValueMap() : parse(text))),
  toJSON: define([toAny], (value) => escapeHtml(write(value))),
  toJSONPretty: define([toAny], (value) => indentJson(escapeHtml(write(value)), INDENT)),
  toUnescapedJSON: define([toAny], write),
  toUnescapedJSONPretty: define([toAny], (value) => indentJson(write(value), INDENT)),
} satisfies FunctionTable;

/** Go's nil map, which differs from an empty one only in that its JSON is `null`. */
export class NilMap extends ZeroValueMap {}

/** Go's nil slice, whose JSON is also `null`. */
export const NIL_LIST: readonly TemplateValue[] = [];

/** Returns nil for invalid JSON. */
export function tryParseJson(text: string): TemplateValue {
  try {
    return fromJson(parseSingleJsonValue(text));
  } catch (error) {
    if (error instanceof JsonSyntaxError) return undefined;
    throw error;
  }
}

function parse(text: string): TemplateValue {
  try {
    return fromJson(parseSingleJsonValue(text));
  } catch (error) {
    if (!(error instanceof JsonSyntaxError)) throw error;
    // The parser's own message quotes a character of the value.
    throw new Error(`invalid JSON at ${formatLineAndColumn(text, error.offset ?? text.length)}`);
  }
}

/** Converts JSON as Go does without a schema, where every number is a float. */
function fromJson(value: JsonValue | undefined): TemplateValue {
  if (isJsonArray(value)) return value.map(fromJson);
  if (typeof value === "number" || typeof value === "bigint")
    return new TemplateFloat(Number(value));
  if (!isJsonObject(value)) return value ?? undefined;
  const entries = Object.entries(value).map(([key, member]) => [key, fromJson(member)] as const);
  return new ZeroValueMap(undefined, entries);
}

/** Writes compact JSON. The keys of a map are sorted, and the fields of a struct keep their order. */
function write(value: TemplateValue): string {
  if (isNil(value) || value instanceof NilMap || value === NIL_LIST) return "null";
  if (typeof value === "string") return quote(value);
  if (typeof value === "boolean") return String(value);
  if (isTemplateList(value)) return `[${joinWithLengthLimit(value, ",", write)}]`;
  if (isTemplateMap(value)) return writeObject([...value].sort(([a], [b]) => (a < b ? -1 : 1)));
  if (isTemplateStruct(value)) return writeObject(Object.entries(value));
  if (value instanceof TemplateFloat && value.spelling !== undefined) return value.spelling;
  const number = getNumericValue(value);
  if (!Number.isFinite(Number(number))) throw new Error("JSON has no infinite or invalid numbers");
  return String(number);
}

function writeObject(entries: readonly (readonly [string, TemplateValue])[]): string {
  return `{${joinWithLengthLimit(entries, ",", ([key, value]) => `${quote(key)}:${write(value)}`)}}`;
}

/** Quotes a string. Each byte that is not UTF-8 becomes the escape for U+FFFD. */
function quote(text: string): string {
  const parts = text.split(/\p{Surrogate}/u).map((part) => JSON.stringify(part).slice(1, -1));
  return `"${parts.join("\\ufffd").replace(/[\u2028\u2029]/g, escapeCharacter)}"`;
}

function escapeHtml(json: string): string {
  return json.replace(/[<>&]/g, escapeCharacter);
}

function escapeCharacter(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
}
