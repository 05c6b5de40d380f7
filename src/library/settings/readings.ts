// Lists the values that stored text can stand for. `kv apply` stores a scalar as YAML spells it,
// without its quotes, and a list as JSON.
import { isUtf8 } from "node:buffer";

interface Readings {
  readonly first: unknown;
  /** Is `undefined` if the value has only one reading. */
  readonly second: unknown;
  /** Replaces `first` for a function, which cannot ask for another reading. */
  readonly forFunction?: unknown;
  /** Set if `first` is the text of a key, and `second` is a value that prints as that text. */
  readonly isExact?: boolean;
}

export type ReadingChooser = (path: string, readings: Readings) => unknown;

/** Excludes leading zeros, which mean octal in YAML 1.1 and decimal in YAML 1.2. */
const YAML_NUMBER = /^([-+]?(\.\d+|(0|[1-9]\d*)(\.\d*)?)(e[-+]?\d+)?|0x[\da-f]+|0o[0-7]+)$/i;
const JSON_STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|(-?\d[\d.eE+-]*)/g;

/** Decodes a stored value. `choose` selects its reading, and that of each scalar within it. */
export function readValue(bytes: Buffer, path: string, choose: ReadingChooser): unknown {
  if (!isUtf8(bytes)) return Buffer.from(bytes);
  const text = bytes.toString();
  const parsed = /^\s*["[{]/.test(text) ? tryParseJson(text) : parseScalar(text);
  const isNull = parsed === null && text.trim() !== "";
  const isScalar = typeof parsed === "number" || typeof parsed === "boolean";
  const readings =
    isNull || Array.isArray(parsed)
      ? { first: parsed, second: text, forFunction: parsed ?? text }
      : { first: text, second: parsed, isExact: isScalar && String(parsed) === text };
  const value = choose(path, readings);
  if (typeof value !== "object" || value === null) return value;
  const quoted = text.replace(JSON_STRING_OR_NUMBER, (all, number) => (number ? `"${all}"` : all));
  return readJson(value, JSON.parse(quoted), path, choose);
}

/** Reads a part of a JSON value. `spelled` is the same part, with its numbers as their text. */
function readJson(value: unknown, spelled: unknown, path: string, choose: ReadingChooser): unknown {
  if (value === null) return null;
  if (typeof value !== "object") return choose(path, listJsonReadings(value, String(spelled)));
  const readChild = (child: unknown, name: string | number): unknown =>
    readJson(child, (spelled as Record<string, unknown>)[name], `${path}/${name}`, choose);
  if (Array.isArray(value)) return value.map(readChild);
  return Object.fromEntries(
    Object.entries(value).map(([name, child]) => [name, readChild(child, name)]),
  );
}

function listJsonReadings(value: unknown, text: string): Readings {
  const parsed = parseScalar(text);
  if (typeof value === "string" || parsed === undefined) return { first: text, second: parsed };
  if (String(value) === text) return { first: value, second: text };
  // A schema that converts a number such as 1.10 to text would lose its spelling.
  return { first: text, second: value, forFunction: value };
}

/** Parses a null, a boolean or a number. Returns `undefined` for an integer that would be rounded. */
function parseScalar(stored: string): null | boolean | number | undefined {
  const text = stored.trim().toLowerCase();
  if (["", "~", "null"].includes(text)) return null;
  if (text === "true" || text === "false") return text === "true";
  if (!YAML_NUMBER.test(text)) return undefined;
  const hasExponent = text.includes("e") && !text.startsWith("0x");
  const limit = hasExponent ? Number.MAX_VALUE : Number.MAX_SAFE_INTEGER;
  return Math.abs(Number(text)) <= limit ? Number(text) : undefined;
}

function tryParseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}
