import { escapeControlCharacters } from "./escape.ts";

/**
 * Formats a table as Consul does, with two spaces between columns by default and no trailing
 * whitespace. A code point counts as one column, because loading `string-width` 8 would add 33 ms of
 * CPU time to each command that prints a table.
 */
export function formatColumns(rawRows: readonly (readonly string[])[], gap = 2): string {
  const rows = rawRows.map((row) => row.map(escapeControlCharacters));
  const widths: number[] = [];
  for (const row of rows)
    for (const [at, cell] of row.entries())
      widths[at] = Math.max(widths[at] ?? 0, [...cell].length);
  return rows
    .map((row) =>
      row
        // Padding the last cell would cost the length of the longest one in every row.
        .map((cell, at) => (at === row.length - 1 ? cell : pad(cell, (widths[at] ?? 0) + gap)))
        .join("")
        .trimEnd(),
    )
    .join("\n");
}

function pad(cell: string, width: number): string {
  return cell + " ".repeat(width - [...cell].length);
}
