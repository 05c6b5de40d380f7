// Writes YAML byte for byte as go-yaml v2 does. The `yaml` package quotes and folds differently, so
// that a move from consul-template would rewrite files and reload their programs.
import { joinWithLengthLimit } from "../../../lib/template/budget.ts";
import { toTemplateBytes } from "../../../lib/template/bytes.ts";
import { formatTemplateValue, sprintf } from "../../../lib/template/format.ts";
import {
  getNumericValue,
  getSortedEntries,
  isNil,
  isTemplateList,
  isTemplateMap,
  isTemplateStruct,
  type TemplateValue,
} from "../../../lib/template/values.ts";
import { resolvePlainScalar } from "./yaml-parse.ts";

/** A scalar continues on the next line at its first space after this column. */
const FOLD_COLUMN = 80;
const INDENT = 2;
const UNPRINTABLE = /[^\n -~\xa0-\u2027\u202a-\ud7ff\ue000-\ufefe\uff00-\ufffd]/u;
const ESCAPED = new RegExp(`${UNPRINTABLE.source}|["\\\\\\n]`, "gu");
/** Text that would be syntax without quotes. */
const SYNTAX = /^(---|\.\.\.|[ #,[\]{}&*!|>'"%@`]|[-?]( |$))|:( |$)| #| $/;
/** Dates and numbers in base 60, which some parsers would not read as text. */
const DATE_OR_TIME =
  /^\d{4}-\d\d?-\d\d?([Tt ]\d\d?:\d\d?:\d\d?(\.\d+)?(Z|[-+]\d\d:\d\d)?)?$|^[-+]?\d[\d_]*(:[0-5]?\d)+(\.[\d_]*)?$/;
const SPECIAL_FLOATS: Readonly<Record<string, string>> = {
  "+Inf": ".inf",
  "-Inf": "-.inf",
  NaN: ".nan",
};
const CHARACTERS_WITH_ESCAPES = '\0\x07\b\t\n\v\f\r\x1b"\\\x85\u2028\u2029';
const ESCAPE_LETTERS = '0abtnvfre"\\NLP';

type Entry = readonly [key: TemplateValue, value: TemplateValue];

/** Where a value begins: the indentation of its parent, and the length of its line so far. */
interface Place {
  readonly indent: number;
  readonly column: number;
}

export function writeYaml(value: TemplateValue): string {
  return (writeBlock(value, 0) ?? writeInline(value, { indent: 0, column: 0 })).trimEnd();
}

/** Writes a list or map whose first line is already indented. Returns `undefined` for the rest. */
function writeBlock(value: TemplateValue, indent: number): string | undefined {
  const newLine = `\n${" ".repeat(indent)}`;
  const block = isTemplateList(value)
    ? joinWithLengthLimit(value, newLine, (item) => `- ${writeItem(item, indent)}`)
    : joinWithLengthLimit(listEntries(value), newLine, (entry) => writeEntry(entry, indent));
  return block || undefined;
}

function writeItem(item: TemplateValue, indent: number): string {
  const column = indent + INDENT;
  return writeBlock(item, column) ?? writeInline(item, { indent, column });
}

function writeKey(key: TemplateValue): string {
  if (typeof key !== "string") return writeInline(key, { indent: 0, column: 0 });
  return key.includes("\n") ? quoteWithEscapes(key) : quoteIfNeeded(key);
}

function writeEntry([key, value]: Entry, indent: number): string {
  const label = `${writeKey(key)}:`;
  // A list is not indented below its key.
  const innerIndent = isTemplateList(value) ? indent : indent + INDENT;
  const block = writeBlock(value, innerIndent);
  if (block !== undefined) return `${label}\n${" ".repeat(innerIndent)}${block}`;
  return `${label} ${writeInline(value, { indent, column: indent + [...label].length + 1 })}`;
}

function listEntries(value: TemplateValue): readonly Entry[] {
  if (isTemplateMap(value))
    return getSortedEntries(value).toSorted(([a], [b]) => compareKeys(a, b));
  if (!isTemplateStruct(value)) return [];
  return Object.entries(value).map(([name, field]) => [name.toLowerCase(), field]);
}

/** Orders booleans and numbers by their value, before nil and text. */
function compareKeys(one: TemplateValue, other: TemplateValue): number {
  if (typeof one === "string" && typeof other === "string") return compareTexts(one, other);
  const rank = (key: TemplateValue): number => (typeof key === "string" ? 2 : isNil(key) ? 1 : 0);
  const toNumber = (key: TemplateValue): number => Number(getNumericValue(key) ?? key);
  return rank(one) - rank(other) || toNumber(one) - toNumber(other);
}

/** Orders punctuation before numbers and numbers before letters, and numbers by their value. */
function compareTexts(one: string, other: string): number {
  const [ours, theirs] = [one.match(/\d+|./gsu) ?? [], other.match(/\d+|./gsu) ?? []];
  const at = ours.findIndex((token, position) => token !== theirs[position]);
  const [a, b] = [ours[at], theirs[at]];
  if (a === undefined || b === undefined) return one.length - other.length;
  const rank = (token: string): number => (/\p{L}/u.test(token) ? 2 : /\d/.test(token) ? 1 : 0);
  const byValue = rank(a) === 1 && Number(a) - Number(b);
  return rank(a) - rank(b) || byValue || a.length - b.length || (a < b ? -1 : 1);
}

/** Writes a scalar, or an empty list or map. */
function writeInline(value: TemplateValue, place: Place): string {
  if (isNil(value)) return "null";
  if (isTemplateList(value)) return "[]";
  if (isTemplateMap(value) || isTemplateStruct(value)) return "{}";
  const text = formatTemplateValue(value);
  if (typeof value !== "string") return SPECIAL_FLOATS[text] ?? text;
  if (/\p{Surrogate}/u.test(text)) return `!!binary ${toTemplateBytes(text).toString("base64")}`;
  if (!text.includes("\n")) return fold(quoteIfNeeded(text), place);
  const needsEscapes = UNPRINTABLE.test(text) || / (\n|$)/.test(text);
  return needsEscapes ? fold(quoteWithEscapes(text), place) : writeLiteral(text, place);
}

function quoteIfNeeded(text: string): string {
  const isAmbiguous = resolvePlainScalar(text) !== text || DATE_OR_TIME.test(text);
  if (isAmbiguous || UNPRINTABLE.test(text)) return quoteWithEscapes(text);
  return SYNTAX.test(text) ? `'${text.replaceAll("'", "''")}'` : text;
}

function quoteWithEscapes(text: string): string {
  const escaped = text.replace(ESCAPED, (character) => {
    const letter = ESCAPE_LETTERS[CHARACTERS_WITH_ESCAPES.indexOf(character)];
    if (letter !== undefined) return `\\${letter}`;
    const point = character.codePointAt(0) ?? 0;
    return sprintf(point <= 0xff ? "\\x%02X" : point <= 0xffff ? "\\u%04X" : "\\U%08X", [point]);
  });
  return `"${escaped}"`;
}

/** Writes several lines after `|`, with the marks that preserve their outer white space. */
function writeLiteral(text: string, { indent }: Place): string {
  const indentMark = /^[ \n]/.test(text) ? INDENT : "";
  const endMark = /(^|\n)\n$/.test(text) ? "+" : text.endsWith("\n") ? "" : "-";
  const margin = " ".repeat(indent + INDENT);
  const lines = text.replace(/\n$/, "").split("\n");
  return `|${indentMark}${endMark}\n${joinWithLengthLimit(lines, "\n", (line) => line && margin + line)}`;
}

/** Breaks a long scalar at single spaces, which a parser reads as the same text. */
function fold(scalar: string, { indent, column: startColumn }: Place): string {
  // Only double quotes can escape a space that would begin a line.
  const breakable = scalar.startsWith('"') ? /(?<!^"| ) (?!"$)/ : /(?<!^'| ) (?! |'$)/;
  const [first = "", ...words] = scalar.split(breakable);
  let text = first;
  let column = startColumn + [...first].length;
  for (const word of words) {
    if (column <= FOLD_COLUMN) {
      text += ` ${word}`;
      column += 1 + [...word].length;
      continue;
    }
    const line = " ".repeat(indent + INDENT) + word.replace(/^ /, "\\ ");
    text += `\n${line}`;
    column = [...line].length;
  }
  return text;
}
