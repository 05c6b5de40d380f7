// Copies the README's figures from the tables of the benchmark page.
import assert from "node:assert/strict";
import { table } from "../manual/markdown.ts";

const BLOCK = /(?<=<!-- figures:begin -->\n).*(?=<!-- figures:end -->)/s;
const COLUMNS = ["Measurement", "Kvorum", "Consul", "Ratio", "etcd", "Ratio"];

/**
 * The rows to copy, by section. The list is fixed so that the selection cannot favor either
 * program. Where a measurement has a better and a worse variant, both are listed.
 */
const HEADLINES: Readonly<Record<string, readonly string[]>> = {
  day: ["An ordinary day, six agents: CPU time", "An ordinary day, six agents: memory"],
  deployed: [
    "Put, 64 connections",
    "Put, 1 connection",
    "Get, 64 connections",
    "Get, 1 connection",
    "Health of 500 services",
    "DNS SRV of 500 services",
    "Client agent's memory, after the load",
    "Client agent's memory, 30 s later",
  ],
  start: ["Dev agent startup, to the first response", "Dev agent startup, to the first write"],
};

interface Headline {
  readonly cells: readonly string[];
  /** The programs and versions that the row's section was measured with. */
  readonly programs: readonly string[];
}

/**
 * Returns the README with the page's current figures. A section without a table contributes no
 * rows. Throws if a table lacks a row.
 */
export function replaceFigures(readme: string, page: string): string {
  assert.match(readme, BLOCK, "The README has no markers for its figures");
  const headlines = Object.entries(HEADLINES)
    .filter(([section]) => readSection(page, section).includes("|"))
    .flatMap(([section, names]) => names.map((name) => readRow(page, section, name)));
  const { cells, programs } = readRow(page, "availability", "Leader crashes");
  const [, kvorum = "", , tunedConsul = ""] = cells;
  headlines.push({ cells: ["Disruption when the leader crashes", kvorum, tunedConsul], programs });
  const rows = headlines.map((row) => COLUMNS.map((_, column) => row.cells[column] ?? "–"));
  const lines = ["", ...table(COLUMNS, rows), "", ...describeVersions(headlines), ""];
  return readme.replace(BLOCK, () => lines.join("\n"));
}

/** Returns a sentence for each range of rows that share a version of Kvorum. */
function describeVersions(headlines: readonly Headline[]): readonly string[] {
  const ranges: { first: number; last: number; programs: string[] }[] = [];
  for (const [at, { programs }] of headlines.entries()) {
    const range = ranges.at(-1);
    if (range !== undefined && range.programs[0] === programs[0]) {
      range.last = at + 1;
      range.programs.push(...programs);
    } else ranges.push({ first: at + 1, last: at + 1, programs: [...programs] });
  }
  return ranges.map(({ first, last, programs }) => {
    const list = new Intl.ListFormat("en-GB").format(new Set(programs));
    if (ranges.length === 1) return `Measured with ${list}.`;
    const rows = first === last ? `Row ${first} was` : `Rows ${first}–${last} were`;
    return `${rows} measured with ${list}.`;
  });
}

function readSection(page: string, section: string): string {
  const [, text] = page.split(new RegExp(`<!-- bench:${section}:(?:begin|end) -->`));
  return text ?? assert.fail(`The benchmark page has no section "${section}"`);
}

function readRow(page: string, section: string, name: string): Headline {
  const text = readSection(page, section);
  const row = text.split("\n").find((line) => line.startsWith(`| ${name} |`));
  assert(row !== undefined, `The README needs the measurement "${name}"`);
  return {
    cells: row.slice("| ".length, -" |".length).split(" | "),
    programs: text.match(/\b(Kvorum|Consul|etcd) v[\d.]*\d/g) ?? [],
  };
}
