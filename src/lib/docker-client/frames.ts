import { KvorumError } from "../util/errors.ts";
import { FRAME_MAX_BYTES } from "./limits.ts";

const HEAD_BYTES = 8;

/** Docker's stream without a terminal: frames of a byte that names the stream, three of nothing, four of length. */
export function unframed(stream: Buffer): Buffer {
  const parts: Buffer[] = [];
  for (let at = 0; at + HEAD_BYTES <= stream.length; ) {
    const length = stream.readUInt32BE(at + 4);
    parts.push(stream.subarray(at + HEAD_BYTES, at + HEAD_BYTES + length));
    at += HEAD_BYTES + length;
  }
  return Buffer.concat(parts);
}

export interface Frame {
  /** 0: input, 1: output, 2: errors, 3: a fault of the engine. */
  readonly stream: number;
  readonly payload: Buffer;
}

/** Finds the frames in a stream that comes in pieces, wherever it is cut. */
export class FrameReader {
  #rest: Buffer = Buffer.alloc(0);

  /** The frames that are whole with this piece. Throws `internal` for a frame longer than any that an engine writes. */
  take(piece: Buffer): readonly Frame[] {
    this.#rest = this.#rest.length === 0 ? piece : Buffer.concat([this.#rest, piece]);
    const frames: Frame[] = [];
    let at = 0;
    while (at + HEAD_BYTES <= this.#rest.length) {
      const length = this.#rest.readUInt32BE(at + 4);
      if (length > FRAME_MAX_BYTES) throw new KvorumError("internal", `The engine sent a frame of ${length} bytes`);
      const end = at + HEAD_BYTES + length;
      if (end > this.#rest.length) break;
      frames.push({ stream: this.#rest.readUInt8(at), payload: this.#rest.subarray(at + HEAD_BYTES, end) });
      at = end;
    }
    this.#rest = this.#rest.subarray(at);
    return frames;
  }
}

/** One frame, as an engine writes it. */
export function framed(stream: number, payload: Uint8Array): Buffer {
  const head = Buffer.alloc(HEAD_BYTES);
  head.writeUInt8(stream, 0);
  head.writeUInt32BE(payload.length, 4);
  return Buffer.concat([head, payload]);
}
