// Formats the changes that `kv undo` can revert.
import type { RecentChange } from "../../api/client/index.ts";
import { escapeToSingleLine } from "../escape.ts";
import { formatColumns } from "../table.ts";
import { formatKeyCount } from "./common.ts";

export function formatChangeList(changes: readonly RecentChange[]): string {
  const rows = changes.map((change) => [
    change.id,
    change.time ?? "-",
    describeKind(change),
    change.writer || "-",
    describeKeys(change),
  ]);
  return formatColumns([["Change", "Time", "Kind", "Writer", "Keys"], ...rows]);
}

function describeKind({ kind, reverts, isUnfinished }: RecentChange): string {
  const name = reverts === undefined ? kind : `undo of ${reverts}`;
  return isUnfinished ? `${name} (unfinished)` : name;
}

function describeKeys({ kind, key, count }: RecentChange): string {
  const name = escapeToSingleLine(key || "/");
  if (kind === "delete-tree") return `${name} (${formatKeyCount(count)})`;
  return count === 1 ? name : `${name} and ${count - 1} more`;
}
