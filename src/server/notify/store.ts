import {
  type NotificationRows,
  type ReceiverRow,
  SAFE_TO_REPEAT,
  type TableChange,
  type WriteOrigin,
} from "../../model/index.ts";
import { propose, type ServerContext, unwrapWriteOutcome } from "../context.ts";
import { MAX_NOTICES_PER_WRITE } from "./limits.ts";
import type { NoticeChange } from "./planner.ts";
import { isSilenceActive } from "./silences.ts";

/** Commits changes, and skips those whose expected index is out of date. */
export async function writeRows(
  context: ServerContext,
  changes: readonly TableChange<NotificationRows>[],
  origin: WriteOrigin,
  response?: unknown,
): Promise<void> {
  const noted = origin.withNote({ response });
  const at = Math.round(context.platform.clock.wall());
  unwrapWriteOutcome(await propose(context, "notify.write", { changes, whole: false, at }, noted));
}

/** Stores the notices of a receiver, unless the receiver has been deleted. */
export async function writeNotices(
  context: ServerContext,
  receiver: string,
  changes: readonly NoticeChange[],
): Promise<void> {
  const rows = changes.map(({ phase, problem }): TableChange<NotificationRows> => {
    const id = `${receiver}/${problem.id}`;
    return phase === "deleted"
      ? { table: "notices", seen: undefined, delete: id }
      : { table: "notices", seen: undefined, put: { id, phase, problem } };
  });
  for (let from = 0; from < rows.length; from += MAX_NOTICES_PER_WRITE) {
    if (context.state.notifications.findReceiver(receiver) === undefined) return;
    await writeRows(context, rows.slice(from, from + MAX_NOTICES_PER_WRITE), SAFE_TO_REPEAT);
  }
}

/** Sets or clears the failure of a receiver, unless the receiver has changed since it was read. */
export async function recordFailure(
  context: ServerContext,
  { id, spec, failure, modifyIndex }: ReceiverRow,
  error: string | undefined,
): Promise<void> {
  if (error === failure?.error) return;
  const since = failure?.since ?? Math.round(context.platform.clock.wall());
  const put = { id, spec, ...(error !== undefined && { failure: { since, error } }) };
  await writeRows(context, [{ table: "receivers", seen: modifyIndex, put }], SAFE_TO_REPEAT);
}

/** Returns the patterns of the silences that apply now. */
export function listActiveSilences({ state, platform }: ServerContext): readonly string[] {
  const now = platform.clock.wall();
  return state.notifications
    .listSilences()
    .flatMap((silence) => (isSilenceActive(silence, now) ? silence.id : []));
}
