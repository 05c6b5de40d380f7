import { crc32 } from "node:zlib";
import { decryptBackup, encryptBackup, type MasterKey } from "../../cluster/storage/index.ts";

/*
 * Frame: header crc u32 | payload crc u32 | payload length u32 | after u48 | last u48 | payload
 *
 * The payload is a sequence of commands, each: index u48 | length u32 | data. With a master key, it
 * is encrypted as a snapshot is. Indexes are those of the state.
 *
 * From log version 10, the payload can end with a trailer, in the form of a command with index 0 and
 * the data: running hash i32 | term u48
 */
const HEADER_BYTES = 24;
const COMMAND_HEADER_BYTES = 10;
const TRAILER_BYTES = 10;

export interface FrameTrailer {
  /** The state's running hash after the frame's last command. */
  readonly logHash: number;
  /** The term of the frame's last entry. */
  readonly term: number;
}

export interface FrameContent {
  readonly commands: readonly ArchivedCommand[];
  readonly trailer: FrameTrailer | undefined;
}

export interface ArchivedCommand {
  readonly index: number;
  readonly data: Uint8Array;
}

/** A frame holds every command with an index above `after` and up to `last`. */
export interface FrameRange {
  readonly after: number;
  readonly last: number;
}

export interface Frame extends FrameRange {
  readonly payload: Buffer;
}

export async function encodeFrame(
  { after, last, trailer }: FrameRange & Partial<Pick<FrameContent, "trailer">>,
  archived: readonly ArchivedCommand[],
  master: MasterKey | undefined,
): Promise<Buffer> {
  const commands = trailer === undefined ? archived : [...archived, encodeTrailer(trailer)];
  const sizeBytes = commands.reduce((sum, { data }) => sum + COMMAND_HEADER_BYTES + data.length, 0);
  const plain = Buffer.allocUnsafe(sizeBytes);
  let at = 0;
  for (const { index, data } of commands) {
    plain.writeUIntBE(index, at, 6);
    plain.writeUInt32BE(data.length, at + 6);
    plain.set(data, at + COMMAND_HEADER_BYTES);
    at += COMMAND_HEADER_BYTES + data.length;
  }
  const payload = master === undefined ? plain : await concat(encryptBackup([plain], master));
  const header = Buffer.alloc(HEADER_BYTES);
  header.writeUInt32BE(crc32(payload), 4);
  header.writeUInt32BE(payload.length, 8);
  header.writeUIntBE(after, 12, 6);
  header.writeUIntBE(last, 18, 6);
  header.writeUInt32BE(crc32(header.subarray(4)), 0);
  return Buffer.concat([header, payload]);
}

function encodeTrailer({ logHash, term }: FrameTrailer): ArchivedCommand {
  const data = Buffer.alloc(TRAILER_BYTES);
  data.writeInt32BE(logHash, 0);
  data.writeUIntBE(term, 4, 6);
  return { index: 0, data };
}

export interface FrameScan {
  readonly frames: readonly Frame[];
  /** Whether damage follows the last frame. A frame that is merely cut off is not damage. */
  readonly endsWithDamage: boolean;
}

/** Returns the intact frames of a log file, including those after a damaged one. */
export function scanFrames(file: Buffer): FrameScan {
  const frames: Frame[] = [];
  let endsWithDamage = false;
  for (let at = 0; at + HEADER_BYTES <= file.length; ) {
    const header = file.subarray(at, at + HEADER_BYTES);
    if (crc32(header.subarray(4)) !== header.readUInt32BE(0)) {
      endsWithDamage = true;
      at++;
      continue;
    }
    const start = at + HEADER_BYTES;
    at = start + header.readUInt32BE(8);
    if (at > file.length) break;
    const payload = file.subarray(start, at);
    endsWithDamage = crc32(payload) !== header.readUInt32BE(4);
    if (!endsWithDamage)
      frames.push({ after: header.readUIntBE(12, 6), last: header.readUIntBE(18, 6), payload });
  }
  return { frames, endsWithDamage };
}

/** Rejects with code `config` if none of the keys can decrypt the frame. */
export async function decodeFrame(
  { payload }: Frame,
  masters: readonly MasterKey[],
): Promise<FrameContent> {
  const plain = await concat(decryptBackup([payload], masters));
  const commands: ArchivedCommand[] = [];
  let trailer: FrameTrailer | undefined;
  for (let at = 0; at < plain.length; ) {
    const start = at + COMMAND_HEADER_BYTES;
    const end = start + plain.readUInt32BE(at + 6);
    const index = plain.readUIntBE(at, 6);
    if (index > 0) commands.push({ index, data: plain.subarray(start, end) });
    else trailer = { logHash: plain.readInt32BE(start), term: plain.readUIntBE(start + 4, 6) };
    at = end;
  }
  return { commands, trailer };
}

async function concat(chunks: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const parts: Uint8Array[] = [];
  for await (const chunk of chunks) parts.push(chunk);
  return Buffer.concat(parts);
}
