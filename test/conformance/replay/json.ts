export type JsonObject = Record<string, unknown>;

export function isObject(value: unknown): value is JsonObject {
  return value !== null && typeof value === "object" && !Array.isArray(value);
}

export function mapValues(
  object: object,
  map: (value: unknown, key: string) => unknown,
): JsonObject {
  return Object.fromEntries(Object.entries(object).map(([key, value]) => [key, map(value, key)]));
}

/** Applies `map` to every string value, at any depth. Keys are left unchanged. */
export function mapStrings(value: unknown, map: (text: string) => string): unknown {
  if (typeof value === "string") return map(value);
  if (Array.isArray(value)) return value.map((item) => mapStrings(item, map));
  return isObject(value) ? mapValues(value, (item) => mapStrings(item, map)) : value;
}

/** Serializes a value with its object keys sorted, for use as a sort key. */
export function canonicalJson(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(canonicalJson).join(",")}]`;
  if (!isObject(value)) return JSON.stringify(value) ?? "null";
  const fields = Object.keys(value)
    .sort()
    .map((key) => `${JSON.stringify(key)}:${canonicalJson(value[key])}`);
  return `{${fields.join(",")}}`;
}

export function compareText(a: string, b: string): number {
  return Number(a > b) - Number(a < b);
}

const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?/g;

/**
 * Parses JSON, or returns undefined if the text is not JSON. With `exactIntegers`, an integer
 * beyond 2^53 becomes the string `<int:DIGITS>`.
 */
export function tryParseJson(text: string, { exactIntegers = false } = {}): unknown {
  const quoteIfUnsafe = (token: string): string => {
    const number = Number(token);
    return Number.isInteger(number) && !Number.isSafeInteger(number) ? `"<int:${token}>"` : token;
  };
  try {
    return JSON.parse(exactIntegers ? text.replace(STRING_OR_NUMBER, quoteIfUnsafe) : text);
  } catch {
    return undefined;
  }
}

export function escapeRegExp(text: string): string {
  return text.replace(/[.*+?^${}()|[\]\\]/g, "\\$&");
}
