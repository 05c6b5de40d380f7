import { byteStringToBase64, byteStringToUtf8 } from "../../lib/util/byte-string.ts";
import { decodeMsgpack } from "../../lib/util/encoding/msgpack.ts";
import type { JsonValue } from "../../lib/util/json.ts";
import type { SnapshotRecord } from "./snapshot-format.ts";
import { decodeKvRecord } from "./tables/kv-record.ts";

/**
 * Returns a record's contents as JSON, with binary data in base64. KV entries use the same field
 * names as the HTTP API.
 */
export function formatSnapshotRecord({ name, body }: SnapshotRecord): JsonValue {
  if (name !== "kv") return toJson(decodeMsgpack(body));
  const entry = decodeKvRecord(body);
  return {
    Key: byteStringToUtf8(entry.key),
    Value: byteStringToBase64(entry.value),
    Flags: entry.flags,
    Session: entry.session,
    LockIndex: entry.lockIndex,
    CreateIndex: entry.createIndex,
    ModifyIndex: entry.modifyIndex,
    ...(entry.expiresAfterMs !== undefined && { ExpiresAfterMs: entry.expiresAfterMs }),
  };
}

/** Returns the key of a KV record, or `undefined` for any other record. */
export function getSnapshotRecordKey({ name, body }: SnapshotRecord): string | undefined {
  return name === "kv" ? byteStringToUtf8(decodeKvRecord(body).key) : undefined;
}

function toJson(value: unknown): JsonValue {
  if (value instanceof Uint8Array) return Buffer.from(value).toString("base64");
  if (Array.isArray(value)) return value.map(toJson);
  if (typeof value === "object" && value !== null)
    return Object.fromEntries(Object.entries(value).map(([name, each]) => [name, toJson(each)]));
  return (value ?? null) as JsonValue;
}
