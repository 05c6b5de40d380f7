import { streamArchiveState } from "../snapshot-archive/index.ts";
import { GoStructReader } from "./fields.ts";
import { readConsulRecords } from "./records.ts";

/**
 * Returns the keys in Consul's archive that the end of a session may have released or deleted. The
 * archive does not say which of them are under a lock delay. Awaits `pause` regularly.
 */
export async function listFreedKeys(
  archive: AsyncIterable<Uint8Array>,
  pause: () => Promise<void>,
): Promise<readonly string[]> {
  const keys: string[] = [];
  await streamArchiveState(archive, async (state) => {
    for await (const records of readConsulRecords(state)) {
      for (const { type, value } of records) {
        if (type !== "KVS" && type !== "Tombstone") continue;
        const entry = new GoStructReader(value);
        const isReleased = entry.index("LockIndex") > 0 && entry.bytes("Session") === "";
        if (isReleased || type === "Tombstone") keys.push(entry.text("Key"));
      }
      await pause();
    }
  });
  return keys;
}
