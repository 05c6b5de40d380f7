// The server-sent events of a change stream.
import { getErrorMessage, KvorumError } from "../../../lib/util/errors.ts";
import { quoteJson, quoteJsonBytes } from "../../../lib/util/json.ts";
import type { ChangeOp, ChangePage, ResetReason, WatchedRow } from "../../../model/index.ts";
import { HTTP_STATUS_BY_ERROR_CODE } from "../errors.ts";

export type RowWriter = (row: WatchedRow) => string;

export const OLD_SERVERS_STATUS = 501;
export const OLD_SERVERS_MESSAGE =
  "Cannot stream changes: a server runs an older version. Upgrade all servers, or use a blocking query";

/** Reports whether a server does not know the method that reads changes. */
export function isFromOldServer(error: unknown): boolean {
  return error instanceof KvorumError && error.code === "not-found";
}

/** The ID 0 makes a client that reconnects during the listing start over. */
export function formatResetEvent(reason: ResetReason): string {
  return `event: reset\nid: 0\ndata: {"Reason":"${reason}"}\n\n`;
}

export function formatListEvent(rows: readonly WatchedRow[], writeRow: RowWriter): string {
  return `event: list\ndata: {"Entries":[${rows.map(writeRow).join()}]}\n\n`;
}

export function formatIndexEvent(name: "synced" | "progress", index: number): string {
  return `event: ${name}\nid: ${index}\ndata: {"Index":${index}}\n\n`;
}

/** Formats the events that take a client from the index `after` to the end of the page. */
export function formatPage(page: ChangePage, after: number, writeRow: RowWriter): string {
  let text = "";
  for (const { index, ops } of page.events) {
    if (index <= after) continue;
    const changes = ops.map((op) => formatOp(op, writeRow)).join();
    text += `event: change\nid: ${index}\ndata: {"Index":${index},"Changes":[${changes}]}\n\n`;
  }
  return text === "" ? formatIndexEvent("progress", Math.max(after, page.index)) : text;
}

export function formatEndEvent(error: unknown): string {
  const code = error instanceof KvorumError ? error.code : "internal";
  const data = isFromOldServer(error)
    ? { Status: OLD_SERVERS_STATUS, Message: OLD_SERVERS_MESSAGE }
    : { Status: HTTP_STATUS_BY_ERROR_CODE[code], Message: getErrorMessage(error) };
  return `event: end\ndata: ${JSON.stringify(data)}\n\n`;
}

function formatOp(change: ChangeOp, writeRow: RowWriter): string {
  switch (change.op) {
    case "set":
      return `{"Op":"set","Entry":${writeRow(change.row)}}`;
    case "delete-key":
      return `{"Op":"delete","Key":${quoteJsonBytes(change.key)}}`;
    case "delete-tree":
      return `{"Op":"delete-tree","Prefix":${quoteJsonBytes(change.prefix)}}`;
    case "delete-instance":
      return `{"Op":"delete","Node":${quoteJson(change.node)},"ServiceID":${quoteJson(change.id)}}`;
  }
}
