import { Packr, RESET_BUFFER_MODE, Unpackr } from "msgpackr";
import { KvorumError, wrapError } from "../errors.ts";
import { checkMsgpack } from "./msgpack-check.ts";

const PACK_OPTIONS = {
  useRecords: false,
  mapsAsObjects: true,
  encodeUndefinedAsNil: false,
  int64AsType: "bigint",
  // Users choose the keys of metadata, so `toJSON` is data.
  useToJSON: false,
} as const;
const packr = new Packr(PACK_OPTIONS);
/**
 * Fallback encoder for objects with more than 65,535 keys, which the faster default encoder cannot
 * write.
 */
const widePackr = new Packr({ ...PACK_OPTIONS, variableMapSize: true });
const unpackr = new Unpackr({ useRecords: false, mapsAsObjects: true, int64AsType: "bigint" });
/** Decoder for data with a `__proto__` key, which the default decoder would rename. */
const mapUnpackr = new Unpackr({ useRecords: false, mapsAsObjects: false, int64AsType: "bigint" });

/**
 * Encodes plain data as MessagePack: objects, arrays, strings, numbers, booleans, `undefined`,
 * `Uint8Array` and 64-bit `bigint`. Numbers and bigints keep their types when decoded. Throws an
 * error with code `too-large` for a value that cannot be encoded, such as a bigint beyond 64 bits.
 * The result may be a view into a larger buffer, but is never overwritten.
 */
export function encodeMsgpack(value: unknown): Buffer {
  return Buffer.from(encodeMsgpackBorrowed(value));
}

/**
 * Like `encodeMsgpack`, but the next call of either overwrites the result. Without that reuse, the
 * encoder fills one large buffer after another, which only a full garbage collection frees.
 */
export function encodeMsgpackBorrowed(value: unknown): Buffer {
  try {
    return packr.pack(value, RESET_BUFFER_MODE);
  } catch {
    return encodeWide(value);
  }
}

function encodeWide(value: unknown): Buffer {
  try {
    return widePackr.pack(value, RESET_BUFFER_MODE);
  } catch (cause) {
    throw wrapError("too-large", "Cannot encode message", cause);
  }
}

/**
 * Decodes the output of `encodeMsgpack`. Safe for untrusted input: lengths, depth and extension
 * types are validated before any value is created.
 *
 * With `isBounded`, it also refuses millions of values, which only large responses have.
 *
 * Binary values in the result are views into `bytes`. Throws `KvorumError` with code `corrupt`.
 */
export function decodeMsgpack(bytes: Uint8Array, isBounded = false): unknown {
  const { error, hasProto, isOversized } = checkMsgpack(bytes);
  if (isBounded && isOversized)
    throw new KvorumError("corrupt", "Cannot decode message: it has too many values");
  if (error !== undefined) throw new KvorumError("corrupt", `Cannot decode message: ${error}`);
  try {
    return hasProto ? mapsToObjects(mapUnpackr.unpack(bytes)) : unpackr.unpack(bytes);
  } catch (cause) {
    throw new KvorumError("corrupt", "Cannot decode message: not MessagePack", { cause });
  }
}

function mapsToObjects(value: unknown): unknown {
  if (value instanceof Map)
    return Object.fromEntries(
      [...value].map(([name, member]: [string, unknown]) => [name, mapsToObjects(member)]),
    );
  return Array.isArray(value) ? value.map(mapsToObjects) : value;
}
