import type { CommandContext } from "../../../cli/command-helpers.ts";
import type { DockerCommandContext } from "../../../cli/docker/command.ts";
import type { EngineFilters } from "../../../cli/docker/engine-api.ts";
import { createInvalidFlagError, type DockerFlag } from "../../../cli/docker/flags.ts";
import { formatDockerTable } from "../../../cli/docker/table.ts";
import type { FlagSet } from "../../../cli/flags.ts";
import { TemplateError } from "../../../lib/template/errors.ts";
import { executeTemplate } from "../../../lib/template/run.ts";
import { parseTemplate } from "../../../lib/template/syntax.ts";
import type { TemplateFunction, TemplateValue } from "../../../lib/template/values.ts";
import { wrapError } from "../../../lib/util/errors.ts";
import {
  indentJson,
  isJsonArray,
  isJsonObject,
  type JsonObject,
  type JsonValue,
  writeJson,
} from "../../../lib/util/json.ts";
import { sortKeys } from "../../../lib/util/objects.ts";

/** One row of a list, keyed by the field names used in Docker's templates. */
export type ListRow = Readonly<Record<string, string>>;

export interface ListLayout {
  /** Maps row fields to column headings, in table order. */
  readonly columns: Readonly<Record<string, string>>;
  /** Additional fields that only templates can use. */
  readonly hidden?: Readonly<Record<string, string>>;
  /** Field that `--quiet` prints. Defaults to `ID`. */
  readonly quiet?: string;
}

export const LIST_FLAGS: readonly DockerFlag[] = [
  {
    name: "filter",
    short: "f",
    kind: "strings",
    help: "Filter output based on conditions provided",
    value: "filter",
  },
  {
    name: "format",
    kind: "string",
    help: "Output format: table, json (one object per line), or a Go template such as 'table {{.Name}}'",
  },
  { name: "quiet", short: "q", kind: "bool", help: "Only display IDs" },
];

const FUNCTIONS: ReadonlyMap<string, TemplateFunction> = new Map<string, TemplateFunction>([
  ["json", (value) => writeJson(toJson(value))],
  ["split", (text, separator) => String(text).split(String(separator))],
  [
    "join",
    (list, separator) => (list as readonly TemplateValue[]).map(String).join(String(separator)),
  ],
  ["title", (text) => String(text).replace(/\b\w/g, (letter) => letter.toUpperCase())],
  ["lower", (text) => String(text).toLowerCase()],
  ["upper", (text) => String(text).toUpperCase()],
  [
    "pad",
    (text, before, after) =>
      text === "" ? "" : " ".repeat(Number(before)) + String(text) + " ".repeat(Number(after)),
  ],
  ["truncate", (text, maxLength) => String(text).slice(0, Number(maxLength))],
  ["println", (...values) => `${values.map(String).join(" ")}\n`],
]);

/**
 * Parses `--filter name=value` flags, grouping values by name. Throws Docker's error for invalid
 * input.
 */
export function parseFilterFlags(flags: FlagSet): EngineFilters {
  const filters: Record<string, readonly string[]> = {};
  for (const text of flags.strings("filter")) {
    const [, name, value = ""] = /^([^=]*)=(.*)$/s.exec(text) ?? [];
    if (name === undefined)
      throw createInvalidFlagError(
        LIST_FLAGS[0] as DockerFlag,
        text,
        "bad format of filter (expected name=value)",
      );
    const key = name.trim().toLowerCase();
    filters[key] = [...(filters[key] ?? []), value.trim()];
  }
  return filters;
}

/** Prints rows as a table, as IDs, as JSON, or with the `--format` template. */
export function printList(
  { flags, terminal }: Pick<DockerCommandContext, "flags" | "terminal">,
  rows: readonly ListRow[],
  listing: ListLayout,
): void {
  const format = flags.string("format");
  if (flags.bool("quiet") && (format === "" || format === "table")) {
    for (const row of rows) terminal.print(row[listing.quiet ?? "ID"] ?? "");
    return;
  }
  if (format === "json") {
    for (const row of rows) terminal.print(JSON.stringify(sortKeys(row)));
    return;
  }
  const names = Object.keys(listing.columns);
  if (format === "" || format === "table") {
    terminal.write(
      formatDockerTable([
        Object.values(listing.columns),
        ...rows.map((row) => names.map((name) => row[name] ?? "")),
      ]),
    );
    return;
  }
  const isTable = /^table(\s|$)/.test(format);
  const text = (isTable ? format.slice("table".length).trim() : format)
    .replaceAll("\\t", "\t")
    .replaceAll("\\n", "\n");
  const lines = rows.map((row) => renderFormatTemplate(text, sortKeys(row)));
  if (!isTable) for (const line of lines) terminal.print(line);
  else
    terminal.write(
      formatDockerTable(
        [renderFormatTemplate(text, { ...listing.columns, ...listing.hidden }), ...lines].map(
          (line) => line.split("\t"),
        ),
      ),
    );
}

export const INSPECT_FORMAT_FLAG: DockerFlag = {
  name: "format",
  short: "f",
  kind: "string",
  help: "Output format: json (an array on one line), or a Go template",
};

/** Prints inspected objects in the specified `--format`. */
export function printInspected(
  { flags, terminal }: CommandContext,
  objects: readonly unknown[],
): void {
  const format = flags.string("format");
  const json = objects as readonly JsonValue[];
  if (format === "") terminal.print(indentJson(writeJson(json)));
  else if (format === "json") terminal.print(writeJson(json));
  else for (const object of json) terminal.print(renderFormatTemplate(format, object));
}

/** Renders a `--format` template. Throws Docker's error if the template is invalid. */
function renderFormatTemplate(text: string, data: JsonValue): string {
  try {
    return executeTemplate(parseTemplate("", text), toTemplateValue(data), FUNCTIONS);
  } catch (error) {
    if (error instanceof TemplateError)
      throw wrapError("bad-request", "Template parsing error", error);
    throw error;
  }
}

/**
 * Converts JSON to a template value. As with Go structs, accessing a missing field is a template
 * error.
 */
function toTemplateValue(value: JsonValue | undefined): TemplateValue {
  if (value === null || value === undefined) return undefined;
  if (isJsonArray(value)) return value.map(toTemplateValue);
  if (isJsonObject(value))
    return new Map(Object.entries(value).map(([name, member]) => [name, toTemplateValue(member)]));
  return value as TemplateValue;
}

function toJson(value: TemplateValue): JsonValue {
  if (value === undefined) return null;
  if (Array.isArray(value)) return (value as readonly TemplateValue[]).map(toJson);
  if (value instanceof Map)
    return Object.fromEntries(
      [...(value as ReadonlyMap<string, TemplateValue>)].map(([name, member]) => [
        name,
        toJson(member),
      ]),
    );
  return typeof value === "object" ? (value as JsonObject) : value;
}
