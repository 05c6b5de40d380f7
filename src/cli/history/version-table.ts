// Formats the rows of `kv history`.
import type { JsonValue } from "../../lib/util/json.ts";
import { escapeToSingleLine } from "../escape.ts";
import { formatPathChange } from "../keys/difference.ts";
import type { DocumentChange } from "../keys/document-changes.ts";
import { formatKeyCount, MAX_PREVIEW_LENGTH, previewValue } from "./common.ts";
import { formatHistoryTable } from "./history-table.ts";
import type { ComparedVersion } from "./version-changes.ts";

/** With `showsAllChanges`, each changed path of a document has a line below its row. */
export function formatVersionTable(
  versions: readonly ComparedVersion[],
  showsAllChanges: boolean,
): string {
  const header = ["Index", "Time", "Action", "Writer", "Key", "Value"];
  const table = formatHistoryTable(header, versions, (version) => [
    String(version.index),
    version.time ?? "-",
    version.action,
    version.writer || "-",
    version.key || "/",
    describeValue(version),
  ]);
  if (!showsAllChanges) return table;
  const formatLine = (change: DocumentChange): string =>
    `    ${escapeToSingleLine(formatPathChange(change, { hidesValues: false, showsAll: true }))}`;
  const lines = table.split("\n");
  return lines
    .flatMap((line, at) => [line, ...(versions[at - 1]?.changes ?? []).map(formatLine)])
    .join("\n");
}

function describeValue({ value, isValueHidden, count, changes }: ComparedVersion): string {
  const [first] = changes;
  if (first !== undefined) {
    const isLong = first.path.length > MAX_PREVIEW_LENGTH;
    const path = isLong ? `${first.path.slice(0, MAX_PREVIEW_LENGTH)}...` : first.path;
    const text = formatPathChange({ ...first, path }, { hidesValues: false, showsAll: false });
    return changes.length === 1 ? text : `${text} (and ${changes.length - 1} more)`;
  }
  if (value !== undefined) return previewValue(value);
  if (isValueHidden) return "(hidden)";
  return count === undefined ? "" : `(${formatKeyCount(count)})`;
}

export function toVersionJson(version: ComparedVersion): JsonValue {
  const { index, time, action, key, value, count, changes } = version;
  const { writer, writerName, message, service } = version;
  const changeRows = changes.map((change) => ({ Action: change.action, Path: change.path }));
  return {
    Index: index,
    Time: time ?? null,
    Action: action,
    Writer: writer,
    ...(writerName !== undefined && { WriterName: writerName }),
    ...(message !== undefined && { Message: message }),
    ...(service !== undefined && { Service: service }),
    Key: key,
    ...(value && { Value: value.toString("base64") }),
    ...(version.isValueHidden && { ValueHidden: true }),
    ...(count !== undefined && { Count: count }),
    ...(changes.length > 0 && { Changes: changeRows }),
  };
}
