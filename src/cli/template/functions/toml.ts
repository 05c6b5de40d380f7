// Writes TOML in consul-template's layout, so that a move from it rewrites no file. The packages
// for JavaScript do not indent tables, and write a whole float as an integer.
import { joinWithLengthLimit } from "../../../lib/template/budget.ts";
import {
  isNil,
  isTemplateList,
  isTemplateMap,
  isTemplateStruct,
  TemplateFloat,
  type TemplateValue,
} from "../../../lib/template/values.ts";
import { NIL_LIST, NilMap } from "./json.ts";

const INDENT = "  ";

type Member = readonly [name: string, value: TemplateValue];

export function writeToml(value: TemplateValue): string {
  if (isTableList(value)) throw new Error("TOML needs a name for a list of maps");
  if (!isTable(value)) return writeInline(value);
  return joinWithLengthLimit([...listLines(value, [])], "\n", String).trim();
}

function* listLines(table: TemplateValue, path: readonly string[]): Generator<string> {
  const margin = INDENT.repeat(path.length);
  for (const [name, value] of listMembers(table)) {
    const ownPath = [...path, name];
    const title = ownPath.map(writeName).join(".");
    if (isTableList(value)) {
      for (const item of value) yield* ["", `${margin}[[${title}]]`, ...listLines(item, ownPath)];
    } else if (isTable(value)) {
      if (path.length === 0) yield "";
      yield* [`${margin}[${title}]`, ...listLines(value, ownPath)];
    } else yield margin + writeMember([name, value]);
  }
}

/** Lists the members that are not nil. Tables come last, because a table ends only at the next. */
function listMembers(table: TemplateValue): readonly Member[] {
  const members: readonly Member[] = isTemplateMap(table)
    ? [...table].sort(([a], [b]) => (a < b ? -1 : 1))
    : Object.entries(table ?? {});
  const rank = (value: TemplateValue): number => Number(isTable(value) || isTableList(value));
  return members
    .filter(([, value]) => !isNil(value) && value !== NIL_LIST && !(value instanceof NilMap))
    .sort(([, a], [, b]) => rank(a) - rank(b));
}

function isTable(value: TemplateValue): boolean {
  return isTemplateMap(value) || isTemplateStruct(value);
}

function isTableList(value: TemplateValue): value is readonly [TemplateValue, ...TemplateValue[]] {
  return isTemplateList(value) && value.length > 0 && value.every(isTable);
}

function writeMember([name, value]: Member): string {
  return `${writeName(name)} = ${writeInline(value)}`;
}

function writeName(name: string): string {
  return /^[\w-]+$/.test(name) ? name : quote(name);
}

function writeInline(value: TemplateValue): string {
  if (isNil(value)) throw new Error("TOML has no null");
  if (typeof value === "string") return quote(value);
  if (value instanceof TemplateFloat) return writeFloat(value);
  if (isTemplateList(value)) return `[${joinWithLengthLimit(value, ", ", writeInline)}]`;
  if (isTable(value)) return `{${joinWithLengthLimit(listMembers(value), ", ", writeMember)}}`;
  return String(value);
}

/** Writes the shortest digits without an exponent. */
function writeFloat({ value, spelling }: TemplateFloat): string {
  if (spelling !== undefined) return spelling;
  if (Number.isNaN(value)) return "nan";
  if (!Number.isFinite(value)) return value < 0 ? "-inf" : "inf";
  const text = value.toLocaleString("en-US", { useGrouping: false, maximumSignificantDigits: 21 });
  return text.includes(".") ? text : `${text}.0`;
}

function quote(text: string): string {
  if (/\p{Surrogate}/u.test(text)) throw new Error("TOML can hold only UTF-8 text");
  return JSON.stringify(text).replaceAll("\x7f", "\\u007f");
}
