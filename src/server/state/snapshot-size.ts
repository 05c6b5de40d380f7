import { checkMsgpack } from "../../lib/util/encoding/msgpack-check.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { SNAPSHOT_CHUNK_BYTES } from "./limits.ts";
import { SnapshotLoader } from "./snapshot.ts";
import { type SnapshotRecord, SnapshotRecordReader } from "./snapshot-format.ts";
import { StateTables } from "./tables/tables.ts";

/**
 * Returns the `sizeBytes` of the state in a snapshot, holding the rows of only one chunk at a time.
 * Stops as soon as the size exceeds `limitBytes`, and then returns the size so far. Throws
 * `KvorumError` with code `corrupt`.
 */
export async function measureSnapshot(
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  { limitBytes, pause }: { readonly limitBytes: number; readonly pause: () => Promise<void> },
): Promise<number> {
  const tables = new StateTables();
  const empty = tables.save();
  const loader = new SnapshotLoader(tables);
  const reader = new SnapshotRecordReader();
  let bytes = 0;
  for await (const chunk of chunks) {
    for (const record of reader.push(chunk)) {
      checkValueCount(record);
      loader.add(record);
    }
    bytes += tables.sizeBytes;
    for (const staged of loader.staged.splice(0)) bytes += staged.bytes.length;
    tables.rollBack(empty);
    if (bytes + reader.pendingBytes > limitBytes) return bytes + reader.pendingBytes;
    await pause();
  }
  loader.finish(reader.pendingBytes);
  return bytes;
}

/** Refuses a record whose decoding would exhaust the heap before its size can be measured. */
function checkValueCount({ name, body }: SnapshotRecord): void {
  // KV records are not MessagePack, and a small record cannot hold enough values.
  if (name === "kv" || body.length < SNAPSHOT_CHUNK_BYTES || !checkMsgpack(body).isOversized)
    return;
  throw new KvorumError("corrupt", `Cannot read snapshot: a ${name} record has too many values`);
}
