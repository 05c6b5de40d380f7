// Names the rows and the versions of a list by their contents. A name therefore means the same on
// every server, for every token, and after a restore.
import { hash } from "node:crypto";
import { encodeMsgpackBorrowed } from "../util/encoding/msgpack.ts";

/** A row's hash has 96 bits, in Base64. */
export const ROW_HASH_LENGTH = 16;
/** The longest list that has versions. Comparing two of this length takes about 10 ms. */
export const MAX_VERSIONED_ROWS = 65_536;

export interface RowHash {
  readonly hash: string;
  /** The approximate size of the row in a message. */
  readonly bytes: number;
}

export function hashRow(row: unknown): RowHash {
  const encoded = encodeMsgpackBorrowed(sortMembers(row));
  const digest = hash("sha256", encoded, "base64").slice(0, ROW_HASH_LENGTH);
  return { hash: digest, bytes: encoded.length };
}

/**
 * Sorts the members of objects and drops undefined ones, because decoding does not preserve them.
 */
function sortMembers(value: unknown): unknown {
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return value;
  if (Array.isArray(value)) return ["list", ...value.map(sortMembers)];
  const members: unknown[] = ["object"];
  for (const name of Object.keys(value).sort()) {
    const member: unknown = Reflect.get(value, name);
    if (member !== undefined) members.push(name, sortMembers(member));
  }
  return members;
}

/** Returns the version of a list, from the joined hashes of its rows. */
export function getListVersion(rowHashes: string): string {
  return hash("sha256", rowHashes, "base64");
}

export function splitRowHashes(rowHashes: string): string[] {
  return Array.from({ length: Math.floor(rowHashes.length / ROW_HASH_LENGTH) }, (_, at) =>
    rowHashes.slice(at * ROW_HASH_LENGTH, (at + 1) * ROW_HASH_LENGTH),
  );
}
