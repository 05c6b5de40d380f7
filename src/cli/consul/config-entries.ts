import { parseHcl } from "../../lib/hcl/index.ts";
import { parseJsonFile } from "../../lib/util/encoding/json-parse.ts";
import {
  asJsonObjects,
  indentJson,
  isJsonArray,
  isJsonObject,
  type JsonValue,
  writeJson,
} from "../../lib/util/json.ts";
import { mapValues } from "../../lib/util/objects.ts";
import { CLIENT_FLAGS, NAMESPACE_FLAG, SERVER_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { failCommand, printResult, withApiClient } from "../command-helpers.ts";
import type { FlagSet, FlagSpec } from "../flags.ts";
import { explainEmptyList } from "../hidden-by-acls.ts";
import { readStdinText, readTextFile } from "../input.ts";
import { JSON_FORMAT_FLAG } from "../json-format.ts";
import { toDisplayText } from "./acl/format.ts";

const API_FLAGS = [...CLIENT_FLAGS, ...SERVER_FLAGS];
const KIND: FlagSpec = { name: "kind", kind: "string", help: "Kind of the config entry." };
const NAME: FlagSpec = { name: "name", kind: "string", help: "Name of the config entry." };
const CAS_FLAGS: readonly FlagSpec[] = [
  { name: "cas", kind: "bool", help: "Applies only if the entry's index equals -modify-index." },
  { name: "modify-index", kind: "uint", help: "Expected ModifyIndex, for use with -cas." },
];
const NO_EFFECT = "Config entries have no effect, because Kvorum has no service mesh.";
const MISSING_SELECTOR = "Must specify the -kind and -name parameters";

export const configEntryWriteCommand: Command = {
  usage: "config write [options] FILE",
  writes: true,
  help: `Stores a config entry from an HCL or JSON file, or - for standard input. ${NO_EFFECT}`,
  api: API_FLAGS,
  flags: [...CAS_FLAGS, NAMESPACE_FLAG],
  async run(flags, terminal) {
    const [file = ""] = flags.rest;
    return withApiClient(
      { flags, terminal, errorPrefix: "Error writing config entry" },
      async (client) => {
        const text = await (file === "-" ? readStdinText(terminal) : readTextFile(file));
        const entry = text.trimStart().startsWith("{")
          ? parseJsonFile(text)
          : mergeBlocks(parseHcl(text));
        const written = await client.json("PUT", "/v1/config", {
          body: writeJson(entry),
          query: getCasQuery(flags),
        });
        if (written !== true)
          return failCommand(terminal, "Config entry not updated: the index does not match");
        terminal.print(
          `Config entry written: ${getField(entry, "kind")}/${getField(entry, "name")}`,
        );
        terminal.error(`Warning: ${NO_EFFECT}`);
        return 0;
      },
    );
  },
};

export const configEntryReadCommand: Command = {
  usage: "config read -kind KIND -name NAME [options]",
  writes: false,
  ignoresStrayWords: true,
  help: "Prints a config entry as JSON.",
  api: API_FLAGS,
  flags: [KIND, NAME, NAMESPACE_FLAG, { ...JSON_FORMAT_FLAG, help: "The output is always json." }],
  async run(flags, terminal) {
    const path = getEntryPath(flags);
    if (path === undefined) return failCommand(terminal, MISSING_SELECTOR);
    return withApiClient(
      { flags, terminal, errorPrefix: "Error reading config entry" },
      async (client) => {
        const entry = await client.json("GET", path);
        return printResult({ flags, terminal }, entry, [indentJson(writeJson(entry))]);
      },
    );
  },
};

export const configEntryListCommand: Command = {
  usage: "config list -kind KIND [options]",
  writes: false,
  ignoresStrayWords: true,
  help: 'Lists the config entries of a kind. To list the configs of services, use "kvorum config ls".',
  api: API_FLAGS,
  flags: [KIND, NAMESPACE_FLAG, JSON_FORMAT_FLAG],
  async run(flags, terminal) {
    const kind = flags.string("kind");
    if (kind === "") return failCommand(terminal, "Must specify the -kind parameter");
    return withApiClient(
      { flags, terminal, errorPrefix: "Error listing config entries" },
      async (client) => {
        const entries = asJsonObjects(
          await client.json("GET", `/v1/config/${encodeURIComponent(kind)}`),
        );
        if (entries.length === 0) await explainEmptyList(client, terminal);
        const names = entries.map(({ Name }) => toDisplayText(Name ?? kind));
        return printResult({ flags, terminal }, entries, names);
      },
    );
  },
};

export const configEntryDeleteCommand: Command = {
  usage: "config delete -kind KIND -name NAME [options]",
  writes: true,
  help: "Deletes a config entry.",
  api: API_FLAGS,
  flags: [KIND, NAME, ...CAS_FLAGS, NAMESPACE_FLAG],
  async run(flags, terminal) {
    const path = getEntryPath(flags);
    if (path === undefined) return failCommand(terminal, MISSING_SELECTOR);
    return withApiClient(
      { flags, terminal, errorPrefix: "Error deleting config entry" },
      async (client) => {
        const deleted = await client.json("DELETE", path, { query: getCasQuery(flags) });
        if (deleted === false)
          return failCommand(terminal, "Config entry not deleted: the index does not match");
        terminal.print(`Config entry deleted: ${flags.string("kind")}/${flags.string("name")}`);
        return 0;
      },
    );
  },
};

function getEntryPath(flags: FlagSet): string | undefined {
  const parts = [flags.string("kind"), flags.string("name")];
  return parts.includes("") ? undefined : `/v1/config/${parts.map(encodeURIComponent).join("/")}`;
}

function getCasQuery(flags: FlagSet): Record<string, string> {
  return flags.bool("cas") || flags.has("modify-index")
    ? { cas: String(flags.big("modify-index") ?? 0) }
    : {};
}

function getField(entry: JsonValue, name: string): string {
  const fields = isJsonObject(entry) ? Object.entries(entry) : [];
  return toDisplayText(fields.find(([field]) => field.toLowerCase() === name)?.[1]);
}

/** The fields of config entries that are lists of objects, in lowercase and without underscores. */
const LIST_FIELDS = new Set(
  "certificates consumers envoyextensions hashpolicies header headers listeners matches members overrides parents paths permissions providers query queryparam routes rules services sources splits targets".split(
    " ",
  ),
);

/** Converts HCL blocks, which parse as lists, to objects unless the field is a list. */
function mergeBlocks(value: JsonValue, field = ""): JsonValue {
  if (isJsonObject(value))
    return mapValues(value, (member = null, name) => mergeBlocks(member, name));
  if (!isJsonArray(value)) return value;
  const items = value.map((item) => mergeBlocks(item));
  const isList = LIST_FIELDS.has(field.toLowerCase().replaceAll("_", ""));
  if (isList || items.length === 0 || !items.every(isJsonObject)) return items;
  return Object.fromEntries(items.flatMap((item) => Object.entries(item)));
}
