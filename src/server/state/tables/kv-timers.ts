import type { ByteString } from "../../../lib/util/byte-string.ts";
import { byteStringSchema, integerSchema, record } from "../../../lib/util/schema.ts";
import type { TableDefinition } from "./table.ts";

/** The timer of a key that has a lifetime. See `kv-expiry.ts`. */
export interface KeyTimer {
  readonly key: ByteString;
  /** The index of the key's last write, even if that changed nothing else. */
  readonly index: number;
  /** A time on the expiry clock, or 0 while the timer is pending. */
  readonly deadlineMs: number;
}

export const KEY_TIMERS_TABLE: TableDefinition<KeyTimer, "pending" | "deadline"> = {
  record: 17,
  stored: record<KeyTimer>({
    key: byteStringSchema,
    index: integerSchema,
    deadlineMs: integerSchema,
  }),
  key: ({ key }) => key,
  by: {
    pending: ({ key, index, deadlineMs }) => (deadlineMs > 0 ? [] : [encodeSortable(index, key)]),
    deadline: ({ key, deadlineMs }) => (deadlineMs > 0 ? [encodeSortable(deadlineMs, key)] : []),
  },
  // The size of the key includes its timer, so that prefix quotas count both.
  measure: () => 0,
};

/** Returns a tree key that sorts by a non-negative safe integer, and then by `suffix`. */
export function encodeSortable(integer: number, suffix = ""): string {
  // Unlike `+`, `join` returns a flat string, which is smaller and compares faster.
  return [String(integer).padStart(16, "0"), suffix].join("");
}
