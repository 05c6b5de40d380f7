import type { KeyVersion } from "../../api/client/index.ts";
import { escapeToSingleLine } from "../escape.ts";
import { formatColumns } from "../table.ts";

/** These appear only if a row has them. They come last, so that the others keep their places. */
const OPTIONAL_COLUMNS = [
  ["Name", "writerName"],
  ["Message", "message"],
  ["Service", "service"],
] as const;

/** Formats one line for each change, and adds what is known about its writer and its reason. */
export function formatHistoryTable<
  Row extends Pick<KeyVersion, "service" | "writerName" | "message">,
>(
  header: readonly string[],
  rows: readonly Row[],
  formatCells: (row: Row) => readonly string[],
): string {
  const columns = OPTIONAL_COLUMNS.filter(([, field]) => rows.some((row) => row[field]));
  const lines = rows.map((row) =>
    [...formatCells(row), ...columns.map(([, field]) => row[field] || "-")].map(escapeToSingleLine),
  );
  return formatColumns([[...header, ...columns.map(([title]) => title)], ...lines]);
}
