import { utf8ToByteString } from "../../lib/util/byte-string.ts";
import {
  LOG_VERSION,
  NEUTRAL_WRITE,
  SAFE_TO_REPEAT,
  type TxnOp,
  UPGRADE_HOLD_KEY,
} from "../../model/index.ts";
import { propose, type ServerContext } from "../context.ts";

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

/** Runs a restore, and sets the hold again if the restored snapshot did not contain it. */
export async function preserveUpgradeHold(
  context: ServerContext,
  restore: () => Promise<void>,
): Promise<void> {
  const hold = context.state.tables.kv.rows.get(KEY);
  if (hold === undefined) return restore();
  using _pause = context.logVersions.pause();
  await restore();
  if (isUpgradeHeld(context)) return;
  const value = Buffer.from(hold.value, "latin1");
  const write = { verb: "set", key: KEY, value, flags: hold.flags } as const;
  await propose(context, "kv.write", write, SAFE_TO_REPEAT, NEUTRAL_WRITE);
}
