import { parseGoBool, quoteGoString } from "../../../../lib/util/encoding/go-quote.ts";
import { createBadRequestError } from "../../../orchestrator/index.ts";
import type { RoutedRequest } from "./request-context.ts";

/**
 * Parses a lenient boolean parameter: any value except empty, `0`, `no`, `false` and `none` is
 * true.
 */
export function parseLenientBoolParam({ query }: RoutedRequest, name: string): boolean {
  return !["", "0", "no", "false", "none"].includes((query.get(name) ?? "").trim().toLowerCase());
}

/** Parses a boolean parameter with `parseGoBool`. A missing parameter is false. */
export function parseStrictBoolParam({ query }: RoutedRequest, name: string): boolean {
  const text = query.get(name) ?? "";
  const value = text === "" ? false : parseGoBool(text);
  if (value === undefined)
    throw createBadRequestError(
      `invalid value for ${name}: ${text}: strconv.ParseBool: parsing ${quoteGoString(text)}: invalid syntax`,
    );
  return value;
}

/**
 * Parses the `version` parameter, the object version that an update is based on. Throws a 400 error
 * if it is not a number.
 */
export function parseVersionParam({ query }: RoutedRequest, what: string): number {
  const text = query.get("version") ?? "";
  const problem = /^\d+$/.test(text)
    ? BigInt(text.slice(0, 21)) >= 2n ** 64n
      ? "value out of range"
      : undefined
    : "invalid syntax";
  if (problem !== undefined)
    throw createBadRequestError(
      `invalid ${what} version '${text}': strconv.ParseUint: parsing ${quoteGoString(text)}: ${problem}`,
    );
  return Number(text);
}

/** Returns the word that matches the input, ignoring case. Throws a bad request error if none does. */
export function parseEnum<W extends string>(
  words: readonly W[],
  input: string | undefined,
  what: string,
): W {
  const word = words.find((known) => known === input?.toLowerCase());
  if (word === undefined)
    throw createBadRequestError(`invalid ${what}: ${JSON.stringify(input ?? "")}`);
  return word;
}
