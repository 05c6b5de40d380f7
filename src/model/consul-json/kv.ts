import { type ByteString, byteStringToBase64 } from "../../lib/util/byte-string.ts";
import { quoteJsonBytes } from "../../lib/util/json.ts";
import type { KvEntry } from "../kv.ts";
import { writeJsonList } from "./write.ts";

/**
 * Encodes a KV entry as Consul 1.8.7 does. The JSON is built by hand because this is the hottest
 * encoding path.
 */
export function writeKvEntry(entry: KvEntry, withValue = true): string {
  const value =
    !withValue || entry.value.length === 0 ? "null" : `"${byteStringToBase64(entry.value)}"`;
  const session = entry.session === "" ? "" : `"Session":"${entry.session}",`;
  return `{"LockIndex":${entry.lockIndex},"Key":${quoteJsonBytes(entry.key)},"Flags":${entry.flags},"Value":${value},${session}"CreateIndex":${entry.createIndex},"ModifyIndex":${entry.modifyIndex}}`;
}

/** Encodes a list that contains a single entry. */
export const writeSingleKvEntryList = memoizeLastEncoding(
  (entry: KvEntry) => `[${writeKvEntry(entry)}]`,
);

export function writeKvKeyList(keys: readonly ByteString[]): string {
  return writeJsonList(keys, quoteJsonBytes);
}

/**
 * Memoizes only the last result of an encoder, by object identity. Use it when there are too many
 * values to cache each one.
 */
function memoizeLastEncoding<T extends object>(write: (value: T) => string): (value: T) => string {
  let last: { readonly value: T; readonly text: string } | undefined;
  return (value) => {
    if (last?.value !== value) last = { value, text: write(value) };
    return last.text;
  };
}
