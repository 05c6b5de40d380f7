import { constants, createDeflate, createInflate, type Deflate, type Inflate } from "node:zlib";
import { BadRequestError } from "../../../../lib/util/errors.ts";
import { SPDY_DICTIONARY } from "./spdy-dictionary.ts";

/** Maximum size of a SPDY data frame. kubectl sends at most 32 KiB per frame. */
const MAX_SPDY_DATA_BYTES = 1024 * 1024;
/**
 * Maximum size of a SPDY control frame. This also limits the decompressed headers to about 1 MiB.
 */
const MAX_SPDY_CONTROL_BYTES = 1024;

const HEADER_BYTES = 8;
/** The control bit and version 3. */
const CONTROL_PREFIX = 0x8003;
const STREAM_ID_MASK = 0x7fff_ffff;
const FLAG_FIN = 1;
const TYPE = { synStream: 1, synReply: 2, reset: 3, ping: 6 } as const;
/** Offset of the header block in a SYN_STREAM frame. */
const SYN_HEADERS_OFFSET = 10;

export type SpdyFrame =
  | { readonly kind: "open"; readonly id: number; readonly headers: ReadonlyMap<string, string> }
  | { readonly kind: "data"; readonly id: number; readonly data: Buffer; readonly isLast: boolean }
  | { readonly kind: "reset"; readonly id: number }
  | { readonly kind: "ping"; readonly reply: Buffer };

/**
 * Implements the server side of SPDY/3.1, limited to the features that Kubernetes uses. Flow
 * control is not supported. In each direction, all header blocks share one zlib stream.
 */
export class SpdyCodec implements Disposable {
  readonly #inflate = createInflate({ dictionary: SPDY_DICTIONARY });
  readonly #deflate = createDeflate({ dictionary: SPDY_DICTIONARY });

  /** Decodes frames from chunks with arbitrary boundaries. Throws on invalid input. */
  async *read(chunks: AsyncIterable<Buffer>): AsyncGenerator<SpdyFrame> {
    let rest: Buffer = Buffer.alloc(0);
    for await (const chunk of chunks) {
      rest = Buffer.concat([rest, chunk]);
      while (rest.length >= HEADER_BYTES) {
        const isControl = rest.readUInt8(0) >= 0x80;
        const length = rest.readUIntBE(5, 3);
        if (length > (isControl ? MAX_SPDY_CONTROL_BYTES : MAX_SPDY_DATA_BYTES))
          throw new BadRequestError(`SPDY frame of ${length} bytes is too large`);
        if (rest.length < HEADER_BYTES + length) break;
        const bytes = rest.subarray(0, HEADER_BYTES + length);
        rest = rest.subarray(bytes.length);
        const frame = isControl ? await this.#decodeControl(bytes) : decodeData(bytes);
        if (frame !== undefined) yield frame;
      }
    }
  }

  /**
   * Encodes a SYN_REPLY frame without headers. The frames must be sent in the order in which they
   * were encoded.
   */
  async encodeReply(id: number): Promise<Buffer> {
    const headers = await transform(this.#deflate, encodeUint32(0));
    const prefix = CONTROL_PREFIX * 0x1_0000 + TYPE.synReply;
    return encodeFrame(prefix, 0, Buffer.concat([encodeUint32(id), headers]));
  }

  [Symbol.dispose](): void {
    this.#inflate.destroy();
    this.#deflate.destroy();
  }

  async #decodeControl(bytes: Buffer): Promise<SpdyFrame | undefined> {
    if (bytes.readUInt16BE(0) !== CONTROL_PREFIX || bytes.length < HEADER_BYTES + 4)
      throw new BadRequestError("Invalid SPDY control frame");
    const id = bytes.readUInt32BE(HEADER_BYTES) & STREAM_ID_MASK;
    switch (bytes.readUInt16BE(2)) {
      case TYPE.synStream: {
        const compressed = bytes.subarray(HEADER_BYTES + SYN_HEADERS_OFFSET);
        const headers = decodeHeaders(await transform(this.#inflate, compressed));
        return { kind: "open", id, headers };
      }
      case TYPE.reset:
        return { kind: "reset", id };
      case TYPE.ping:
        return { kind: "ping", reply: bytes };
      default:
        return undefined;
    }
  }
}

export function encodeSpdyData(id: number, data: Uint8Array, { isLast = false } = {}): Buffer {
  return encodeFrame(id, isLast ? FLAG_FIN : 0, data);
}

function encodeFrame(prefix: number, flags: number, body: Uint8Array): Buffer {
  return Buffer.concat([encodeUint32(prefix), encodeUint32(flags * 2 ** 24 + body.length), body]);
}

function encodeUint32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

function decodeData(bytes: Buffer): SpdyFrame {
  const isLast = (bytes.readUInt8(4) & FLAG_FIN) !== 0;
  return { kind: "data", id: bytes.readUInt32BE(0), data: bytes.subarray(HEADER_BYTES), isLast };
}

function decodeHeaders(block: Buffer): ReadonlyMap<string, string> {
  let offset = 0;
  const take = (length: number): Buffer => {
    if (offset + length > block.length) throw new BadRequestError("Truncated SPDY headers");
    offset += length;
    return block.subarray(offset - length, offset);
  };
  const readString = (): string => take(take(4).readUInt32BE()).toString();
  const headers = new Map<string, string>();
  for (let left = take(4).readUInt32BE(); left > 0; left--) headers.set(readString(), readString());
  return headers;
}

/** Passes one header block through a zlib stream. */
function transform(zlib: Inflate | Deflate, input: Buffer): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    const collect = (chunk: Buffer): number => chunks.push(chunk);
    const fail = (): void => reject(new BadRequestError("Invalid compressed SPDY headers"));
    zlib.on("data", collect).on("error", fail);
    zlib.write(input);
    zlib.flush(constants.Z_SYNC_FLUSH, () => {
      if (zlib.destroyed) return fail();
      zlib.off("data", collect).off("error", fail);
      resolve(Buffer.concat(chunks));
    });
  });
}
