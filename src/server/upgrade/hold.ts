import { utf8ToByteString } from "../../lib/util/byte-string.ts";
import { LOG_VERSION, type TxnOp, UPGRADE_HOLD_KEY } from "../../model/index.ts";
import type { ServerContext } from "../context.ts";
import { appendKeyToSnapshot, createUpgradeHold } from "../state/index.ts";

type KvOp = Extract<TxnOp, { readonly kind: "kv" }>["op"];

const KEY = utf8ToByteString(UPGRADE_HOLD_KEY);

export const HOLD_DELETION_MESSAGE =
  `Cannot delete "${UPGRADE_HOLD_KEY}" recursively or in a transaction, because that would make ` +
  'the upgrade irreversible. Leave this key out, or run "kvorum operator finalize-upgrade" first';

export function isUpgradeHeld({ state }: ServerContext): boolean {
  return state.tables.kv.rows.get(KEY) !== undefined;
}

/**
 * Reports whether a write would delete the hold of an unfinished upgrade. Bulk operations must not
 * apply such a write, because finalizing cannot be undone.
 */
export function endsUpgradeHold(context: ServerContext, write: KvOp): boolean {
  const deletesKey =
    write.verb === "delete-tree"
      ? KEY.startsWith(write.prefix)
      : (write.verb === "delete" || write.verb === "delete-cas") && write.key === KEY;
  return deletesKey && context.state.clusterVersion < LOG_VERSION && isUpgradeHeld(context);
}

/** Adds the current hold to the state that a restore replicates, so that it never lapses. */
export function includeUpgradeHold(
  context: ServerContext,
  chunks: AsyncIterable<Uint8Array>,
): AsyncIterable<Uint8Array> {
  if (!isUpgradeHeld(context)) return chunks;
  return appendKeyToSnapshot(chunks, () => {
    const hold = context.state.tables.kv.rows.get(KEY);
    return hold && createUpgradeHold(hold);
  });
}
