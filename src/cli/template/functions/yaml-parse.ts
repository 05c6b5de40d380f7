// Reads YAML with the types that go-yaml v2 gives to unquoted text, which neither the schema of
// YAML 1.1 nor that of 1.2 matches.
import { type Document, parseDocument, Scalar, visit } from "yaml";
import { joinWithLengthLimit } from "../../../lib/template/budget.ts";
import { fromTemplateBytes } from "../../../lib/template/bytes.ts";
import { formatTemplateValue } from "../../../lib/template/format.ts";
import {
  getGoTypeName,
  getTypedKey,
  isTemplateInteger,
  MixedKeyMap,
  TemplateFloat,
  type TemplateValue,
  ZeroValueMap,
} from "../../../lib/template/values.ts";
import { findInvalidBase64Offset } from "../../../lib/util/encoding/base64.ts";
import { formatLineAndColumn } from "../../../lib/util/encoding/text-file.ts";
import {
  exceedsYamlTokenLimit,
  MAX_YAML_TOKENS,
  parseWithoutStackTraces,
} from "../../../lib/util/encoding/yaml-size.ts";
import { runAllSteps } from "../../../lib/util/steps.ts";
import { toSmallestInteger } from "./numbers.ts";

const TAG_PREFIX = "tag:yaml.org,2002:";
/** The Go type that each tag requires. Text with any other tag stays text. */
const TAGGED_TYPES = new Map([
  ["int", "int"],
  ["float", "float64"],
  ["bool", "bool"],
  ["null", "nil"],
]);
const QUOTED_TEXT = /^("(\\.|[^"\\])*"|'(''|[^'])*')/s;
/** Each repair parses the whole text again. */
const MAX_REPAIRS = 32;
const INTEGER =
  /^([-+]?)(0[xX][\da-fA-F]{1,16}|0[oO]?[0-7]{1,22}|0[bB][01]{1,64}|0|[1-9]\d{0,19})$/;
const FLOAT = /^[-+]?(\.\d+|\d+(\.\d*)?)([eE][-+]?\d+)?$/;

/** Parses the first document. The error names a position, and quotes nothing. */
export function parseYaml(text: string): TemplateValue {
  if (text === "") return new ZeroValueMap();
  if (runAllSteps(exceedsYamlTokenLimit(text)))
    throw new Error(`the YAML exceeds the limit of ${MAX_YAML_TOKENS} tokens`);
  const document = parseLeniently(text);
  visit(document, {
    Scalar(_, node) {
      if (typeof node.value === "string") node.value = resolveScalar(node, node.value);
    },
  });
  try {
    return fromParsed(expandAliases(document));
  } catch (cause) {
    if (!(cause instanceof RangeError)) throw cause;
    throw new Error("the YAML nests too deeply, or an alias refers to its own parent", { cause });
  }
}

/** Also accepts quoted text whose further lines are not indented, which YAML 1.2 forbids. */
function parseLeniently(text: string, repairCount = 0): Document {
  const options = {
    schema: "failsafe",
    resolveKnownTags: false,
    merge: true,
    uniqueKeys: false,
  } as const;
  const document = parseWithoutStackTraces(() => parseDocument(text, options));
  const error = document.errors.find(({ code }) => code !== "MULTIPLE_DOCS");
  if (error === undefined) return document;
  const [offset] = error.pos;
  const canRepair = error.code === "MISSING_CHAR" && repairCount < MAX_REPAIRS;
  const repaired = canRepair ? indentQuotedText(text, document, offset) : text;
  if (repaired !== text) return parseLeniently(repaired, repairCount + 1);
  throw new Error(`invalid YAML at ${formatLineAndColumn(text, offset)}`);
}

/** Indents the lines of the quoted scalar that the parser has cut off at `end`, if there is one. */
function indentQuotedText(text: string, document: Document, end: number): string {
  let start = text.length;
  visit(document, {
    Scalar(_, { range }) {
      if (range?.[1] === end) start = Math.min(start, range[0]);
    },
  });
  const [quoted = ""] = QUOTED_TEXT.exec(text.slice(start)) ?? [];
  const newLine = `\n${" ".repeat(start - text.lastIndexOf("\n", start))}`;
  const indented = joinWithLengthLimit(quoted.split("\n"), newLine, String);
  return text.slice(0, start) + indented + text.slice(start + quoted.length);
}

function expandAliases(document: Document): unknown {
  try {
    return document.toJS({ mapAsMap: true });
  } catch (cause) {
    throw new Error("the YAML has an invalid alias or merge, or too many aliases", { cause });
  }
}

function resolveScalar(node: Scalar, text: string): TemplateValue {
  if (node.tag === undefined) return node.type === Scalar.PLAIN ? resolvePlainScalar(text) : text;
  const tag = node.tag.replace(TAG_PREFIX, "");
  if (tag === "binary") {
    if (findInvalidBase64Offset(text) !== undefined)
      throw new Error("a !!binary value is not base64");
    return fromTemplateBytes(Buffer.from(text, "base64"));
  }
  const type = TAGGED_TYPES.get(tag);
  if (type === undefined) return text;
  const value = resolvePlainScalar(text);
  if (tag === "float" && isTemplateInteger(value)) return new TemplateFloat(Number(value));
  if (getGoTypeName(value) !== type) throw new Error(`a value cannot be read as !!${tag}`);
  return value;
}

/** Returns the value of unquoted text. */
export function resolvePlainScalar(text: string): TemplateValue {
  if (/^(|~|null|Null|NULL)$/.test(text)) return undefined;
  if (/^([yY]|yes|Yes|YES|true|True|TRUE|on|On|ON)$/.test(text)) return true;
  if (/^([nN]|no|No|NO|false|False|FALSE|off|Off|OFF)$/.test(text)) return false;
  if (/^\.(nan|NaN|NAN)$/.test(text)) return new TemplateFloat(Number.NaN);
  if (/^[-+]?\.(inf|Inf|INF)$/.test(text))
    return new TemplateFloat(Number(text.replace(/\..*/, "Infinity")));
  const digits = /^[-+\d]/.test(text) ? text.replaceAll("_", "") : text;
  const [, sign, magnitude] = INTEGER.exec(digits) ?? [];
  if (magnitude !== undefined) {
    const value = BigInt(magnitude.replace(/^0(?=\d)/, "0o")) * (sign === "-" ? -1n : 1n);
    if (value >= -(2n ** 63n) && value < 2n ** 64n) return toSmallestInteger(value);
  }
  return FLOAT.test(digits) ? new TemplateFloat(Number(digits)) : text;
}

function fromParsed(value: unknown): TemplateValue {
  if (Array.isArray(value)) return value.map(fromParsed);
  // The cast is safe because the other values are strings, or come from `resolvePlainScalar`.
  if (!(value instanceof Map)) return (value ?? undefined) as TemplateValue;
  const map = new MixedKeyMap();
  for (const [parsedKey, member] of value) {
    const key = fromParsed(parsedKey);
    const text = formatTemplateValue(key);
    if (map.has(text) && getGoTypeName(getTypedKey(map, text)) !== getGoTypeName(key))
      throw new Error('two keys of the YAML differ only in their type, like 80 and "80"');
    if (key !== text) map.typedKeys.set(text, key);
    map.set(text, fromParsed(member));
  }
  return map;
}
