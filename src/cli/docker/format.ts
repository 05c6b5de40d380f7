import { TemplateFault } from "../../lib/template/fault.ts";
import { fillTemplate } from "../../lib/template/run.ts";
import { parseTemplate } from "../../lib/template/syntax.ts";
import type { TemplateFunction, TemplateValue } from "../../lib/template/values.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { isJsonArray, isJsonObject, type JsonObject, type JsonValue, writeJson } from "../../lib/util/json.ts";
import type { Flags } from "../flags.ts";
import type { DockerCall } from "./command.ts";
import type { Filters } from "./engine-api.ts";
import { type DockerFlag, invalid } from "./flags.ts";
import { dockerTable } from "./table.ts";

/** One thing of a list, as docker's templates name what it has. */
export type Row = Readonly<Record<string, string>>;

export interface Listing {
  /** Members of a row with their headings, in the order of the table. */
  readonly columns: Readonly<Record<string, string>>;
  /** Further members that templates may name. */
  readonly hidden?: Readonly<Record<string, string>>;
  /** What `--quiet` prints of a row; `ID` when not given. */
  readonly quiet?: string;
}

export const LIST_FLAGS: readonly DockerFlag[] = [
  { name: "filter", short: "f", kind: "strings", help: "Filter output based on conditions provided", value: "filter" },
  { name: "format", kind: "string", help: "Pretty-print using a Go template, such as 'table {{.Name}}' or '{{json .}}'" },
  { name: "quiet", short: "q", kind: "bool", help: "Only display IDs" },
];

const FUNCTIONS: ReadonlyMap<string, TemplateFunction> = new Map<string, TemplateFunction>([
  ["json", (value) => writeJson(jsonOf(value))],
  ["split", (text, separator) => String(text).split(String(separator))],
  ["join", (list, separator) => (list as readonly TemplateValue[]).map(String).join(String(separator))],
  ["title", (text) => String(text).replace(/\b\w/g, (letter) => letter.toUpperCase())],
  ["lower", (text) => String(text).toLowerCase()],
  ["upper", (text) => String(text).toUpperCase()],
  ["pad", (text, before, after) => (text === "" ? "" : " ".repeat(Number(before)) + String(text) + " ".repeat(Number(after)))],
  ["truncate", (text, most) => String(text).slice(0, Number(most))],
  ["println", (...values) => `${values.map(String).join(" ")}\n`],
]);

/** What `--filter` asks for: `name=value`, several of one name together. Throws in docker's words. */
export function filtersIn(flags: Flags): Filters {
  const filters: Record<string, readonly string[]> = {};
  for (const text of flags.strings("filter")) {
    const [, name, value = ""] = /^([^=]*)=(.*)$/s.exec(text) ?? [];
    if (name === undefined) throw invalid(LIST_FLAGS[0] as DockerFlag, text, "bad format of filter (expected name=value)");
    const key = name.trim().toLowerCase();
    filters[key] = [...(filters[key] ?? []), value.trim()];
  }
  return filters;
}

/** Prints a list as a table, as ids, or by a template of the user's. */
export function printList({ flags, terminal }: Pick<DockerCall, "flags" | "terminal">, rows: readonly Row[], listing: Listing): void {
  const format = flags.string("format");
  if (flags.bool("quiet") && (format === "" || format === "table")) {
    for (const row of rows) terminal.print(row[listing.quiet ?? "ID"] ?? "");
    return;
  }
  const names = Object.keys(listing.columns);
  if (format === "" || format === "table") {
    terminal.write(dockerTable([Object.values(listing.columns), ...rows.map((row) => names.map((name) => row[name] ?? ""))]));
    return;
  }
  const isTable = /^table(\s|$)/.test(format);
  const text = (isTable ? format.slice("table".length).trim() : format).replaceAll("\\t", "\t").replaceAll("\\n", "\n");
  const lines = rows.map((row) => fill(text, sorted(row)));
  if (!isTable) for (const line of lines) terminal.print(line);
  else terminal.write(dockerTable([fill(text, { ...listing.columns, ...listing.hidden }), ...lines].map((line) => line.split("\t"))));
}

/** `{{json .}}` has the members in the order of their names. */
function sorted(row: Row): Row {
  return Object.fromEntries(Object.entries(row).sort(([a], [b]) => (a < b ? -1 : 1)));
}

/** Fills in a template of the user's. Throws in docker's words. */
export function fill(text: string, data: JsonValue): string {
  try {
    return fillTemplate(parseTemplate("", text), templateValueOf(data), FUNCTIONS);
  } catch (error) {
    if (error instanceof TemplateFault) throw new KvorumError("bad-request", `Template parsing error: ${error.message}`, { cause: error });
    throw error;
  }
}

/** Members of an object as fields; a missing one is an error of the template, as for Go's structs. */
function templateValueOf(value: JsonValue | undefined): TemplateValue {
  if (value === null || value === undefined) return undefined;
  if (isJsonArray(value)) return value.map(templateValueOf);
  if (isJsonObject(value)) return new Map(Object.entries(value).map(([name, member]) => [name, templateValueOf(member)]));
  return value as TemplateValue;
}

function jsonOf(value: TemplateValue): JsonValue {
  if (value === undefined) return null;
  if (Array.isArray(value)) return (value as readonly TemplateValue[]).map(jsonOf);
  if (value instanceof Map) return Object.fromEntries([...(value as ReadonlyMap<string, TemplateValue>)].map(([name, member]) => [name, jsonOf(member)]));
  return typeof value === "object" ? (value as JsonObject) : value;
}
