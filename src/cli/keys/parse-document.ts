// Converts a file to one JSON value. Scalars get their types from the core schema of YAML 1.2.
import { isMap, isScalar, isSeq, Scalar } from "yaml";
import { INCOMPLETE_MARK_TITLE, isIncompleteMark } from "./incomplete-mark.ts";
import { convertSource, type SourceFile, type SourceOptions } from "./source-file.ts";

const INDENT = "  ";
const TAG_PREFIX = "tag:yaml.org,2002:";
const JSON_NUMBER = /^-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?$/;
const SCALAR_TYPES = [
  ["null", /^(~|null|Null|NULL|)$/],
  ["bool", /^(true|True|TRUE|false|False|FALSE)$/],
  ["int", /^([-+]?\d+|0o[0-7]+|0x[\da-fA-F]+)$/],
  ["float", /^([-+]?((\.\d+|\d+(\.\d*)?)([eE][-+]?\d+)?|\.(inf|Inf|INF))|\.(nan|NaN|NAN))$/],
] as const;

/**
 * Returns YAML or JSON as indented JSON, in the order of the file. Throws `BadRequestError` with the
 * position of a mistake, or of a value that a program would not get as it is written.
 */
export function parseSettingsDocument(text: string, file: string, options: SourceOptions): string {
  return convertSource(text, file, options, (source) => {
    const { contents, directives } = source.document;
    if (directives?.yaml.version === "1.1")
      source.fail(0, "a document is read as YAML 1.2. Remove %YAML 1.1, and write yes as true");
    if (!isMap(contents) && !isSeq(contents))
      source.fail(contents, 'expected a mapping, such as "name: value", or a list');
    return formatNode(source, contents, []);
  });
}

function formatNode(source: SourceFile, node: unknown, path: readonly string[]): string {
  if (isScalar(node)) {
    source.rejectTruncatedValue(path.join("/"), node);
    return formatScalar(source, node);
  }
  const formatChild = (child: unknown, name: string): string =>
    formatNode(source, source.resolve(child), [...path, name]);
  if (isSeq(node)) {
    const items = node.items.map((item, at) => formatChild(item, String(at)));
    return formatCollection("[]", items, path.length);
  }
  const members = Array.from(source.readMembers(node), ([name, value]) => {
    if (isIncompleteMark(name))
      source.fail(
        value,
        `the export is incomplete. Complete it, and remove ${INCOMPLETE_MARK_TITLE}`,
      );
    return `${formatText(source, value, name)}: ${formatChild(value, name)}`;
  });
  return formatCollection("{}", members, path.length);
}

function formatCollection(brackets: "[]" | "{}", items: readonly string[], depth: number): string {
  if (items.length === 0) return brackets;
  const newline = `\n${INDENT.repeat(depth)}`;
  const lines = items.map((item) => newline + INDENT + item);
  return `${brackets[0]}${lines.join()}${newline}${brackets[1]}`;
}

function formatScalar(source: SourceFile, node: Scalar): string {
  const text = String(node.value ?? "");
  const tag = node.tag?.slice(TAG_PREFIX.length);
  if (tag === "str" || (tag === undefined && node.type !== Scalar.PLAIN))
    return formatText(source, node, text);
  // A section whose lines are all commented out would remove that section of the lower layers.
  if (tag === undefined && text === "")
    source.fail(node, 'the value is missing. Remove its line, or write null, "", [] or {}');
  const candidates = SCALAR_TYPES.filter(([name]) => tag === undefined || name === tag);
  const [type] = candidates.find(([, pattern]) => pattern.test(text)) ?? [];
  if (type === "null" && (text === "~" || text === "")) return "null";
  if (type === "null" || type === "bool") return formatWord(source, node);
  if (type !== undefined) return formatNumber(source, node, type);
  if (tag === undefined) return formatText(source, node, text);
  return source.fail(node, `JSON cannot hold this value as !!${tag}. Remove the tag to store text`);
}

function formatWord(source: SourceFile, node: Scalar): string {
  const text = String(node.value);
  if (text === text.toLowerCase()) return text;
  return source.fail(
    node,
    "a program would get this word in lower case. Write it so, or quote it to store text",
  );
}

function formatText(source: SourceFile, node: unknown, text: string): string {
  if (/\p{Surrogate}/u.test(text))
    source.fail(node, "the text has half of a surrogate pair, which readers of JSON would replace");
  return JSON.stringify(text);
}

function formatNumber(source: SourceFile, node: Scalar, type: "int" | "float"): string {
  const text = String(node.value);
  const value = Number(text);
  const refuse = (problem: string): never =>
    source.fail(node, `${problem}. Quote it to store text`);
  if (type === "int" && /^[-+]?0\d/.test(text))
    refuse("a number with a leading zero is octal in some versions of YAML, and decimal in others");
  if (type === "int" && !Number.isSafeInteger(value))
    refuse("readers of JSON would round this integer, because it is beyond 2^53");
  if (!Number.isFinite(value)) refuse("JSON cannot hold an infinite number or .nan");
  if (value === 0 && /^[^eE]*[1-9]/.test(text))
    refuse("readers of JSON would round this number to 0");
  if (JSON_NUMBER.test(text)) return text;
  return source.fail(
    node,
    "JSON cannot keep the spelling of this number. Write it like 31, 0.5 or -2.0, or quote it to store text",
  );
}
