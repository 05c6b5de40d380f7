import { indentJson, isJsonArray, isJsonObject, type JsonObject, type JsonValue, writeJson } from "../../../lib/util/json.ts";
import type { Terminal } from "../../command.ts";
import type { FlagSpec, Flags } from "../../flags.ts";

/** How rows are printed. */
export const OUTPUT_FLAGS: readonly FlagSpec[] = [
  { name: "format", kind: "string", help: "pretty, which it is when not given, or json." },
  { name: "meta", kind: "bool", help: "Prints digest and indexes as well." },
];

/** A line of a row: a label with its value, or with lines of its own below it. */
export type Line = readonly [label: string, value: string | readonly string[]];
export interface Shown {
  /** Of the column of labels. */
  readonly width: number;
  readonly lines: (row: JsonObject, how: { readonly meta: boolean; readonly listed: boolean }) => readonly Line[];
}
export interface Output {
  readonly flags: Flags;
  readonly terminal: Terminal;
}

/** Prints one row as Consul does: labels in a column, lists below them. */
export function printRow(row: JsonObject, shown: Shown, { flags, terminal }: Output): void {
  if (isJson(flags)) return printJson(row, terminal);
  const { lines, endsBlank } = linesOf(shown.lines(row, { meta: flags.bool("meta"), listed: false }), shown.width, "");
  for (const line of lines) terminal.print(line);
  if (endsBlank) terminal.print("");
}

/** Prints rows below their names. */
export function printNamed(rows: readonly JsonObject[], name: string, shown: Shown, { flags, terminal }: Output): void {
  if (isJson(flags)) return printJson([...rows], terminal);
  for (const row of rows) {
    terminal.print(`${textOf(row[name])}:`);
    for (const line of linesOf(shown.lines(row, { meta: flags.bool("meta"), listed: true }), LISTED_WIDTH, "   ").lines) terminal.print(line);
  }
  terminal.print("");
}

export const isJson = (flags: Flags): boolean => flags.string("format") === "json";

export function printJson(value: JsonValue, terminal: Terminal): void {
  terminal.print(indentJson(writeJson(value)));
}

const LISTED_WIDTH = 14;
/** Settings of several lines stand below their label, at the end of a row. */
const LAST = new Set(["Rules", "Config"]);

function linesOf(shown: readonly Line[], width: number, indent: string): { readonly lines: readonly string[]; readonly endsBlank: boolean } {
  const lines = shown.flatMap(([label, value]) => {
    if (typeof value !== "string") return value.length === 0 ? [] : [`${indent}${label}:`, ...value.map((item) => `${indent}   ${item}`)];
    return LAST.has(label) ? [`${indent}${label}:`, value] : [`${indent}${`${label}:`.padEnd(width)}${value}`];
  });
  return { lines, endsBlank: !shown.some(([label]) => LAST.has(label)) };
}

export function textOf(value: JsonValue | undefined): string {
  return typeof value === "string" ? value : value === undefined || value === null ? "" : String(value);
}

export function rowsIn(value: JsonValue | undefined): readonly JsonObject[] {
  return value !== undefined && isJsonArray(value) ? value.filter(isJsonObject) : [];
}

const hex = (row: JsonObject): string => Buffer.from(textOf(row["Hash"]), "base64").toString("hex");
export function metaLines(row: JsonObject, isWanted: boolean): readonly Line[] {
  if (!isWanted) return [];
  const digest: readonly Line[] = row["Hash"] === undefined ? [] : [["Hash", hex(row)]];
  return [...digest, ["Create Index", textOf(row["CreateIndex"])], ["Modify Index", textOf(row["ModifyIndex"])]];
}

/** What tokens and roles grant. */
export function grantLines(row: JsonObject): readonly Line[] {
  const links = (name: string): readonly string[] => rowsIn(row[name]).map((link) => `${textOf(link["ID"])} - ${textOf(link["Name"])}`);
  const services = rowsIn(row["ServiceIdentities"]).map((one) => {
    const where = one["Datacenters"];
    return `${textOf(one["ServiceName"])} (Datacenters: ${where !== undefined && isJsonArray(where) && where.length > 0 ? where.map(textOf).join(", ") : "all"})`;
  });
  const nodes = rowsIn(row["NodeIdentities"]).map((one) => `${textOf(one["NodeName"])} (Datacenter: ${textOf(one["Datacenter"])})`);
  return [
    ["Policies", links("Policies")],
    ["Roles", links("Roles")],
    ["Service Identities", services],
    ["Node Identities", nodes],
  ];
}
