import { KvorumError } from "../util/errors.ts";

/**
 * Maximum frame size. The engine splits log lines at 16 KiB and copies streams in 32 KiB chunks, so
 * a much larger frame is invalid.
 */
const FRAME_MAX_BYTES = 16 * 1024 * 1024;

const HEADER_BYTES = 8;

/**
 * Concatenates the payloads of a multiplexed (non-TTY) Docker stream. Each frame header has one
 * byte for the stream type, three bytes of padding and a four-byte length.
 */
export function stripFrameHeaders(stream: Buffer): Buffer {
  const parts: Buffer[] = [];
  for (let at = 0; at + HEADER_BYTES <= stream.length; ) {
    const length = stream.readUInt32BE(at + 4);
    parts.push(stream.subarray(at + HEADER_BYTES, at + HEADER_BYTES + length));
    at += HEADER_BYTES + length;
  }
  return Buffer.concat(parts);
}

export interface DockerStreamFrame {
  /** 0 for stdin, 1 for stdout, 2 for stderr, 3 for an engine error. */
  readonly stream: number;
  readonly payload: Buffer;
}

/** Incrementally parses frames from chunks with arbitrary boundaries. */
export class DockerFrameReader {
  #rest: Buffer = Buffer.alloc(0);

  /**
   * Returns the frames that this chunk completes. Throws an error with code `internal` for an
   * oversized frame.
   */
  take(chunk: Buffer): readonly DockerStreamFrame[] {
    this.#rest = this.#rest.length === 0 ? chunk : Buffer.concat([this.#rest, chunk]);
    const frames: DockerStreamFrame[] = [];
    let at = 0;
    while (at + HEADER_BYTES <= this.#rest.length) {
      const length = this.#rest.readUInt32BE(at + 4);
      if (length > FRAME_MAX_BYTES)
        throw new KvorumError("internal", `The engine sent a frame of ${length} bytes`);
      const end = at + HEADER_BYTES + length;
      if (end > this.#rest.length) break;
      frames.push({
        stream: this.#rest.readUInt8(at),
        payload: this.#rest.subarray(at + HEADER_BYTES, end),
      });
      at = end;
    }
    this.#rest = this.#rest.subarray(at);
    return frames;
  }
}

/** Encodes one frame in the engine's format. */
export function encodeDockerFrame(stream: number, payload: Uint8Array): Buffer {
  const head = Buffer.alloc(HEADER_BYTES);
  head.writeUInt8(stream, 0);
  head.writeUInt32BE(payload.length, 4);
  return Buffer.concat([head, payload]);
}
