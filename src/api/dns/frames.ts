import { ByteCollector } from "../../lib/util/byte-collector.ts";

/** Adds the two-byte length prefix used over TCP (RFC 1035 §4.2.2). */
export function frameDnsMessage(message: Uint8Array): Buffer {
  const frame = Buffer.allocUnsafe(message.length + 2);
  frame.writeUInt16BE(message.length, 0);
  frame.set(message, 2);
  return frame;
}

/**
 * Splits a TCP stream into messages. Buffers at most one chunk plus one incomplete message of up to
 * 64 KiB.
 */
export class DnsTcpMessageReader {
  readonly #pending = new ByteCollector();
  /** Bytes needed before the next message can be complete. */
  #neededBytes = 2;

  push(bytes: Buffer): void {
    this.#pending.add(bytes);
  }

  /** Returns the next message, or `undefined` if it is incomplete. */
  next(): Buffer | undefined {
    if (this.#pending.size < this.#neededBytes) return undefined;
    const bytes = this.#pending.take();
    const end = 2 + bytes.readUInt16BE(0);
    const isComplete = bytes.length >= end;
    this.#neededBytes = isComplete ? 2 : end;
    this.#pending.add(isComplete ? bytes.subarray(end) : bytes);
    return isComplete ? bytes.subarray(2, end) : undefined;
  }
}
