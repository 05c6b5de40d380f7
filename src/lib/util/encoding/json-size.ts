import { KvorumError } from "../errors.ts";

/**
 * Maximum objects and arrays in a request body, and maximum values of any kind. A parsed `{}` takes
 * 50 times the memory of its text, so a limit on bytes is not enough. A Kubernetes object of the
 * largest size has about 85,000 objects, most of them in `managedFields`.
 */
export const MAX_JSON_CONTAINERS = 100_000;
export const MAX_JSON_VALUES = 250_000;

const QUOTE = 0x22;
const COMMA = 0x2c;
const OPEN_BRACKET = 0x5b;
const BACKSLASH = 0x5c;
const OPEN_BRACE = 0x7b;

/**
 * Counts the values of a JSON document without parsing it. Throws an error with code `too-large` if
 * there are too many. Invalid JSON is left to the parser.
 */
export function checkJsonValueCount(json: Uint8Array): void {
  if (json.length <= MAX_JSON_CONTAINERS) return;
  let containers = 0;
  let commas = 0;
  let isInString = false;
  for (let at = 0; at < json.length; at++) {
    const byte = json[at];
    if (byte === QUOTE) isInString = !isInString;
    else if (isInString) at += byte === BACKSLASH ? 1 : 0;
    else if (byte === COMMA) commas += 1;
    else if (byte === OPEN_BRACE || byte === OPEN_BRACKET) containers += 1;
  }
  if (containers <= MAX_JSON_CONTAINERS && commas < MAX_JSON_VALUES) return;
  const limit =
    containers > MAX_JSON_CONTAINERS
      ? `${MAX_JSON_CONTAINERS} objects and arrays`
      : `${MAX_JSON_VALUES} values`;
  throw new KvorumError("too-large", `The JSON has more than ${limit}; send less in one request`);
}
