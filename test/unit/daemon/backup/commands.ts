import { LOG_VERSION } from "../../../../src/model/index.ts";
import { encodeCommand, type StateStore } from "../../../../src/server/state/index.ts";
import { bytes, key } from "../../server/state/harness.ts";

export const EPOCH = "0123456789ab";

export function raiseVersion(epoch = EPOCH): Uint8Array {
  return encodeCommand({ type: "version.raise", body: { version: LOG_VERSION, epoch } });
}

export function put(name: string, value = "v", timeMs = 1_000, sequence?: number): Uint8Array {
  const body = { verb: "set", key: key(name), value: bytes(value), flags: 0n } as const;
  const id = { kind: "slot", writer: "w".repeat(16), epoch: EPOCH, index: 1 } as const;
  const claim = sequence === undefined ? undefined : { id: { ...id, sequence }, note: "" };
  return encodeCommand({ type: "kv.write", body }, LOG_VERSION, { timeMs, writer: "", claim });
}

export function listKeys(state: StateStore): string[] {
  return [...state.tables.kv.rows.entries()].map(([name]) => name);
}
