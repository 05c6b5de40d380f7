import { unreachable } from "../../../lib/util/assert.ts";
import type { ByteString } from "../../../lib/util/byte-string.ts";
import {
  bytes,
  integer,
  list,
  plain,
  text,
  throwSchemaError,
  uint64,
} from "../../../lib/util/schema.ts";
import type { KvWrite } from "../../../model/index.ts";

/**
 * Packs a KV write as a compact array of verb, key, value, flags and condition, because KV writes
 * dominate the log.
 */
export function packKvWrite(write: KvWrite): readonly unknown[] {
  switch (write.verb) {
    case "set":
      return [1, write.key, write.value, packFlags(write)];
    case "cas":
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
      return unreachable(write);
  }
}

/** Decodes a packed KV write from the log. Throws if it is malformed. */
export function unpackKvWrite(body: unknown): KvWrite {
  const cells = list(plain)(body, "kv.write");
  // keys are always written as byte strings
  const key = text(cells[1], "kv.write.key") as ByteString;
  const put = () => ({
    key,
    value: bytes(cells[2], "kv.write.value"),
    flags: uint64(cells[3], "kv.write.flags"),
  });
  switch (cells[0]) {
    case 1:
      return { verb: "set", ...put() };
    case 2:
      return { verb: "cas", ...put(), index: integer(cells[4], "kv.write.index") };
    case 3:
      return { verb: "lock", ...put(), session: text(cells[4], "kv.write.session") };
    case 4:
      return { verb: "unlock", ...put(), session: text(cells[4], "kv.write.session") };
    case 5:
      return { verb: "delete", key };
    case 6:
      return { verb: "delete-cas", key, index: integer(cells[2], "kv.write.index") };
    case 7:
      return { verb: "delete-tree", prefix: key };
    default:
      return throwSchemaError("a verb", "kv.write.verb");
  }
}

function packFlags({ flags }: { readonly flags: bigint }): bigint | number {
  return flags === 0n ? 0 : flags;
}
