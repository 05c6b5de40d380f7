// Encodes POSIX (pax) headers, with GNU tar's sparse format 1.0. The tar-stream package supports
// neither sparse files nor names that are not UTF-8.
import { BLOCK_BYTES, countStoredBytes, type Entry, getPadding } from "./entry.ts";

/** The offset and length of each field of a header block. */
export const FIELDS = {
  name: [0, 100],
  mode: [100, 8],
  uid: [108, 8],
  gid: [116, 8],
  size: [124, 12],
  mtime: [136, 12],
  checksum: [148, 8],
  type: [156, 1],
  target: [157, 100],
  magic: [257, 8],
  prefix: [345, 155],
} as const;
export type Field = readonly [offset: number, length: number];

export const POSIX_MAGIC = "ustar\x0000";
export const XATTR_PREFIX = "SCHILY.xattr.";
export const NS_PER_SECOND = 1_000_000_000n;
/**
 * The pax comments on the first and last entry of an export. tar's own end marker consists of zeros,
 * so it cannot be told from the unwritten part of a file. Other programs ignore comments.
 */
export const EXPORT_MARKS = {
  start: "start of kvorum export",
  /** Precedes the end if the files are not all from one moment. */
  inconsistent: "files changed during kvorum export",
  end: "end of kvorum export",
} as const;

const TYPE_FLAGS = { file: "0", link: "1", symlink: "2", device: "3", directory: "5", fifo: "6" };

/** Returns all bytes that precede an entry's data. */
export function encodeHeader(entry: Entry, comment?: string): Buffer {
  const records = new Map<string, string>(comment === undefined ? [] : [["comment", comment]]);
  const block = Buffer.alloc(BLOCK_BYTES);
  const putText = (field: Field, key: string, text: string): void => {
    if (text.length > field[1]) records.set(key, text);
    block.write(text, field[0], field[1], "latin1");
  };
  const putNumber = (field: Field, key: string, value: number): void => {
    const fits = value >= 0 && value < 8 ** (field[1] - 1);
    if (!fits) records.set(key, String(value));
    writeOctal(block, field, fits ? value : 0);
  };
  const name = entry.type === "directory" ? `${entry.path || "."}/` : entry.path;
  const storedBytes = countStoredBytes(entry.extents);
  const isSparse = storedBytes < entry.size;
  const sparseMap = isSparse ? encodeSparseMap(entry) : Buffer.alloc(0);
  if (isSparse) {
    records.set("GNU.sparse.major", "1").set("GNU.sparse.minor", "0");
    records.set("GNU.sparse.name", name).set("GNU.sparse.realsize", String(entry.size));
  }
  // A program that does not know the sparse format must not extract the map under the real name.
  putText(FIELDS.name, "path", isSparse ? `GNUSparseFile.0/${name}`.slice(0, 100) : name);
  putText(FIELDS.target, "linkpath", entry.target);
  putNumber(FIELDS.uid, "uid", entry.uid);
  putNumber(FIELDS.gid, "gid", entry.gid);
  putNumber(FIELDS.size, "size", sparseMap.length + storedBytes);
  putNumber(FIELDS.mtime, "mtime", Number(entry.mtimeNs / NS_PER_SECOND));
  if (entry.mtimeNs % NS_PER_SECOND !== 0n) records.set("mtime", formatSeconds(entry.mtimeNs));
  writeOctal(block, FIELDS.mode, entry.mode);
  for (const [key, value] of entry.xattrs)
    records.set(XATTR_PREFIX + key.replaceAll("%", "%25").replaceAll("=", "%3D"), value);
  seal(block, TYPE_FLAGS[entry.type]);
  return Buffer.concat([...(records.size > 0 ? encodeRecords(records) : []), block, sparseMap]);
}

/** Formats a time as decimal seconds. */
export function formatSeconds(ns: bigint): string {
  const digits = String(ns < 0n ? -ns : ns).padStart(10, "0");
  return `${ns < 0n ? "-" : ""}${digits.slice(0, -9)}.${digits.slice(-9)}`;
}

/** Sums the bytes of a header block, counting the checksum field as spaces. */
export function computeChecksum(block: Buffer): number {
  const [start, length] = FIELDS.checksum;
  let sum = length * 0x20;
  for (let at = 0; at < BLOCK_BYTES; at++)
    if (at < start || at >= start + length) sum += block[at] ?? 0;
  return sum;
}

function encodeRecords(records: ReadonlyMap<string, string>): readonly Buffer[] {
  const lines = [...records].map(([key, value]) => {
    // The length at the start of a record includes its own digits.
    const rest = ` ${key}=${value}\n`;
    const digits = String(rest.length + String(rest.length).length).length;
    return `${rest.length + digits}${rest}`;
  });
  const text = lines.join("");
  const block = Buffer.alloc(BLOCK_BYTES);
  block.write("PaxHeader");
  for (const field of [FIELDS.mode, FIELDS.uid, FIELDS.gid, FIELDS.mtime])
    writeOctal(block, field, 0);
  writeOctal(block, FIELDS.size, text.length);
  seal(block, "x");
  return [block, padToBlocks(text)];
}

/** The map ends with an empty range at the end of the file, from which GNU tar takes the size. */
function encodeSparseMap({ extents, size }: Entry): Buffer {
  const ranges = [...extents, { offset: size, length: 0 }];
  const lines = ranges.map(({ offset, length }) => `${offset}\n${length}\n`);
  return padToBlocks(`${ranges.length}\n${lines.join("")}`);
}

function padToBlocks(text: string): Buffer {
  return Buffer.from(text + "\0".repeat(getPadding(text.length)), "latin1");
}

function seal(block: Buffer, typeFlag: string): void {
  block.write(typeFlag, FIELDS.type[0]);
  block.write(POSIX_MAGIC, FIELDS.magic[0], "latin1");
  writeOctal(block, FIELDS.checksum, computeChecksum(block));
}

function writeOctal(block: Buffer, [offset, length]: Field, value: number): void {
  block.write(value.toString(8).padStart(length - 1, "0"), offset, "latin1");
}
