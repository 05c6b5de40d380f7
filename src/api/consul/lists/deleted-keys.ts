import { byteStringToUtf8, utf8ToByteString } from "../../../lib/util/byte-string.ts";
import { callPaged } from "../reads.ts";
import { forEachRow, type UiListHandler } from "./row.ts";

/** More changes than the recent history holds, so that no deletion is cut off by later writes. */
const MAX_SCANNED_CHANGES = 100_000;

/** Lists the deletions under a prefix that the history has: folders first, and then newest first. */
export const listDeletedKeyRows: UiListHandler = async (call, context, add) => {
  const key = utf8ToByteString(call.query.get("under"));
  const request = { key, recurse: true, limit: MAX_SCANNED_CHANGES };
  const changes = await callPaged(call, context, "History.Changes", request);
  await forEachRow(context, changes, (change) => {
    const Recursive = change.kind === "delete-tree";
    if (!Recursive && change.kind !== "delete") return;
    const Key = byteStringToUtf8(change.key);
    add({
      order: Key,
      section: Recursive ? 0 : 1,
      status: "none",
      search: () => Key,
      toJson: () => ({ Key, Recursive, Change: change.id, Time: change.timeMs }),
    });
  });
  return { index: 1, lastContactMs: 0, knownLeader: true };
};
