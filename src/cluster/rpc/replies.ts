import { decodeMsgpack, encodeMsgpack } from "../../lib/util/encoding/msgpack.ts";
import type { ResponseForm } from "./compact/calls.ts";
import { encodeMessage } from "./frames.ts";
import { MAX_FRAME_BYTES, MAX_REUSED_REPLY_BYTES } from "./limits.ts";

/** The first byte of `[id, value]`, and of `[id, value, true]`, which announces more pages. */
const WHOLE_REPLY = 0x92;
const PAGED_REPLY = 0x93;

export interface ReplyHeader {
  readonly id: number;
  readonly hasMore: boolean;
}

/** A response value and its encoding, without the call ID. */
interface Reply {
  readonly value: unknown;
  readonly bytes: Buffer;
}

/**
 * Encodes responses as `[id, value]`. Blocking queries often receive identical responses, so the
 * writer caches the last encoded value and reuses it. `ReplyReader` caches the last decoded value
 * in the same way.
 */
export class ReplyWriter {
  #last: Reply | undefined;
  #lastForm: ResponseForm | undefined;

  /** Encodes a response. Throws an error with code `too-large` if it exceeds the message limit. */
  write(id: number, value: unknown, form?: ResponseForm): Buffer {
    if (this.#last !== undefined && this.#last.value === value && this.#lastForm === form)
      return Buffer.concat([encodeMsgpack([id, false]).subarray(0, -1), this.#last.bytes]);
    const encoded = encodeMessage([id, form === undefined ? value : form.pack(value)], "Answer");
    this.#lastForm = form;
    this.#last = isStateRead(value) ? toCachedReply(encoded, value, MAX_FRAME_BYTES) : undefined;
    return encoded;
  }
}

export class ReplyReader {
  #last: Reply | undefined;

  /**
   * Decodes a response. The value may be shared between calls and must not be modified. Throws an
   * error with code `corrupt`.
   */
  read(body: Buffer): unknown {
    const from = getValueOffset(body);
    if (
      this.#last !== undefined &&
      from !== undefined &&
      this.#last.bytes.length === body.length - from &&
      this.#last.bytes.equals(body.subarray(from))
    ) {
      return [readCallId(body, from), this.#last.value];
    }
    const fields = decodeMsgpack(body);
    this.#last = Array.isArray(fields)
      ? toCachedReply(body, fields[1], MAX_REUSED_REPLY_BYTES)
      : undefined;
    return fields;
  }
}

/**
 * Reports whether a response is the result of a state store read. Only such responses are immutable
 * and therefore safe to cache.
 */
export function isStateRead(value: unknown): value is { readonly value: unknown } {
  return typeof value === "object" && value !== null && "meta" in value;
}

/** Returns the cache entry for a response, or `undefined` if it is larger than `maxBytes`. */
function toCachedReply(encoded: Buffer, value: unknown, maxBytes: number): Reply | undefined {
  const from = getValueOffset(encoded);
  return from === undefined || encoded.length > maxBytes
    ? undefined
    : { value, bytes: encoded.subarray(from) };
}

/** Reads a reply without decoding its value. Returns `undefined` for an unknown form. */
export function readReplyHeader(body: Buffer): ReplyHeader | undefined {
  const hasMore = body[0] === PAGED_REPLY;
  const from = getValueOffset(body, hasMore ? PAGED_REPLY : WHOLE_REPLY);
  return from === undefined ? undefined : { id: readCallId(body, from), hasMore };
}

function readCallId(body: Buffer, valueOffset: number): number {
  return valueOffset === 2 ? body.readUInt8(1) : body.readUIntBE(2, valueOffset - 2);
}

/** Returns the offset of the value in a reply of this form whose ID has at most 32 bits. */
function getValueOffset(body: Buffer, form: number = WHOLE_REPLY): number | undefined {
  if (body[0] !== form) return undefined;
  const first = body[1] ?? 0;
  if (first < 0x80) return 2;
  // 0xcc to 0xce are MessagePack's uint 8, uint 16 and uint 32.
  return first >= 0xcc && first <= 0xce ? 2 + 2 ** (first - 0xcc) : undefined;
}
