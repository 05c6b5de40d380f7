import { utf8ToByteString } from "../../../lib/util/byte-string.ts";
import { type KvEntry, UPGRADE_HOLD_KEY } from "../../../model/index.ts";

/** Returns the hold as an entry that depends on no session, timer or index of another state. */
export function createUpgradeHold(previous?: KvEntry): KvEntry {
  const { value = utf8ToByteString(""), flags = 0n } = previous ?? {};
  const key = utf8ToByteString(UPGRADE_HOLD_KEY);
  return { key, value, flags, session: "", lockIndex: 0, createIndex: 1, modifyIndex: 1 };
}
