// Formats the changes that `kv undo` can revert.
import type { RecentChange } from "../../api/client/index.ts";
import { formatKeyCount } from "./common.ts";
import { formatHistoryTable } from "./history-table.ts";

export function formatChangeList(changes: readonly RecentChange[]): string {
  return formatHistoryTable(["Change", "Time", "Kind", "Writer", "Keys"], changes, (change) => [
    change.id,
    change.time ?? "-",
    describeKind(change),
    change.writer || "-",
    describeKeys(change),
  ]);
}

function describeKind({ kind, reverts, isUnfinished }: RecentChange): string {
  const name = reverts === undefined ? kind : `undo of ${reverts}`;
  return isUnfinished ? `${name} (unfinished)` : name;
}

function describeKeys({ kind, key, count }: RecentChange): string {
  const name = key || "/";
  if (kind === "delete-tree") return `${name} (${formatKeyCount(count)})`;
  return count === 1 ? name : `${name} and ${count - 1} more`;
}
