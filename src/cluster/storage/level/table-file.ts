import { getErrorMessage } from "../../../lib/util/errors.ts";
import { computeCrc32c, maskCrc32c } from "./crc32c.ts";
import { VarintReader } from "./varint.ts";

/*
 * A LevelDB table (doc/table_format.md) is a sequence of blocks, each followed by a type (u8) and a
 * checksum (u32). The last 48 bytes are the footer, which points to the index block. The index
 * block points to the data blocks.
 */
const FOOTER_BYTES = 48;
const TRAILER_BYTES = 5;
const MAGIC_LOW = 0x8b80_fb57;
const MAGIC_HIGH = 0xdb47_7524;

/**
 * Verifies every block of a table. Returns a description of the damage, or `undefined` if it is
 * intact.
 */
export function verifySstable(file: Buffer): string | undefined {
  try {
    for (const [offset, size] of readIndex(file)) readBlock(file, offset, size);
    return undefined;
  } catch (error) {
    return getErrorMessage(error);
  }
}

/** Yields the keys and values of a table's intact blocks. Each key ends with LevelDB's own tag. */
export function* salvageSstable(file: Buffer): Generator<readonly [Buffer, Buffer]> {
  for (const [offset, size] of attempt(() => readIndex(file)) ?? findBlocks(file))
    yield* attempt(() => [...readRows(readBlock(file, offset, size))]) ?? [];
}

/** Returns `undefined` if `read` throws, which is how the parsers in this file report damage. */
function attempt<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

type BlockHandle = readonly [offset: number, size: number];

function readIndex(file: Buffer): readonly BlockHandle[] {
  if (file.length < FOOTER_BYTES) throw new Error("it is cut off");
  const footer = file.subarray(file.length - FOOTER_BYTES);
  if (footer.readUInt32LE(40) !== MAGIC_LOW || footer.readUInt32LE(44) !== MAGIC_HIGH)
    throw new Error("its end is damaged");
  const handles = new VarintReader(footer);
  // The first block lists the filter blocks, and the second the data blocks.
  const [filters = [], blocks = []] = [0, 1].map(() =>
    [...readRows(readBlock(file, handles.number(), handles.number()))].map(([, value]) => {
      const handle = new VarintReader(value);
      return [handle.number(), handle.number()] as const;
    }),
  );
  for (const [offset, size] of filters) readBlock(file, offset, size);
  return blocks;
}

/** Finds the leading blocks of a table without its index: a block ends where its checksum follows. */
function* findBlocks(file: Buffer): Generator<BlockHandle> {
  let start = 0;
  let crc = 0;
  for (let at = 0; at + TRAILER_BYTES <= file.length; at++) {
    crc = computeCrc32c(file.subarray(at, at + 1), crc);
    if (file[at] !== 0 || maskCrc32c(crc) !== file.readUInt32LE(at + 1)) continue;
    yield [start, at - start];
    start = at + TRAILER_BYTES;
    at = start - 1;
    crc = 0;
  }
}

function readBlock(file: Buffer, offset: number, size: number): Buffer {
  if (offset + size + TRAILER_BYTES > file.length)
    throw new Error(`the block at byte ${offset} is cut off`);
  const checked = file.subarray(offset, offset + size + 1);
  if (maskCrc32c(computeCrc32c(checked)) !== file.readUInt32LE(offset + size + 1))
    throw new Error(`the block at byte ${offset} fails its checksum`);
  return checked.subarray(0, size);
}

/** Yields a block's keys and values. A key is stored without the prefix that the previous one has. */
function* readRows(block: Buffer): Generator<readonly [Buffer, Buffer]> {
  const restarts = block.readUInt32LE(block.length - 4);
  const reader = new VarintReader(block.subarray(0, block.length - 4 - 4 * restarts));
  let key = Buffer.alloc(0);
  while (!reader.ended) {
    const [sharedBytes, keyBytes, valueBytes] = [reader.number(), reader.number(), reader.number()];
    key = Buffer.concat([key.subarray(0, sharedBytes), reader.bytes(keyBytes)]);
    yield [key, reader.bytes(valueBytes)];
  }
}
