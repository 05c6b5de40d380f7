import { joinWithLengthLimit } from "./budget.ts";
import { fromTemplateBytes, toTemplateBytes } from "./bytes.ts";
import { formatTemplateValue, sprint, sprintf } from "./format.ts";
import {
  getGoTypeName,
  getNumericValue,
  getTypedKey,
  isNil,
  isTemplateInteger,
  isTemplateList,
  isTemplateMap,
  isTruthy,
  MixedKeyMap,
  type TemplateFunction,
  type TemplateValue,
  ZeroValueMap,
} from "./values.ts";

/** Go's built-in template functions, except `call`. The evaluator short-circuits `and` and `or`. */
export const BUILT_IN_FUNCTIONS: ReadonlyMap<string, TemplateFunction> = new Map<
  string,
  TemplateFunction
>([
  ["and", (...args) => args.at(-1)],
  ["or", (...args) => args.at(-1)],
  ["not", (one) => !isTruthy(one)],
  ["len", getLength],
  ["index", (from, ...keys) => keys.reduce(indexInto, from)],
  ["slice", slice],
  ["print", sprint],
  ["println", (...args) => `${joinWithLengthLimit(args, " ", formatTemplateValue)}\n`],
  ["printf", (format, ...args) => sprintf(String(format), args)],
  ["html", (...args) => sprint(...args).replace(/["'&<>\0]/g, escapeForHtml)],
  ["js", (...args) => sprint(...args).replace(/[\\'"<>&=\p{C}]|(?! )\p{Z}/gu, escapeForScript)],
  ["urlquery", (...args) => sprint(...args).replace(/[^\w.~-]/gu, escapeForQuery)],
  ["eq", (one, ...others) => others.some((other) => isEqual(one, other))],
  ["ne", (one, other) => !isEqual(one, other)],
  ["lt", (one, other) => compare(one, other) < 0],
  ["le", (one, other) => compare(one, other) <= 0],
  ["gt", (one, other) => compare(one, other) > 0],
  ["ge", (one, other) => compare(one, other) >= 0],
]);

const HTML_ESCAPES: Readonly<Record<string, string>> = {
  '"': "&#34;",
  "'": "&#39;",
  "&": "&amp;",
  "<": "&lt;",
  ">": "&gt;",
};

function escapeForHtml(character: string): string {
  return HTML_ESCAPES[character] ?? "\ufffd";
}

function escapeForScript(character: string): string {
  if ("\\'\"".includes(character)) return `\\${character}`;
  return sprintf("\\u%04X", [character.codePointAt(0)]);
}

function escapeForQuery(character: string): string {
  if (character === " ") return "+";
  return toTemplateBytes(character).toString("hex").toUpperCase().replace(/../g, "%$&");
}

function getLength(value: TemplateValue): number {
  if (typeof value === "string") return toTemplateBytes(value).length;
  if (isTemplateList(value)) return value.length;
  if (isTemplateMap(value)) return value.size;
  throw new Error(`len of type ${getGoTypeName(value)}`);
}

function indexInto(from: TemplateValue, key: TemplateValue): TemplateValue {
  if (from instanceof MixedKeyMap) {
    const text = formatTemplateValue(key);
    const hasSameType = getGoTypeName(getTypedKey(from, text)) === getGoTypeName(key);
    return hasSameType ? from.get(text) : undefined;
  }
  if (isTemplateMap(from))
    return from.get(String(key)) ?? (from instanceof ZeroValueMap ? from.zero : "");
  if (typeof from !== "string" && !isTemplateList(from))
    throw new Error(
      isNil(from) ? "index of untyped nil" : `can't index item of type ${getGoTypeName(from)}`,
    );
  const items = typeof from === "string" ? toTemplateBytes(from) : from;
  return items[requireIndex(key, items.length - 1)];
}

function slice(from: TemplateValue, begin: TemplateValue = 0, end?: TemplateValue): TemplateValue {
  if (typeof from !== "string" && !isTemplateList(from))
    throw new Error(`can't slice item of type ${getGoTypeName(from)}`);
  const length = getLength(from);
  const [first, last] = [requireIndex(begin, length), requireIndex(end ?? length, length)];
  if (first > last) throw new Error(`invalid slice index: ${first} > ${last}`);
  if (typeof from !== "string") return from.slice(first, last);
  return fromTemplateBytes(toTemplateBytes(from).subarray(first, last));
}

function requireIndex(index: TemplateValue, max: number): number {
  if (!isTemplateInteger(index))
    throw new Error(`cannot index slice/array with type ${getGoTypeName(index)}`);
  if (index < 0 || index > max) throw new Error(`index out of range: ${index}`);
  return Number(index);
}

function isEqual(one: TemplateValue, other: TemplateValue): boolean {
  return isNil(one) || isNil(other) ? isNil(one) && isNil(other) : compare(one, other) === 0;
}

function compare(one: TemplateValue, other: TemplateValue): number {
  if (typeof one === "string" && typeof other === "string")
    return one < other ? -1 : one > other ? 1 : 0;
  if (typeof one === "boolean" && typeof other === "boolean") return Number(one) - Number(other);
  const [a, b] = [getNumericValue(one), getNumericValue(other)];
  if (a === undefined || b === undefined) throw new Error("incompatible types for comparison");
  return a < b ? -1 : a > b ? 1 : 0;
}
