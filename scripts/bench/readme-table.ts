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
  keys: ["Three idle servers: memory", "Three idle servers: CPU"],
  start: ["Dev agent startup, to the first response", "Dev agent startup, to the first write"],
};

/** Returns the README with the page's current figures. Throws if the page lacks a row. */
export function replaceFigures(readme: string, page: string): string {
  assert.match(readme, BLOCK, "The README has no markers for its figures");
  const rows = Object.entries(HEADLINES).flatMap(([section, names]) =>
    names.map((name) => readRow(page, section, name)),
  );
  const [, kvorum = "", , tunedConsul = ""] = readRow(page, "availability", "Leader crashes");
  rows.push(["Disruption when the leader crashes", kvorum, tunedConsul]);
  const padded = rows.map((row) => COLUMNS.map((_, column) => row[column] ?? "–"));
  const versions = [...Object.keys(HEADLINES), "availability"].flatMap(
    (section) => readSection(page, section).match(/\b(Kvorum|Consul|etcd) v[\d.]*\d/g) ?? [],
  );
  const programs = new Intl.ListFormat("en-GB").format(new Set(versions));
  const lines = ["", ...table(COLUMNS, padded), "", `Measured with ${programs}.`, ""];
  return readme.replace(BLOCK, () => lines.join("\n"));
}

function readSection(page: string, section: string): string {
  const [, text] = page.split(new RegExp(`<!-- bench:${section}:(?:begin|end) -->`));
  return text ?? assert.fail(`The benchmark page has no section "${section}"`);
}

function readRow(page: string, section: string, name: string): readonly string[] {
  const lines = readSection(page, section).split("\n");
  const row = lines.find((line) => line.startsWith(`| ${name} |`));
  assert(row !== undefined, `The README needs the measurement "${name}"`);
  return row.slice("| ".length, -" |".length).split(" | ");
}
