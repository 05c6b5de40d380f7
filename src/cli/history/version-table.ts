// Formats the rows of `kv history`.
import type { JsonValue } from "../../lib/util/json.ts";
import { escapeToSingleLine } from "../escape.ts";
import { formatPathChange } from "../keys/difference.ts";
import type { DocumentChange } from "../keys/document-changes.ts";
import { formatColumns } from "../table.ts";
import { formatKeyCount, MAX_PREVIEW_LENGTH, previewValue } from "./common.ts";
import type { ComparedVersion } from "./version-changes.ts";

/** The columns that appear only if a row has them. They come last, so the others keep their place. */
const OPTIONAL_COLUMNS = [["Service", "service"]] as const;

/** With `showsAllChanges`, each changed path of a document has a line below its row. */
export function formatVersionTable(
  versions: readonly ComparedVersion[],
  showsAllChanges: boolean,
): string {
  const columns = OPTIONAL_COLUMNS.filter(([, field]) => versions.some((row) => row[field]));
  const header = ["Index", "Time", "Action", "Writer", "Key", "Value"];
  const rows = versions.map((version) => [
    String(version.index),
    version.time ?? "-",
    version.action,
    version.writer || "-",
    version.key || "/",
    describeValue(version),
    ...columns.map(([, field]) => version[field] || "-"),
  ]);
  const table = formatColumns([
    [...header, ...columns.map(([title]) => title)],
    ...rows.map((row) => row.map(escapeToSingleLine)),
  ]);
  if (!showsAllChanges) return table;
  const formatLine = (change: DocumentChange): string =>
    `    ${escapeToSingleLine(formatPathChange(change, { hidesValues: false, showsAll: true }))}`;
  const lines = table.split("\n");
  return lines
    .flatMap((line, at) => [line, ...(versions[at - 1]?.changes ?? []).map(formatLine)])
    .join("\n");
}

function describeValue({ value, count, changes }: ComparedVersion): string {
  const [first] = changes;
  if (first !== undefined) {
    const isLong = first.path.length > MAX_PREVIEW_LENGTH;
    const path = isLong ? `${first.path.slice(0, MAX_PREVIEW_LENGTH)}...` : first.path;
    const text = formatPathChange({ ...first, path }, { hidesValues: false, showsAll: false });
    return changes.length === 1 ? text : `${text} (and ${changes.length - 1} more)`;
  }
  if (value !== undefined) return previewValue(value);
  return count === undefined ? "" : `(${formatKeyCount(count)})`;
}

export function toVersionJson(version: ComparedVersion): JsonValue {
  const { index, time, action, writer, service, key, value, count, changes } = version;
  const changeRows = changes.map((change) => ({ Action: change.action, Path: change.path }));
  return {
    Index: index,
    Time: time ?? null,
    Action: action,
    Writer: writer,
    ...(service !== undefined && { Service: service }),
    Key: key,
    ...(value && { Value: value.toString("base64") }),
    ...(count !== undefined && { Count: count }),
    ...(changes.length > 0 && { Changes: changeRows }),
  };
}
