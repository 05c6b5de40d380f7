import {
  asJsonObjects,
  isJsonArray,
  isJsonObject,
  type JsonObject,
  type JsonValue,
} from "../../../lib/util/json.ts";
import { type CommandContext, printResult } from "../../command-helpers.ts";
import type { FlagSpec } from "../../flags.ts";
import { PRETTY_FORMAT_FLAG } from "../../json-format.ts";

/** Flags that control the output format of ACL resources. */
export const OUTPUT_FLAGS: readonly FlagSpec[] = [
  PRETTY_FORMAT_FLAG,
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

/** Prints one resource in Consul's layout, and returns exit code 0. */
export function printAclResource(
  row: JsonValue,
  layout: AclResourceLayout,
  context: CommandContext,
): number {
  if (!isJsonObject(row)) return 0;
  const fields = layout.lines(row, { meta: context.flags.bool("meta"), listed: false });
  const end = fields.some(([label]) => MULTILINE_FIELDS.has(label)) ? [] : [""];
  return printResult(context, row, [...formatLines(fields, layout.width, ""), ...end]);
}

/** Formats each resource under the field `heading`, or without one, followed by a blank line. */
export function formatAclResourceList(
  rows: readonly JsonObject[],
  heading: string | undefined,
  layout: AclResourceLayout,
  meta: boolean,
): readonly string[] {
  const lines = rows.flatMap((row) => {
    const fields = layout.lines(row, { meta, listed: true });
    return heading === undefined
      ? [...formatLines(fields, layout.width, ""), ""]
      : [`${toDisplayText(row[heading])}:`, ...formatLines(fields, LISTED_WIDTH, "   ")];
  });
  return heading === undefined ? lines : [...lines, ""];
}

const LISTED_WIDTH = 14;
/**
 * Fields with multi-line values. They are printed after all other fields, with the value below the
 * label.
 */
const MULTILINE_FIELDS = new Set(["Rules", "Config"]);

function formatLines(layout: readonly AclFieldLine[], width: number, indent: string): string[] {
  return layout.flatMap(([label, value]) => {
    if (typeof value !== "string")
      return value.length === 0
        ? []
        : [`${indent}${label}:`, ...value.map((item) => `${indent}   ${item}`)];
    return MULTILINE_FIELDS.has(label)
      ? [`${indent}${label}:`, value]
      : [`${indent}${`${label}:`.padEnd(width)}${value}`];
  });
}

export function toDisplayText(value: JsonValue | undefined): string {
  return String(value ?? "");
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
