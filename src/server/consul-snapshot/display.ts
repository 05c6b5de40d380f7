import type { JsonValue } from "../../lib/util/json.ts";
import { convertMsgpackToJson, GoStructReader, unwrapConfigEntry } from "./fields.ts";
import type { ConsulRecord } from "./records.ts";

/** Returns a record's contents as `snapshot decode` prints them. */
export function formatConsulRecord({ type, value }: ConsulRecord): JsonValue {
  if (type === "ConfigEntry") return unwrapConfigEntry(value).toDisplayJson();
  if (typeof value === "string") return Buffer.from(value, "latin1").toString("base64");
  return value instanceof Map
    ? new GoStructReader(value).toDisplayJson()
    : convertMsgpackToJson(value);
}

/** Returns the key of a KV record, or `undefined` for any other record. */
export function getConsulRecordKey({ type, value }: ConsulRecord): string | undefined {
  return type === "KVS" ? new GoStructReader(value).text("Key") : undefined;
}
