import { decodeMsgpack, encodeMsgpack } from "../../lib/util/msgpack.ts";
import { encodeMessage } from "./frames.ts";
import { maxFrameBytes } from "./limits.ts";

/** An answer without the number of its call. */
interface Reply {
  readonly value: unknown;
  readonly bytes: Buffer;
}

/**
 * Answers to calls, each a list of the call's number and a value. Of many who wait for one change at another agent each has a call of its own, and all are
 * answered the same: so the last answer is kept, and what is the same again is neither written nor read anew.
 */
export class ReplyWriter {
  #last: Reply | undefined;

  /** Throws `too-large`. */
  write(id: number, value: unknown): Buffer {
    if (this.#last !== undefined && this.#last.value === value) return Buffer.concat([encodeMsgpack([id, false]).subarray(0, -1), this.#last.bytes]);
    const whole = encodeMessage([id, value], "Answer");
    this.#last = isRead(value) ? replyIn(whole, value) : undefined;
    return whole;
  }
}

export class ReplyReader {
  #last: Reply | undefined;

  /** The value is shared with others, who do not write to it. Throws `corrupt`. */
  read(body: Buffer): unknown {
    const from = valueAt(body);
    if (this.#last !== undefined && from !== undefined && this.#last.bytes.equals(body.subarray(from))) {
      return [from === 2 ? body[1] : body.readUIntBE(2, from - 2), this.#last.value];
    }
    const fields = decodeMsgpack(body);
    this.#last = Array.isArray(fields) ? replyIn(body, fields[1]) : undefined;
    return fields;
  }
}

/** What was read of the state never changes; other answers may be objects that live on. */
function isRead(value: unknown): boolean {
  return typeof value === "object" && value !== null && "meta" in value;
}

/** Larger ones are not kept: they travel in parts. */
function replyIn(whole: Buffer, value: unknown): Reply | undefined {
  const from = valueAt(whole);
  return from === undefined || whole.length > maxFrameBytes ? undefined : { value, bytes: whole.subarray(from) };
}

/** Where the value begins in a list of two whose first is a number of up to 32 bits. */
function valueAt(body: Buffer): number | undefined {
  const [list = 0, first = 0] = body;
  if (list !== 0x92) return undefined;
  if (first < 0x80) return 2;
  const bytes = { 204: 1, 205: 2, 206: 4 }[first];
  return bytes === undefined ? undefined : 2 + bytes;
}
