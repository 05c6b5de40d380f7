import { join } from "node:path";
import { crc32 } from "node:zlib";
import type { FileSystem } from "../../../lib/platform/index.ts";
import { asLogIndex, asTerm } from "../../../lib/util/ids.ts";
import type { LogPosition, SnapshotMeta } from "../../raft/index.ts";
import { openDamagedFile, type RangeReader } from "../encryption/damaged-files.ts";
import type { DataKeyring } from "../encryption/data-keys.ts";
import { decodeStoredSnapshot, type StoredSnapshot } from "../snapshot-meta.ts";

/** The bit-reversed polynomial of zlib's CRC-32. */
const CRC32_POLYNOMIAL = 0xedb8_8320;

export interface FoundSnapshot extends LogPosition {
  readonly path: string;
  /** `undefined` if `meta.json` is damaged. The content cannot be verified then. */
  readonly meta: SnapshotMeta | undefined;
  /** Equal for two snapshots only if they were written with the same bytes. */
  readonly contentId: string | undefined;
  read(): Promise<SnapshotContent>;
}

export interface SnapshotContent {
  /** The blocks of the state in order, with `undefined` for each damaged one. */
  readonly blocks: readonly (Buffer | undefined)[];
  /** The number of blocks in which the checksum has located a single wrong bit. */
  readonly correctedBits: number;
}

/** Lists the snapshots of a data directory, including those that were set aside as damaged. */
export async function findSnapshots(
  files: FileSystem,
  dataDir: string,
  keys: DataKeyring,
): Promise<FoundSnapshot[]> {
  const parent = join(dataDir, "raft", "snapshots");
  const found: FoundSnapshot[] = [];
  for (const name of await files.list(parent)) {
    const [, term, index] = /^(?:damaged-)?(\d+)-(\d+)-\d+$/.exec(name) ?? [];
    if (index === undefined) continue;
    const path = join(parent, name);
    const open = (file: string): Promise<RangeReader> =>
      openDamagedFile(files, join(path, file), keys);
    const stored = await open("meta.json")
      .then((read) => read(0, Number.POSITIVE_INFINITY))
      .then(decodeStoredSnapshot)
      .catch(() => undefined);
    found.push({
      path,
      term: asTerm(Number(term)),
      index: asLogIndex(Number(index)),
      meta: stored?.meta,
      contentId: stored && `${index}-${stored.sizeBytes}-${crc32(stored.blockCrcs.join())}`,
      read: async () => readBlocks(await open("state.bin"), stored),
    });
  }
  return found;
}

/** Reads each block into a buffer of its own, so that it can be released once it is decoded. */
async function readBlocks(
  read: RangeReader,
  stored: StoredSnapshot | undefined,
): Promise<SnapshotContent> {
  if (stored === undefined)
    return { blocks: [await read(0, Number.POSITIVE_INFINITY)], correctedBits: 0 };
  const blocks: (Buffer | undefined)[] = [];
  let correctedBits = 0;
  for (const [number, crc] of stored.blockCrcs.entries()) {
    const start = number * stored.blockBytes;
    const end = Math.min(stored.sizeBytes, start + stored.blockBytes);
    const block = await read(start, end);
    if (block.length < end - start) blocks.push(undefined);
    else if (crc32(block) === crc) blocks.push(block);
    else {
      const corrected = correctSingleBit(block, crc);
      if (corrected !== undefined) correctedBits++;
      blocks.push(corrected);
    }
  }
  return { blocks, correctedBits };
}

/**
 * Returns a copy of the block in which flipping one bit gives the expected checksum, if there is
 * such a bit. A CRC is linear, so the difference between two checksums depends only on the bit's
 * distance from the end. Other damage to a block of 256 KiB has such a bit in 1 of 2,048 cases.
 */
function correctSingleBit(block: Buffer, expected: number): Buffer | undefined {
  const difference = crc32(block) ^ expected;
  let effect = 1;
  for (let bit = block.length * 8 - 1; bit >= 0; bit--) {
    effect = effect & 1 ? (effect >>> 1) ^ CRC32_POLYNOMIAL : effect >>> 1;
    if (effect !== difference) continue;
    const corrected = Buffer.from(block);
    corrected[bit >> 3] = (block[bit >> 3] ?? 0) ^ (1 << (bit & 7));
    return corrected;
  }
  return undefined;
}
