// Explains why the history cannot answer a read.
import { formatGoJsonTime } from "../../lib/platform/index.ts";
import type { ByteString } from "../../lib/util/byte-string.ts";
import { quoteGoBytes } from "../../lib/util/encoding/go-quote.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { KeyEvent } from "../../model/index.ts";
import type { StateStore } from "../state/index.ts";

/** Returns a longer prefix with durable history, which a read of `key` cannot use. */
export function findRetainedBelow(
  { tables }: StateStore,
  key: ByteString,
  isVisible: (prefix: string) => boolean,
): ByteString | undefined {
  const rules = tables.retention.rows.valuesUnder(key);
  return rules.find(({ prefix }) => prefix !== key && isVisible(prefix))?.prefix;
}

export function createHiddenValuesError(): KvorumError {
  return new KvorumError(
    "conflict",
    "These keys have no durable history, and journal.keep_values is off on the leader",
  );
}

export function createPastValueDenial(key: ByteString): KvorumError {
  return new KvorumError(
    "permission-denied",
    `Permission denied: a past value of ${quoteGoBytes(key)} needs write access to that key`,
  );
}

export function createTooOldError(
  { action, key, index, timeMs }: KeyEvent,
  retained: ByteString | undefined,
): KvorumError {
  const time = timeMs === 0 ? "" : ` (${formatGoJsonTime(timeMs)})`;
  const reason = action === "start" ? "" : ", because of a purge";
  const hint = retained ? `. The prefix ${quoteGoBytes(retained)} has its own durable history` : "";
  return new KvorumError(
    "conflict",
    `The history of ${quoteGoBytes(key)} reaches back only to index ${index}${time}${reason}${hint}`,
  );
}
