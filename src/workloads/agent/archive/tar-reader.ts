import { Readable } from "node:stream";
import { createGunzip } from "node:zlib";
import { ByteReader } from "./byte-reader.ts";
import {
  BLOCK_BYTES,
  countStoredBytes,
  type Entry,
  type Extent,
  getPadding,
  InvalidArchiveError,
  quotePath,
  type WarningList,
} from "./entry.ts";
import { CHUNK_BYTES, MAX_EXTENTS, MAX_METADATA_BYTES } from "./limits.ts";
import {
  computeChecksum,
  EXPORT_MARKS,
  FIELDS,
  type Field,
  NS_PER_SECOND,
  POSIX_MAGIC,
  XATTR_PREFIX,
} from "./tar-header.ts";

/** The record to which tar pads an archive by default. */
const DEFAULT_RECORD_BYTES = 10 * 1024;
/** Trailing zeros up to this size are accepted even if no record size explains them. */
const MAX_PLAIN_PADDING_BYTES = 64 * 1024;
/** The largest record to which an archive may be padded, that of `tar -b 8192`. */
const MAX_RECORD_BYTES = 4 * 1024 * 1024;

const TYPES: Readonly<Record<string, Entry["type"]>> = {
  "": "file",
  "0": "file",
  "1": "link",
  "2": "symlink",
  "3": "device",
  "4": "device",
  "5": "directory",
  "6": "fifo",
  "7": "file",
  D: "directory",
  S: "file",
};
/** Types that describe the next entry or the whole archive. */
const EXTENSION_TYPES = ["x", "g", "L", "K", "V"];
const OLD_SPARSE_SIZE: Field = [483, 12];
const OLD_SPARSE_RANGE_BYTES = 24;

/** An entry and its data. The consumer must read all of the entry's extents from `data`. */
interface ArchiveMember {
  readonly entry: Entry;
  readonly data: ByteReader;
  readonly comment: string | undefined;
}

/**
 * Parses an archive in the V7, ustar, GNU or pax format, which may be compressed with gzip. Throws
 * `InvalidArchiveError` if it is damaged or lacks the end marker. Does not validate paths.
 * Adds to `warnings` if the zeros at its end can be either padding or missing data.
 */
export async function* readArchive(
  chunks: AsyncIterable<Uint8Array>,
  warnings?: WarningList,
): AsyncGenerator<ArchiveMember> {
  let totalBytes = 0;
  const counted = (async function* () {
    for await (const chunk of decompress(chunks)) {
      totalBytes += chunk.length;
      yield chunk;
    }
  })();
  const data = new ByteReader(counted, createTruncatedError);
  let records = new Map<string, string>();
  let lastPath = "";
  let awaitsEndMark = false;
  for (;;) {
    const block = await data.read(BLOCK_BYTES);
    if (block.every((byte) => byte === 0)) break;
    if (Number.parseInt(readText(block, FIELDS.checksum), 8) !== computeChecksum(block))
      throw new InvalidArchiveError("it is damaged, or is not a tar or tar.gz file");
    const flag = readText(block, FIELDS.type);
    if (EXTENSION_TYPES.includes(flag)) {
      const text = await readExtension(data, readNumber(block, FIELDS.size), records);
      if (flag === "x") parseRecords(text, records);
      if (flag === "L") records.set("path", cutAtNul(text));
      if (flag === "K") records.set("linkpath", cutAtNul(text));
      continue;
    }
    const entry = await readEntry(block, records, data);
    if (records.get("comment") === EXPORT_MARKS.start) awaitsEndMark = true;
    if (records.get("comment") === EXPORT_MARKS.end) awaitsEndMark = false;
    lastPath = entry.path;
    const comment = records.get("comment");
    records = new Map();
    yield { entry, data, comment };
    const size = flag === "D" ? readNumber(block, FIELDS.size) : countStoredBytes(entry.extents);
    await data.skip((flag === "D" ? size : 0) + getPadding(size));
  }
  // Read to the end, where gzip has its checksum.
  let zeroBytes = 0;
  for await (const rest of data.readRest()) {
    if (rest.some((byte) => byte !== 0)) throw new InvalidArchiveError("data follows its end");
    zeroBytes += rest.length;
  }
  if (!isRecordPadding(zeroBytes, totalBytes))
    throw new InvalidArchiveError(
      `${zeroBytes} zero bytes follow its end, as in an unfinished copy; copy or pack it again`,
    );
  if (awaitsEndMark || records.size > 0)
    throw new InvalidArchiveError(
      "its last entry is missing, as in an unfinished copy; copy or pack it again",
    );
  if (!isDefaultPadding(zeroBytes, totalBytes))
    warnings?.add(
      lastPath,
      `is followed by ${zeroBytes} zero bytes; unless tar -b added them, the archive is incomplete`,
    );
}

/** Returns whether the zeros after the first end block are those that tar writes by default. */
function isDefaultPadding(zeroBytes: number, totalBytes: number): boolean {
  const recordBytes = totalBytes % DEFAULT_RECORD_BYTES === 0 ? DEFAULT_RECORD_BYTES : BLOCK_BYTES;
  return zeroBytes <= recordBytes;
}

/**
 * Returns whether the zeros after the first end block can be the rest of tar's last record. The
 * unwritten part of a preallocated file also reads as zeros, and looks like an end marker.
 */
function isRecordPadding(zeroBytes: number, totalBytes: number): boolean {
  if (zeroBytes <= MAX_PLAIN_PADDING_BYTES) return true;
  for (let record = MAX_RECORD_BYTES; record >= zeroBytes; record -= BLOCK_BYTES)
    if (totalBytes % record === 0) return true;
  return false;
}

async function* decompress(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const reader = new ByteReader(chunks, createTruncatedError);
  const magic = await reader.read(2);
  const whole = (async function* () {
    yield magic;
    yield* reader.readRest();
  })();
  if (magic.readUInt16BE() !== 0x1f8b) return yield* whole;
  const gunzip = createGunzip({ chunkSize: CHUNK_BYTES });
  const source = Readable.from(whole, { objectMode: false });
  source.on("error", (error) => gunzip.destroy(error)).pipe(gunzip);
  try {
    yield* gunzip;
  } catch (error) {
    throw source.errored ?? new InvalidArchiveError(`gzip: ${(error as Error).message}`);
  }
}

function createTruncatedError(): Error {
  return new InvalidArchiveError("it is truncated, or is not a tar or tar.gz file");
}

async function readExtension(
  data: ByteReader,
  size: number,
  records: ReadonlyMap<string, string>,
): Promise<string> {
  const held = [...records].reduce((sum, [key, value]) => sum + key.length + value.length, 0);
  if (size < 0 || held + size > MAX_METADATA_BYTES)
    throw new InvalidArchiveError(`a header exceeds ${MAX_METADATA_BYTES} bytes`);
  return (await data.read(size + getPadding(size))).toString("latin1", 0, size);
}

function parseRecords(text: string, records: Map<string, string>): void {
  for (let at = 0; at < text.length; ) {
    const space = text.indexOf(" ", at);
    const equals = text.indexOf("=", space);
    const end = at + Number(text.slice(at, space));
    if (!(at < space && space < equals && equals < end && text[end - 1] === "\n"))
      throw new InvalidArchiveError("an extended header is malformed");
    const key = text.slice(space + 1, equals);
    const value = text.slice(equals + 1, end - 1);
    // Sparse format 0.0 repeats two keys. Convert it to the single list of format 0.1.
    if (key === "GNU.sparse.offset" || key === "GNU.sparse.numbytes") {
      const map = records.get("GNU.sparse.map");
      records.set("GNU.sparse.map", map === undefined ? value : `${map},${value}`);
    } else records.set(key, value);
    at = end;
  }
}

async function readEntry(
  block: Buffer,
  records: ReadonlyMap<string, string>,
  data: ByteReader,
): Promise<Entry> {
  const getCount = (key: string, field: Field): number =>
    parseCount(records.get(key) ?? readNumber(block, field));
  const isPosix = block.toString("latin1", FIELDS.magic[0]).startsWith(POSIX_MAGIC);
  const prefix = isPosix ? readText(block, FIELDS.prefix) : "";
  const name = (prefix && `${prefix}/`) + readText(block, FIELDS.name);
  const path = records.get("GNU.sparse.name") ?? records.get("path") ?? name;
  const flag = readText(block, FIELDS.type);
  // V7 marks a directory only with a trailing slash.
  const type = TYPES[flag] === "file" && path.endsWith("/") ? "directory" : TYPES[flag];
  if (type === undefined)
    throw new InvalidArchiveError(`${quotePath(path)} has the unsupported type ${quotePath(flag)}`);
  const xattrs = [...records]
    .filter(([key]) => key.startsWith(XATTR_PREFIX))
    .map(([key, value]): [string, string] => [
      key.slice(XATTR_PREFIX.length).replaceAll("%3D", "=").replaceAll("%25", "%"),
      value,
    ]);
  return {
    path,
    type,
    target: records.get("linkpath") ?? readText(block, FIELDS.target),
    mode: readNumber(block, FIELDS.mode) & 0o7777,
    uid: getCount("uid", FIELDS.uid),
    gid: getCount("gid", FIELDS.gid),
    mtimeNs: parseSeconds(records.get("mtime") ?? String(readNumber(block, FIELDS.mtime))),
    xattrs: new Map(xattrs),
    ...(type === "file"
      ? await readLayout(block, records, data, getCount("size", FIELDS.size))
      : { size: 0, extents: [] }),
  };
}

/** Returns a file's size and data ranges. Consumes a sparse map that follows the header. */
async function readLayout(
  block: Buffer,
  records: ReadonlyMap<string, string>,
  data: ByteReader,
  storedBytes: number,
): Promise<Pick<Entry, "size" | "extents">> {
  if (readText(block, FIELDS.type) === "S") {
    const size = parseCount(readNumber(block, OLD_SPARSE_SIZE));
    return toLayout(await readOldSparseMap(block, data), size, storedBytes);
  }
  const size = records.get("GNU.sparse.realsize") ?? records.get("GNU.sparse.size");
  if (size === undefined) return toLayout([0, storedBytes], storedBytes, storedBytes);
  const map = records.get("GNU.sparse.map");
  if (map !== undefined)
    return toLayout(map.split(",").map(parseCount), parseCount(size), storedBytes);
  const { numbers, mapBytes } = await readSparseMap(data);
  return toLayout(numbers, parseCount(size), storedBytes - mapBytes);
}

/** Reads lines with a count, and then an offset and a length for each range. */
async function readSparseMap(data: ByteReader): Promise<{ numbers: number[]; mapBytes: number }> {
  const numbers: number[] = [];
  let count: number | undefined;
  let partialLine = "";
  let mapBytes = 0;
  while (count === undefined || numbers.length < 2 * count) {
    const lines = (partialLine + (await data.read(BLOCK_BYTES)).toString("latin1")).split("\n");
    mapBytes += BLOCK_BYTES;
    partialLine = lines.pop() ?? "";
    count ??= parseCount(lines.shift() ?? "");
    if (count > MAX_EXTENTS + 1 || partialLine.length > BLOCK_BYTES) throw createSparseMapError();
    numbers.push(...lines.slice(0, 2 * count - numbers.length).map(parseCount));
  }
  return { numbers, mapBytes };
}

/** Reads four ranges from the header, and 21 from each further block that a flag announces. */
async function readOldSparseMap(header: Buffer, data: ByteReader): Promise<number[]> {
  const numbers: number[] = [];
  for (let [block, start, end] = [header, 386, 482]; ; [start, end] = [0, 504]) {
    for (let at = start; at < end && block[at] !== 0; at += OLD_SPARSE_RANGE_BYTES)
      for (const offset of [at, at + 12]) numbers.push(parseCount(readNumber(block, [offset, 12])));
    if (block[end] === 0) return numbers;
    if (numbers.length > 2 * MAX_EXTENTS) throw createSparseMapError();
    block = await data.read(BLOCK_BYTES);
  }
}

function toLayout(
  numbers: readonly number[],
  size: number,
  storedBytes: number,
): Pick<Entry, "size" | "extents"> {
  const extents: Extent[] = [];
  for (let at = 0, end = 0; at < numbers.length; at += 2) {
    const [offset = 0, length = 0] = numbers.slice(at, at + 2);
    if (offset < end || offset + length > size) throw createSparseMapError();
    end = offset + length;
    if (length > 0) extents.push({ offset, length });
  }
  if (countStoredBytes(extents) !== storedBytes) throw createSparseMapError();
  return { size, extents };
}

function createSparseMapError(): Error {
  return new InvalidArchiveError("the map of a sparse file is malformed or too long");
}

function readText(block: Buffer, [offset, length]: Field): string {
  return cutAtNul(block.toString("latin1", offset, offset + length));
}

function cutAtNul(text: string): string {
  return text.split("\0", 1)[0] ?? "";
}

/** Reads an octal number, or GNU's base-256 form, which the first byte's high bit marks. */
function readNumber(block: Buffer, field: Field): number {
  const [offset, length] = field;
  if (block.readUInt8(offset) >= 0x80) {
    const bits = BigInt(`0x${block.toString("hex", offset, offset + length)}`);
    return Number(BigInt.asIntN(8 * length - 1, bits));
  }
  const digits = readText(block, field).trim();
  if (!/^[0-7]*$/.test(digits)) throw createNumberError(digits);
  return Number.parseInt(digits || "0", 8);
}

function parseCount(value: string | number): number {
  if (!/^\d{1,15}$/.test(String(value))) throw createNumberError(String(value));
  return Number(value);
}

function parseSeconds(text: string): bigint {
  const [, sign, whole, fraction = ""] = /^(-?)(\d{1,12})(?:\.(\d*))?$/.exec(text) ?? [];
  if (whole === undefined) throw createNumberError(text);
  const ns = BigInt(whole) * NS_PER_SECOND + BigInt(fraction.slice(0, 9).padEnd(9, "0"));
  return sign === "" ? ns : -ns;
}

function createNumberError(text: string): Error {
  return new InvalidArchiveError(`a header has the invalid number ${quotePath(text)}`);
}
