import { ByteCollector } from "../../lib/util/byte-collector.ts";

/** A message as a stream carries it: two bytes of length before it. RFC 1035 §4.2.2. */
export function framed(message: Uint8Array): Buffer {
  const frame = Buffer.allocUnsafe(message.length + 2);
  frame.writeUInt16BE(message.length, 0);
  frame.set(message, 2);
  return frame;
}

/** Cuts a stream into messages. Holds at most what one piece of the stream brought, and one message of 64 KiB that is not whole yet. */
export class MessageReader {
  readonly #pending = new ByteCollector();
  /** Bytes needed before the next message can be complete. */
  #neededBytes = 2;

  push(bytes: Buffer): void {
    this.#pending.add(bytes);
  }

  /** The next message; `undefined` when it has not come whole. */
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
