import { goQuote } from "../../lib/util/go-quote.ts";
import type { Call } from "./call.ts";
import { badRequest } from "./fault.ts";

const TRUE = new Set(["1", "t", "T", "TRUE", "true", "True"]);
const FALSE = new Set(["0", "f", "F", "FALSE", "false", "False"]);

/** Go's `strconv.ParseBool`; `undefined` where it fails. */
export function parseBool(text: string): boolean | undefined {
  return TRUE.has(text) ? true : FALSE.has(text) ? false : undefined;
}

/** A switch of the kind that is on unless it says otherwise: empty, `0`, `no`, `false` and `none` are off. */
export function looseFlag({ query }: Call, name: string): boolean {
  return !["", "0", "no", "false", "none"].includes((query.get(name) ?? "").trim().toLowerCase());
}

/** A switch that is on or off as `parseBool` reads it, and off where it is missing. */
export function strictFlag({ query }: Call, name: string): boolean {
  const text = query.get(name) ?? "";
  const value = text === "" ? false : parseBool(text);
  if (value === undefined) throw badRequest(`invalid value for ${name}: ${text}: strconv.ParseBool: parsing ${goQuote(text)}: invalid syntax`);
  return value;
}

/** The version of an object that a change was made on. `fault` makes the answer to what is no number. */
export function versionOf({ query }: Call, what: string): number {
  const text = query.get("version") ?? "";
  const fault = /^\d+$/.test(text) ? (BigInt(text.slice(0, 21)) >= 2n ** 64n ? "value out of range" : undefined) : "invalid syntax";
  if (fault !== undefined) throw badRequest(`invalid ${what} version '${text}': strconv.ParseUint: parsing ${goQuote(text)}: ${fault}`);
  return Number(text);
}
