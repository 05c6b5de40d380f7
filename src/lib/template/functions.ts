import { quoteGoString } from "../util/encoding/go-quote.ts";
import { joinWithLengthLimit, MAX_FORMAT_WIDTH, TemplateBudget } from "./budget.ts";
import {
  formatTemplateValue,
  isTemplateList,
  isTemplateMap,
  isTemplateStruct,
  isTruthy,
  type TemplateFunction,
  type TemplateValue,
} from "./values.ts";

/**
 * Go's built-in template functions, except `call`, `html`, `js` and `urlquery`. `and` and `or` do
 * not short-circuit.
 */
export const BUILT_IN_FUNCTIONS: ReadonlyMap<string, TemplateFunction> = new Map<
  string,
  TemplateFunction
>([
  ["and", (...args) => args.find((one) => !isTruthy(one)) ?? args.at(-1)],
  ["or", (...args) => args.find(isTruthy) ?? args.at(-1)],
  ["not", (one) => !isTruthy(one)],
  ["len", getLength],
  ["index", (from, ...keys) => keys.reduce(indexInto, from)],
  ["slice", slice],
  [
    "print",
    (...args) =>
      joinWithLengthLimit(
        args,
        "",
        (one, position) =>
          (position > 0 && typeof one !== "string" && typeof args[position - 1] !== "string"
            ? " "
            : "") + formatTemplateValue(one),
      ),
  ],
  ["println", (...args) => `${joinWithLengthLimit(args, " ", formatTemplateValue)}\n`],
  ["printf", (format, ...args) => sprintf(String(format), args)],
  ["eq", (one, ...others) => others.some((other) => compare(one, other) === 0)],
  ["ne", (one, other) => compare(one, other) !== 0],
  ["lt", (one, other) => compare(one, other) < 0],
  ["le", (one, other) => compare(one, other) <= 0],
  ["gt", (one, other) => compare(one, other) > 0],
  ["ge", (one, other) => compare(one, other) >= 0],
]);

function getLength(value: TemplateValue): number {
  if (typeof value === "string") return new TextEncoder().encode(value).length;
  if (isTemplateList(value)) return value.length;
  if (isTemplateMap(value)) return value.size;
  throw new Error(`len of type ${getGoTypeName(value)}`);
}

function indexInto(from: TemplateValue, key: TemplateValue): TemplateValue {
  if (isTemplateMap(from)) return from.get(String(key)) ?? "";
  if (!isTemplateList(from))
    throw new Error(
      from === undefined
        ? "index of untyped nil"
        : `can't index item of type ${getGoTypeName(from)}`,
    );
  const position = Number(key);
  if (typeof key === "string" || !Number.isInteger(position))
    throw new Error(`cannot index slice/array with type ${getGoTypeName(key)}`);
  if (position < 0 || position >= from.length) throw new Error(`index out of range: ${position}`);
  return from[position];
}

function slice(from: TemplateValue, begin: TemplateValue = 0, end?: TemplateValue): TemplateValue {
  if (typeof from !== "string" && !isTemplateList(from))
    throw new Error(`can't slice item of type ${getGoTypeName(from)}`);
  const [first, last] = [Number(begin), end === undefined ? from.length : Number(end)];
  if (first < 0 || last > from.length)
    throw new Error(`index out of range: ${first < 0 ? first : last}`);
  if (first > last) throw new Error(`invalid slice index: ${first} > ${last}`);
  return from.slice(first, last);
}

function compare(one: TemplateValue, other: TemplateValue): number {
  if (typeof one === "string" && typeof other === "string")
    return one < other ? -1 : one > other ? 1 : 0;
  const numbers = [one, other].map((value) =>
    typeof value === "boolean" || typeof value === "number" || typeof value === "bigint"
      ? Number(value)
      : Number.NaN,
  );
  const [a = 0, b = 0] = numbers;
  if (
    (typeof one === "boolean") !== (typeof other === "boolean") ||
    Number.isNaN(a) ||
    Number.isNaN(b)
  )
    throw new Error("incompatible types for comparison");
  return Math.sign(a - b);
}

export function getGoTypeName(value: TemplateValue): string {
  if (isTemplateList(value)) return "[]interface {}";
  if (isTemplateMap(value)) return "map[string]interface {}";
  switch (typeof value) {
    case "string":
      return "string";
    case "boolean":
      return "bool";
    case "number":
    case "bigint":
      return "int";
    case "undefined":
      return "nil";
    default:
      return (isTemplateStruct(value) ? value[Symbol.toStringTag] : undefined) ?? "struct";
  }
}

/**
 * Implements Go's `printf` for the verbs `%v %s %d %q %x %f %t %%`, with width and the flags `-`
 * and `0`.
 */
function sprintf(format: string, args: readonly TemplateValue[]): string {
  let next = 0;
  const budget = new TemplateBudget();
  const text = format.replace(
    /%([-0]*)(\d*)(?:\.(\d+))?([a-zA-Z%])/g,
    (_, flags: string, width: string, precision: string | undefined, verb: string) => {
      if (verb === "%") return "%";
      if (next >= args.length) return `%!${verb}(MISSING)`;
      const shown = formatVerb(verb, args[next++], precision);
      const pad = Number(width || 0);
      if (pad > MAX_FORMAT_WIDTH)
        throw new Error(`width ${width} exceeds the limit of ${MAX_FORMAT_WIDTH}`);
      budget.spend(Math.max(pad, shown.length));
      if (flags.includes("-")) return shown.padEnd(pad);
      return shown.padStart(pad, flags.includes("0") ? "0" : " ");
    },
  );
  if (next === args.length) return text;
  return `${text}%!(EXTRA ${joinWithLengthLimit(args.slice(next), ", ", (one) => `${getGoTypeName(one)}=${formatTemplateValue(one)}`)})`;
}

function formatVerb(verb: string, value: TemplateValue, precision: string | undefined): string {
  switch (verb) {
    case "q":
      return quoteGoString(formatTemplateValue(value));
    case "x":
      return typeof value === "number" || typeof value === "bigint"
        ? value.toString(16)
        : Buffer.from(formatTemplateValue(value)).toString("hex");
    case "f":
      return Number(value).toFixed(precision === undefined ? 6 : Number(precision));
    case "s":
    case "v":
    case "d":
    case "t":
      return precision !== undefined && typeof value === "string"
        ? value.slice(0, Number(precision))
        : formatTemplateValue(value);
    default:
      return `%!${verb}(${getGoTypeName(value)}=${formatTemplateValue(value)})`;
  }
}
