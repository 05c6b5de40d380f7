import { assertNever } from "../../../lib/util/assert.ts";
import type { ByteString } from "../../../lib/util/byte-string.ts";
import {
  bytesSchema,
  integerSchema,
  stringSchema,
  throwSchemaError,
  uint64Schema,
} from "../../../lib/util/schema.ts";
import type { KvWriteOp } from "../../../model/index.ts";

/**
 * Encodes a KV write as an array of verb, key, value, flags and condition. The compact form matters
 * because most log entries are KV writes.
 */
export function packKvWrite(write: KvWriteOp): readonly unknown[] {
  switch (write.verb) {
    case "set":
      if (write.expiresAfterMs !== undefined)
        return [8, write.key, write.value, packFlags(write), write.expiresAfterMs];
      return [1, write.key, write.value, packFlags(write)];
    case "cas":
      if (write.expiresAfterMs !== undefined)
        return [9, write.key, write.value, packFlags(write), write.expiresAfterMs, write.index];
      return [2, write.key, write.value, packFlags(write), write.index];
    case "lock":
      return [3, write.key, write.value, packFlags(write), write.session];
    case "unlock":
      return [4, write.key, write.value, packFlags(write), write.session];
    case "delete":
      return [5, write.key];
    case "delete-cas":
      return [6, write.key, write.index];
    case "delete-tree":
      return [7, write.prefix];
    default:
      return assertNever(write);
  }
}

/** Decodes a packed KV write from the log. Throws if it is malformed. */
export function unpackKvWrite(body: unknown): KvWriteOp {
  const cells: unknown[] = Array.isArray(body) ? body : throwSchemaError("a list", "kv.write");
  // Keys are always written as byte strings.
  const key = stringSchema(cells[1], "kv.write.key") as ByteString;
  switch (cells[0]) {
    case 5:
      return { verb: "delete", key };
    case 6:
      return { verb: "delete-cas", key, index: integerSchema(cells[2], "kv.write.index") };
    case 7:
      return { verb: "delete-tree", prefix: key };
    default:
      return unpackPut(key, cells);
  }
}

function unpackPut(key: ByteString, cells: readonly unknown[]): KvWriteOp {
  const value = bytesSchema(cells[2], "kv.write.value");
  const flags = uint64Schema(cells[3], "kv.write.flags");
  switch (cells[0]) {
    case 1:
      return { verb: "set", key, value, flags };
    case 2:
      return { verb: "cas", key, value, flags, index: integerSchema(cells[4], "kv.write.index") };
    case 3:
    case 4: {
      const session = stringSchema(cells[4], "kv.write.session");
      return { verb: cells[0] === 3 ? "lock" : "unlock", key, value, flags, session };
    }
    case 8:
    case 9: {
      const expiresAfterMs = integerSchema(cells[4], "kv.write.expiresAfterMs");
      if (cells[0] === 8) return { verb: "set", key, value, flags, expiresAfterMs };
      const index = integerSchema(cells[5], "kv.write.index");
      return { verb: "cas", key, value, flags, expiresAfterMs, index };
    }
    default:
      return throwSchemaError("a verb", "kv.write.verb");
  }
}

function packFlags({ flags }: { readonly flags: bigint }): bigint | number {
  return flags === 0n ? 0 : flags;
}
