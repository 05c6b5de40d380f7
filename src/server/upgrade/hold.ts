import { utf8ToByteString } from "../../lib/util/byte-string.ts";
import { NEUTRAL_WRITE, UPGRADE_HOLD_KEY } from "../../model/index.ts";
import { propose, type ServerContext } from "../context.ts";

const KEY = utf8ToByteString(UPGRADE_HOLD_KEY);

export function isUpgradeHeld({ state }: ServerContext): boolean {
  return state.tables.kv.rows.get(KEY) !== undefined;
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
  await propose(context, "kv.write", write, NEUTRAL_WRITE);
}
