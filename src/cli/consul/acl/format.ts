import {
  asJsonObjects,
  indentJson,
  isJsonArray,
  isJsonObject,
  type JsonObject,
  type JsonValue,
  writeJson,
} from "../../../lib/util/json.ts";
import type { Terminal } from "../../command.ts";
import type { FlagSet, FlagSpec } from "../../flags.ts";

export const FORMAT_FLAG: FlagSpec = {
  name: "format",
  kind: "string",
  help: "Output format: pretty (default) or json.",
};

/** Flags that control the output format of ACL resources. */
export const OUTPUT_FLAGS: readonly FlagSpec[] = [
  FORMAT_FLAG,
  { name: "meta", kind: "bool", help: "Also prints the content hash and Raft indexes." },
];

/** A labeled field. A list value is printed below the label, one item per line. */
export type AclFieldLine = readonly [label: string, value: string | readonly string[]];
export interface AclResourceLayout {
  /** Width of the label column. */
  readonly width: number;
  readonly lines: (
    row: JsonObject,
    how: { readonly meta: boolean; readonly listed: boolean },
  ) => readonly AclFieldLine[];
}
export interface AclOutputContext {
  readonly flags: FlagSet;
  readonly terminal: Terminal;
}

/** Prints one resource in Consul's layout, with aligned labels and indented lists. */
export function printAclResource(
  row: JsonObject,
  layout: AclResourceLayout,
  { flags, terminal }: AclOutputContext,
): void {
  if (isJsonFormat(flags)) return printJson(row, terminal);
  const { lines, endsWithBlankLine } = formatLines(
    layout.lines(row, { meta: flags.bool("meta"), listed: false }),
    layout.width,
    "",
  );
  for (const line of lines) terminal.print(line);
  if (endsWithBlankLine) terminal.print("");
}

/** Prints each resource under a heading with its name. */
export function printAclResourceList(
  rows: readonly JsonObject[],
  name: string,
  layout: AclResourceLayout,
  { flags, terminal }: AclOutputContext,
): void {
  if (isJsonFormat(flags)) return printJson([...rows], terminal);
  for (const row of rows) {
    terminal.print(`${toDisplayText(row[name])}:`);
    for (const line of formatLines(
      layout.lines(row, { meta: flags.bool("meta"), listed: true }),
      LISTED_WIDTH,
      "   ",
    ).lines)
      terminal.print(line);
  }
  terminal.print("");
}

export const isJsonFormat = (flags: FlagSet): boolean => flags.string("format") === "json";

export function printJson(value: JsonValue, terminal: Terminal): void {
  terminal.print(indentJson(writeJson(value)));
}

const LISTED_WIDTH = 14;
/**
 * Fields with multi-line values. They are printed after all other fields, with the value below the
 * label.
 */
const MULTILINE_FIELDS = new Set(["Rules", "Config"]);

function formatLines(
  layout: readonly AclFieldLine[],
  width: number,
  indent: string,
): { readonly lines: readonly string[]; readonly endsWithBlankLine: boolean } {
  const lines = layout.flatMap(([label, value]) => {
    if (typeof value !== "string")
      return value.length === 0
        ? []
        : [`${indent}${label}:`, ...value.map((item) => `${indent}   ${item}`)];
    return MULTILINE_FIELDS.has(label)
      ? [`${indent}${label}:`, value]
      : [`${indent}${`${label}:`.padEnd(width)}${value}`];
  });
  return { lines, endsWithBlankLine: !layout.some(([label]) => MULTILINE_FIELDS.has(label)) };
}

export function toDisplayText(value: JsonValue | undefined): string {
  return typeof value === "string"
    ? value
    : value === undefined || value === null
      ? ""
      : String(value);
}

const hex = (row: JsonObject): string =>
  Buffer.from(toDisplayText(row["Hash"]), "base64").toString("hex");
export function formatAclMetadataLines(row: JsonObject, enabled: boolean): readonly AclFieldLine[] {
  if (!enabled) return [];
  const digest: readonly AclFieldLine[] = row["Hash"] === undefined ? [] : [["Hash", hex(row)]];
  return [
    ...digest,
    ["Create Index", toDisplayText(row["CreateIndex"])],
    ["Modify Index", toDisplayText(row["ModifyIndex"])],
  ];
}

/** Formats the policies, roles and identities attached to a token or role. */
export function formatAclGrantLines(row: JsonObject): readonly AclFieldLine[] {
  const links = (name: string): readonly string[] =>
    asJsonObjects(row[name]).map(
      (link) => `${toDisplayText(link["ID"])} - ${toDisplayText(link["Name"])}`,
    );
  const services = asJsonObjects(row["ServiceIdentities"]).map((one) => {
    const datacenters = one["Datacenters"];
    return `${toDisplayText(one["ServiceName"])} (Datacenters: ${datacenters !== undefined && isJsonArray(datacenters) && datacenters.length > 0 ? datacenters.map(toDisplayText).join(", ") : "all"})`;
  });
  const nodes = asJsonObjects(row["NodeIdentities"]).map(
    (one) => `${toDisplayText(one["NodeName"])} (Datacenter: ${toDisplayText(one["Datacenter"])})`,
  );
  const templated = asJsonObjects(row["TemplatedPolicies"]).map(
    ({ TemplateName, TemplateVariables }) =>
      isJsonObject(TemplateVariables)
        ? `${toDisplayText(TemplateName)} (Name: ${toDisplayText(TemplateVariables["name"])})`
        : toDisplayText(TemplateName),
  );
  return [
    ["Policies", links("Policies")],
    ["Roles", links("Roles")],
    ["Service Identities", services],
    ["Node Identities", nodes],
    ["Templated Policies", templated],
  ];
}
