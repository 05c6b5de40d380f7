// Formats the fields of request and response objects.
import assert from "node:assert/strict";
import { contains, type Definition, formatDefinitions, subtract } from "../definitions.ts";
import { cell, table } from "../markdown.ts";
import type { ResponseObject } from "./page.ts";
import { PAGES } from "./pages/index.ts";
import type { DescribedField, DescribedRequest } from "./request-schemas.ts";
import { ref, SCHEMA_PREFIX, type Schema } from "./schema.ts";

/** An object refers to an earlier one if they have at least this many identical fields. */
const MIN_SHARED_FIELDS = 4;

/** The fields of each object, by the object's name, in the order of the pages. */
type FieldsByObject = ReadonlyMap<string, readonly Definition[]>;

/** Formats a table, and escapes its cells. */
export function formatTable(
  heads: readonly string[],
  rows: readonly (readonly string[])[],
): string {
  const escaped = rows.map((row) => row.map(cell));
  return table(heads, escaped).join("\n");
}

export function formatNames(names: readonly string[]): string {
  return names.map((name) => `\`${name}\``).join(", ");
}

/** Describes a type in words, with links to the objects in it. */
export function formatType(schema: Schema): string {
  if (schema.title !== undefined) return schema.title;
  if (schema.anyOf !== undefined) return schema.anyOf.map(formatType).join(" or ");
  if (schema.items !== undefined) return `list of ${formatType(schema.items)}`;
  if (schema.additionalProperties) return `map of ${formatType(schema.additionalProperties)}`;
  if (schema.$ref === undefined) return schema.type ?? "any";
  const name = schema.$ref.slice(SCHEMA_PREFIX.length);
  const page = PAGES.find(({ requests, responses }) => name in requests || name in responses);
  assert(page !== undefined, `No page describes ${name}`);
  return `[${name}](${page.name}.md#${name.toLowerCase()})`;
}

export function collectFields(requests: ReadonlyMap<string, DescribedRequest>): FieldsByObject {
  const fields = new Map<string, readonly Definition[]>();
  for (const page of PAGES) {
    for (const name of Object.keys(page.requests)) {
      const request = requests.get(name) ?? assert.fail(`No route accepts ${name}`);
      fields.set(name, listOwnFields(request, requests).map(defineRequestField));
    }
    for (const [name, object] of Object.entries(page.responses))
      fields.set(name, defineResponseFields(object));
  }
  return fields;
}

/** Describes an object's fields, but only names those that an earlier object has described. */
export function formatFields(name: string, objects: FieldsByObject): readonly string[] {
  const fields = objects.get(name) ?? [];
  for (const [earlierName, earlierFields] of objects) {
    if (earlierName === name) break;
    const shared = fields.filter((field) => contains(earlierFields, field));
    if (shared.length < MIN_SHARED_FIELDS) continue;
    const names = shared.map((field) => field.name);
    return [
      formatDefinitions(subtract(fields, shared)),
      formatNameList(`As in ${formatType(ref(earlierName))}`, names),
    ];
  }
  return [formatDefinitions(fields)];
}

/** Describes the fields of an object that configuration files also have, with their keys there. */
export function formatConfigTable(
  request: DescribedRequest,
  requests: ReadonlyMap<string, DescribedRequest>,
): string {
  const configKeys = findConfigKeys(request);
  const rows = listOwnFields(request, requests).map((field) => [
    `\`${field.name}\``,
    configKeys.get(field.name) ?? "",
    ...describeRequestField(field),
  ]);
  return formatTable(["Field", "In a file", "Type", "Meaning"], rows);
}

/** Lists the fields that a request object inherits, ignores or restricts. */
export function formatRequestNotes(request: DescribedRequest): string {
  const { object } = request;
  const notes = [
    object.base === undefined ? "" : `The other fields are as in ${formatType(ref(object.base))}.`,
    formatNameList("Ignored", object.ignored ?? []),
    formatNameList("Accepted only if empty", request.unsupported),
    formatNameList("Other spellings over HTTP", object.base === undefined ? request.aliases : []),
    request.ignoresUnknownFields ? "Unknown fields are ignored." : "",
  ];
  return notes.filter(Boolean).join("\n");
}

function formatNameList(label: string, names: readonly string[]): string {
  return names.length === 0 ? "" : `${label}: ${formatNames(names)}.`;
}

function defineResponseFields({ fields }: ResponseObject): readonly Definition[] {
  return Object.entries(fields).map(([name, [schema, text, presence]]) => {
    const type = formatType(schema) + (presence === "optional" ? ", may be absent" : "");
    return { name, text: `\`${name}\` (${type}): ${text}` };
  });
}

/** Returns the fields that an object does not inherit from its base. */
function listOwnFields(
  { object, fields }: DescribedRequest,
  requests: ReadonlyMap<string, DescribedRequest>,
): readonly DescribedField[] {
  const base = requests.get(object.base ?? "");
  return fields.filter(({ name }) => object.fields[name] !== base?.object.fields[name]);
}

function defineRequestField(field: DescribedField): Definition {
  const [type, meaning] = describeRequestField(field);
  return { name: field.name, text: `\`${field.name}\` (${type}): ${meaning}` };
}

function describeRequestField(field: DescribedField): [type: string, meaning: string] {
  const { schema, text, isRequired } = field;
  // Every request field accepts null, so the list does not repeat that.
  const type = formatType(schema).replace(" or null", "") + (isRequired ? ", required" : "");
  const byDefault = isRequired || field.default === undefined ? "" : `. Default: ${field.default}`;
  return [type, text + byDefault];
}

/** Maps fields to their keys in configuration files. Throws if a key matches no field. */
function findConfigKeys({ object, fields }: DescribedRequest): ReadonlyMap<string, string> {
  const keys = new Map<string, string>();
  for (const [key, { kind }] of object.config?.kinds ?? []) {
    if (kind === "unsupported") continue;
    const field = fields.find(({ name }) => name.toLowerCase() === key.replaceAll("_", ""));
    assert(field !== undefined, `The configuration key ${key} is not documented`);
    keys.set(field.name, `\`${key}\``);
  }
  return keys;
}
