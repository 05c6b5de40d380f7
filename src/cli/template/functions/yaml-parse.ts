// Reads YAML with the types that go-yaml v2 gives to unquoted text, which neither the schema of
// YAML 1.1 nor that of 1.2 matches.
import { parseDocument, Scalar, visit } from "yaml";
import { formatTemplateValue } from "../../../lib/template/format.ts";
import { TemplateFloat, type TemplateValue, ZeroValueMap } from "../../../lib/template/values.ts";
import { formatLineAndColumn } from "../../../lib/util/encoding/text-file.ts";
import {
  exceedsYamlTokenLimit,
  MAX_YAML_TOKENS,
  parseWithoutStackTraces,
} from "../../../lib/util/encoding/yaml-size.ts";
import { runAllSteps } from "../../../lib/util/steps.ts";
import { toSmallestInteger } from "./numbers.ts";

const STRING_TAG = "tag:yaml.org,2002:str";
const INTEGER =
  /^([-+]?)(0[xX][\da-fA-F]{1,16}|0[oO]?[0-7]{1,22}|0[bB][01]{1,64}|0|[1-9]\d{0,18})$/;
const FLOAT = /^[-+]?(\.\d+|\d+(\.\d*)?)([eE][-+]?\d+)?$/;

/** Parses the first document. The error names a position, and quotes nothing. */
export function parseYaml(text: string): TemplateValue {
  if (text === "") return new ZeroValueMap();
  if (runAllSteps(exceedsYamlTokenLimit(text)))
    throw new Error(`the YAML exceeds the limit of ${MAX_YAML_TOKENS} tokens`);
  const options = { schema: "failsafe", merge: true, uniqueKeys: false } as const;
  const document = parseWithoutStackTraces(() => parseDocument(text, options));
  const error = document.errors.find(({ code }) => code !== "MULTIPLE_DOCS");
  if (error !== undefined)
    throw new Error(`invalid YAML at ${formatLineAndColumn(text, error.pos[0])}`);
  visit(document, {
    Scalar(_, node) {
      if (node.type === Scalar.PLAIN && node.tag !== STRING_TAG && typeof node.value === "string")
        node.value = resolvePlainScalar(node.value);
    },
  });
  try {
    return fromParsed(document.toJS({ mapAsMap: true }));
  } catch (cause) {
    throw new Error("the YAML has an invalid alias or merge, or too many aliases", { cause });
  }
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
  if (magnitude === undefined) return FLOAT.test(digits) ? new TemplateFloat(Number(digits)) : text;
  const value = BigInt(magnitude.replace(/^0(?=\d)/, "0o"));
  return toSmallestInteger(sign === "-" ? -value : value);
}

function fromParsed(value: unknown): TemplateValue {
  if (Array.isArray(value)) return value.map(fromParsed);
  // The cast is safe because the other values are strings, or come from `resolvePlainScalar`.
  if (!(value instanceof Map)) return (value ?? undefined) as TemplateValue;
  const map = new ZeroValueMap();
  for (const [key, member] of value)
    map.set(formatTemplateValue(fromParsed(key)), fromParsed(member));
  return map;
}
