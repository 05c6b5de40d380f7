import { escapeToSingleLine } from "../escape.ts";

/**
 * Formats a table as Docker does: columns are at least ten characters wide and three spaces apart,
 * and the last column is not padded.
 */
export function formatDockerTable(rawRows: readonly (readonly string[])[]): string {
  const rows = rawRows.map((row) => row.map(escapeToSingleLine));
  const widths: number[] = [];
  for (const row of rows)
    for (const [at, cell] of row.entries())
      widths[at] = Math.max(widths[at] ?? 10, [...cell].length + 3);
  return rows
    .map((row) =>
      row
        .map((cell, at) =>
          at === row.length - 1 ? cell : cell + " ".repeat((widths[at] ?? 0) - [...cell].length),
        )
        .join(""),
    )
    .map((line) => `${line}\n`)
    .join("");
}
