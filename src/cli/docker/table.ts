import { escapeLine } from "../escape.ts";

/** Rows as docker prints them: each column at least ten wide, three blanks between, nothing behind the last one but what it has. */
export function dockerTable(rawRows: readonly (readonly string[])[]): string {
  const rows = rawRows.map((row) => row.map(escapeLine));
  const widths: number[] = [];
  for (const row of rows) for (const [at, cell] of row.entries()) widths[at] = Math.max(widths[at] ?? 10, [...cell].length + 3);
  return rows
    .map((row) => row.map((cell, at) => (at === row.length - 1 ? cell : cell + " ".repeat((widths[at] ?? 0) - [...cell].length))).join(""))
    .map((line) => `${line}\n`)
    .join("");
}
