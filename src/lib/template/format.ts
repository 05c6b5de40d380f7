// Formats values like Go's `fmt` package.
import { bytesToByteString } from "../util/byte-string.ts";
import { quoteGoBytes } from "../util/encoding/go-quote.ts";
import { joinWithLengthLimit, MAX_FORMAT_WIDTH, TemplateBudget } from "./budget.ts";
import { toTemplateBytes } from "./bytes.ts";
import { formatGoFloat } from "./format-float.ts";
import {
  getGoTypeName,
  getNumericValue,
  getSortedEntries,
  isTemplateInteger,
  isTemplateList,
  isTemplateMap,
  isTemplateStruct,
  TemplateFloat,
  type TemplateValue,
} from "./values.ts";

interface Directive {
  readonly verb: string;
  readonly flags: string;
  readonly width: number;
  readonly precision: number | undefined;
}

const DEFAULT_DIRECTIVE: Directive = { verb: "v", flags: "", width: 0, precision: undefined };
const DIRECTIVE = /%([-+# 0]*)(\*|\d*)(?:\.(\*|\d*))?(?:\[(\d+)\])?(.?)/gsu;
const INTEGER_VERBS: Readonly<Record<string, { radix: number; prefix: string }>> = {
  v: { radix: 10, prefix: "" },
  d: { radix: 10, prefix: "" },
  b: { radix: 2, prefix: "0b" },
  o: { radix: 8, prefix: "0" },
  x: { radix: 16, prefix: "0x" },
  X: { radix: 16, prefix: "0x" },
};

/** Formats a value like Go's `%v`. Throws if it is or contains `null`. */
export function formatTemplateValue(value: TemplateValue): string {
  return typeof value === "string" ? value : formatOperand(value, DEFAULT_DIRECTIVE);
}

/** Formats values like `fmt.Sprint`, which adds a space between two that are not strings. */
export function sprint(...args: readonly TemplateValue[]): string {
  return joinWithLengthLimit(args, "", (value, at) => {
    const needsSpace = at > 0 && typeof value !== "string" && typeof args[at - 1] !== "string";
    return (needsSpace ? " " : "") + formatTemplateValue(value);
  });
}

/** Formats values like `fmt.Sprintf`, including its notes on wrong or missing arguments. */
export function sprintf(format: string, args: readonly TemplateValue[]): string {
  const budget = new TemplateBudget();
  let next = 0;
  let hasPositions = false;
  const readSize = (text: string): number => {
    const size = Number(text === "*" ? args[next++] : text);
    if (Math.abs(size) > MAX_FORMAT_WIDTH)
      throw new Error(`width ${size} exceeds the limit of ${MAX_FORMAT_WIDTH}`);
    return size;
  };
  const text = format.replace(DIRECTIVE, (_, ...groups: readonly (string | undefined)[]) => {
    const [flags = "", widthText = "", precisionText, position, verb = ""] = groups;
    if (verb === "%") return "%";
    if (verb === "") return "%!(NOVERB)";
    const width = readSize(widthText);
    const precision = precisionText === undefined ? undefined : readSize(precisionText);
    if (position !== undefined) {
      hasPositions = true;
      next = Number(position) - 1;
    }
    if (next < 0 || next >= args.length) return `%!${verb}(${position ? "BADINDEX" : "MISSING"})`;
    const shown = formatOperand(args[next++], { verb, flags, width, precision });
    budget.spend(shown.length);
    return shown;
  });
  if (hasPositions || next >= args.length) return text;
  return `${text}%!(EXTRA ${joinWithLengthLimit(args.slice(next), ", ", describeOperand)})`;
}

function describeOperand(value: TemplateValue): string {
  return value === undefined ? "<nil>" : `${getGoTypeName(value)}=${formatTemplateValue(value)}`;
}

/** Formats one argument. The directive applies to each member of a list, map or struct. */
function formatOperand(value: TemplateValue, directive: Directive): string {
  const { verb } = directive;
  if (verb === "T") return pad(value === undefined ? "<nil>" : getGoTypeName(value), directive);
  if (value === null) throw new Error("the value is null. Test it with if, or give it a default");
  const formatMember = (member: TemplateValue): string =>
    member === undefined ? "<nil>" : formatOperand(member, directive);
  const formatEntry = (entry: readonly TemplateValue[]): string =>
    entry.map(formatMember).join(":");
  if (isTemplateList(value)) return `[${joinWithLengthLimit(value, " ", formatMember)}]`;
  if (isTemplateMap(value))
    return `map[${joinWithLengthLimit(getSortedEntries(value), " ", formatEntry)}]`;
  const showsNames = verb === "v" && directive.flags.includes("+");
  const formatField = ([name, field]: readonly [string, TemplateValue]): string =>
    (showsNames ? `${name}:` : "") + formatMember(field);
  if (isTemplateStruct(value))
    return `{${joinWithLengthLimit(Object.entries(value), " ", formatField)}}`;
  const text = formatScalar(value, directive);
  return text === undefined ? `%!${verb}(${describeOperand(value)})` : pad(text, directive);
}

/** Returns `undefined` if the verb does not apply to the value's type. */
function formatScalar(value: TemplateValue, directive: Directive): string | undefined {
  const { verb, precision } = directive;
  if (value === undefined) return verb === "v" ? "<nil>" : undefined;
  if (typeof value === "boolean") return "tv".includes(verb) ? String(value) : undefined;
  if (typeof value === "string") return formatString(value, directive);
  if (isTemplateInteger(value)) return formatInteger(BigInt(value), directive);
  const number = Number(getNumericValue(value));
  const spelling = value instanceof TemplateFloat ? value.spelling : undefined;
  // JSON has one type of number, so its `3.0` is also an integer.
  if (spelling !== undefined && verb !== "v" && verb in INTEGER_VERBS && Number.isInteger(number))
    return formatInteger(BigInt(number), directive);
  if (!"veEfFgG".includes(verb)) return undefined;
  const isDefault = verb === "v" && precision === undefined;
  const text = (isDefault && spelling) || formatGoFloat(number, verb, precision);
  return /^[-+]/.test(text)
    ? addSign(text.charAt(0), text.slice(1), directive)
    : addSign("", text, directive);
}

function formatString(whole: string, { verb, flags, precision }: Directive): string | undefined {
  const text = precision === undefined ? whole : [...whole].slice(0, precision).join("");
  if (verb === "q" || (verb === "v" && flags.includes("#")))
    return quoteGoBytes(bytesToByteString(toTemplateBytes(text)));
  if (verb === "x") return toTemplateBytes(text).toString("hex");
  if (verb === "X") return toTemplateBytes(text).toString("hex").toUpperCase();
  return verb === "s" || verb === "v" ? text : undefined;
}

function formatInteger(value: bigint, directive: Directive): string | undefined {
  const { verb, flags, precision = 0 } = directive;
  if (verb === "c") return String.fromCodePoint(Number(value));
  if (verb === "U") return `U+${value.toString(16).toUpperCase().padStart(4, "0")}`;
  const base = INTEGER_VERBS[verb];
  if (base === undefined) return undefined;
  const digits = (value < 0n ? -value : value).toString(base.radix).padStart(precision, "0");
  const text = (flags.includes("#") ? base.prefix : "") + digits;
  return addSign(value < 0n ? "-" : "", verb === "X" ? text.toUpperCase() : text, directive);
}

/** Joins a number's sign and digits. The flag `0` pads between them. */
function addSign(ownSign: string, digits: string, { verb, flags, width }: Directive): string {
  const showsPlus = flags.includes("+") && verb !== "v";
  const sign = ownSign || (showsPlus ? "+" : flags.includes(" ") ? " " : "");
  const padsWithZeros = flags.includes("0") && !flags.includes("-");
  return sign + (padsWithZeros ? digits.padStart(width - sign.length, "0") : digits);
}

function pad(text: string, { flags, width }: Directive): string {
  if (width === 0) return text;
  const count = Math.max(0, Math.abs(width) - [...text].length);
  if (flags.includes("-") || width < 0) return text + " ".repeat(count);
  return (flags.includes("0") ? "0" : " ").repeat(count) + text;
}
