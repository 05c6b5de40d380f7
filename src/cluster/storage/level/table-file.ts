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
  if (file.length < FOOTER_BYTES) return "it is cut off";
  const footer = file.subarray(file.length - FOOTER_BYTES);
  if (footer.readUInt32LE(40) !== MAGIC_LOW || footer.readUInt32LE(44) !== MAGIC_HIGH)
    return "its end is damaged";
  try {
    const handles = new VarintReader(footer);
    readBlock(file, handles.number(), handles.number());
    const index = readBlock(file, handles.number(), handles.number());
    for (const [offset, size] of blockHandles(index)) readBlock(file, offset, size);
    return undefined;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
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

/** Yields the offset and size of each data block listed in an index block, skipping the keys. */
function* blockHandles(block: Buffer): Generator<readonly [number, number]> {
  const restarts = block.readUInt32LE(block.length - 4);
  const entries = block.subarray(0, block.length - 4 - 4 * restarts);
  const reader = new VarintReader(entries);
  while (!reader.ended) {
    reader.number(); // bytes shared with the previous key
    const keyBytes = reader.number();
    const valueBytes = reader.number();
    reader.bytes(keyBytes);
    const value = new VarintReader(reader.bytes(valueBytes));
    yield [value.number(), value.number()];
  }
}
