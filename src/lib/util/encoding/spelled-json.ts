// JSON whose numbers keep their spelling, so that the version `1.10` is not printed as `1.1`.
import { parseSingleJsonValue } from "./json-parse.ts";

/** A number with a fraction or an exponent, or `-0`. Any other has only one spelling in JSON. */
export class SpelledNumber {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** Like `parseSingleJsonValue`, but the result has a `SpelledNumber` for each such number. */
export function parseSpelledJson(text: string): unknown {
  return parseSingleJsonValue(text, (literal) => new SpelledNumber(literal));
}

/** Writes compact JSON. Unlike `writeJson`, it leaves the `&` of a URL readable. */
export function formatSpelledJson(value: unknown): string {
  if (value instanceof SpelledNumber) return value.text;
  if (typeof value === "string") return JSON.stringify(value);
  if (typeof value !== "object" || value === null) return String(value);
  if (Array.isArray(value)) return `[${value.map(formatSpelledJson).join()}]`;
  const members = Object.entries(value).map(
    ([name, member]) => `${JSON.stringify(name)}:${formatSpelledJson(member)}`,
  );
  return `{${members.join()}}`;
}

/** Copies a value into plain objects, with JavaScript's numbers in place of spelled ones. */
export function dropSpelling(value: unknown): unknown {
  if (value instanceof SpelledNumber) return Number(value.text);
  if (typeof value !== "object" || value === null || Buffer.isBuffer(value)) return value;
  if (Array.isArray(value)) return value.map(dropSpelling);
  const members = Object.entries(value).map(([name, member]) => [name, dropSpelling(member)]);
  return Object.fromEntries(members);
}
