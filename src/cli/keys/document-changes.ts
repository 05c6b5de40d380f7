// Compares two stored values as JSON documents.
import { isUtf8 } from "node:buffer";
import { JsonSyntaxError } from "../../lib/util/encoding/json-parse.ts";
import { formatSpelledJson, parseSpelledJson } from "../../lib/util/encoding/spelled-json.ts";
import { listPathChanges, type PathChange } from "../../lib/util/path-changes.ts";

/** A change whose values are JSON text. */
export interface DocumentChange extends PathChange {
  readonly before: string | undefined;
  readonly after: string | undefined;
}

/**
 * Lists the differences of two values, either of which can be absent. The list is empty if one is
 * neither a JSON object nor an array, or if they differ only in format.
 */
export function listDocumentChanges(
  before: Buffer | undefined,
  after: Buffer | undefined,
): readonly DocumentChange[] {
  try {
    if (![before, after].every((value) => value === undefined || isDocument(value))) return [];
    const [from, to] = [before, after].map((value) => value && parseSpelledJson(`${value}`));
    const changes = listPathChanges(from, to).map((change) => ({
      ...change,
      before: change.before === undefined ? undefined : formatSpelledJson(change.before),
      after: change.after === undefined ? undefined : formatSpelledJson(change.after),
    }));
    // Two spelled numbers are different objects even if they have the same text.
    return changes.filter((change) => change.before !== change.after);
  } catch (error) {
    if (error instanceof JsonSyntaxError || error instanceof RangeError) return [];
    throw error;
  }
}

export function isDocument(value: Buffer): boolean {
  return isUtf8(value) && /^\s*[[{]/.test(value.toString());
}
