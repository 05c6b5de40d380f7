// The server-sent events of a change stream.
import {
  type ByteString,
  byteStringToBase64,
  byteStringToUtf8,
  utf8ToByteString,
} from "../../../lib/util/byte-string.ts";
import { formatDurationMs } from "../../../lib/util/duration.ts";
import { getErrorMessage, KvorumError } from "../../../lib/util/errors.ts";
import { quoteJson, quoteJsonBytes } from "../../../lib/util/json.ts";
import {
  type ChangeOp,
  type ChangePage,
  type ResetReason,
  type StreamPosition,
  type WatchedRow,
  writeInstanceWithChecks,
  writeKvEntry,
} from "../../../model/index.ts";
import { HTTP_STATUS_BY_ERROR_CODE } from "../errors.ts";
import { translateInstanceAddresses } from "../translate-addresses.ts";

export interface EventFormat {
  /** Makes IDs `INDEX-EPOCH`. It is optional because existing clients read an ID as an index. */
  readonly hasEpochInIds: boolean;
  /** The field `HasToken` of `synced` events, if they have it. */
  readonly hasToken?: boolean;
  readonly hasLifetimes: boolean;
  readonly translatesAddresses: boolean;
}

/** The ID 0 makes a client that reconnects during the listing start over. */
export function formatResetEvent(reason: ResetReason): string {
  return `event: reset\nid: 0\ndata: {"Reason":"${reason}"}\n\n`;
}

export function formatListEvent(rows: readonly WatchedRow[], format: EventFormat): string {
  const entries = rows.map((row) => formatRow(row, format)).join();
  return `event: list\ndata: {"Entries":[${entries}]}\n\n`;
}

export function formatSyncedEvent(
  position: StreamPosition,
  format: EventFormat,
  missingPermission = "",
): string {
  let fields = missingPermission && `,"MissingPermission":${quoteJson(missingPermission)}`;
  if (format.hasToken !== undefined) fields += `,"HasToken":${format.hasToken}`;
  return formatEventAt("synced", position, format, fields);
}

/** Formats the events that take a client from the index `after` to the end of the page. */
export function formatPage(page: ChangePage, after: number, format: EventFormat): string {
  const { epoch } = page;
  let text = "";
  for (const { index, ops } of page.events) {
    if (index <= after) continue;
    const changes = ops.map((op) => formatOp(op, format)).join();
    text += formatEventAt("change", { index, epoch }, format, `,"Changes":[${changes}]`);
  }
  return text || formatEventAt("progress", { index: Math.max(after, page.index), epoch }, format);
}

export function formatEndEvent(error: unknown): string {
  const code = error instanceof KvorumError ? error.code : "internal";
  const data = { Status: HTTP_STATUS_BY_ERROR_CODE[code], Message: getErrorMessage(error) };
  return `event: end\ndata: ${JSON.stringify(data)}\n\n`;
}

function formatEventAt(
  name: "synced" | "change" | "progress",
  { index, epoch = "" }: StreamPosition,
  format: EventFormat,
  fields = "",
): string {
  const id = format.hasEpochInIds && epoch !== "" ? `${index}-${epoch}` : index;
  const epochField = epoch && `,"Epoch":"${epoch}"`;
  return `event: ${name}\nid: ${id}\ndata: {"Index":${index}${fields}${epochField}}\n\n`;
}

function formatRow(row: WatchedRow, { hasLifetimes, translatesAddresses }: EventFormat): string {
  if (!("key" in row))
    return writeInstanceWithChecks(translatesAddresses ? translateInstanceAddresses(row) : row);
  let fields = formatExactName("Key", row.key);
  if (hasLifetimes && row.expiresAfterMs !== undefined)
    fields += `,"ExpiresAfter":"${formatDurationMs(row.expiresAfterMs)}"`;
  const json = writeKvEntry(row);
  return fields === "" ? json : `${json.slice(0, -1)}${fields}}`;
}

/** Returns an additional field for a name that is not UTF-8, which JSON cannot represent. */
function formatExactName(field: "Key" | "Prefix", name: ByteString): string {
  const isUtf8 = utf8ToByteString(byteStringToUtf8(name)) === name;
  return isUtf8 ? "" : `,"${field}Base64":"${byteStringToBase64(name)}"`;
}

function formatOp(change: ChangeOp, format: EventFormat): string {
  switch (change.op) {
    case "set":
      return `{"Op":"set","Entry":${formatRow(change.row, format)}}`;
    case "delete-key": {
      let fields = formatExactName("Key", change.key);
      if (change.cause) fields += `,"Cause":"${change.cause}"`;
      if (change.previous) fields += `,"Previous":${formatRow(change.previous, format)}`;
      return `{"Op":"delete","Key":${quoteJsonBytes(change.key)}${fields}}`;
    }
    case "delete-tree": {
      const fields = formatExactName("Prefix", change.prefix);
      return `{"Op":"delete-tree","Prefix":${quoteJsonBytes(change.prefix)}${fields}}`;
    }
    case "delete-instance":
      return `{"Op":"delete","Node":${quoteJson(change.node)},"ServiceID":${quoteJson(change.id)}}`;
  }
}
