import { JsonSyntaxError, parseJsonFile } from "../../lib/util/encoding/json-parse.ts";
import { BadRequestError } from "../../lib/util/errors.ts";
import { FileError } from "../../lib/util/file-error.ts";
import { isJsonArray, isJsonObject, type JsonValue } from "../../lib/util/json.ts";
import { CLIENT_FLAGS, MESSAGE_FLAG, NAMESPACE_FLAG, SERVER_FLAGS } from "../api-flags.ts";
import { decodeBase64 } from "../base64.ts";
import type { Command, Terminal } from "../command.ts";
import { failCommand, reportCommandError, withApiClient } from "../command-helpers.ts";
import { escapeToSingleLine } from "../escape.ts";
import { fileExists, readTextArgument } from "../input.ts";
import { type ImportedKey, KeyImport } from "../keys/import.ts";
import { PLAN_FLAGS, shouldHideValues } from "../keys/run-plan.ts";

interface Entry extends Omit<ImportedKey, "value"> {
  readonly value: string;
}

/** Includes the other fields of `GET /v1/kv` and of Consul Enterprise, which have no effect. */
const KNOWN_FIELD =
  /^(key|value|flags|expiresAfter|(create|modify|lock)Index|session|namespace|partition)$/i;
const EXPECTED_FORM =
  'Expected [{"key": "a", "value": "BASE64"}], optionally with "flags" and "expiresAfter". For plain names and values, use kv apply';

export const kvImportCommand: Command = {
  usage: "kv import [options] DATA",
  writes: true,
  argumentMessages: { prefix: "Error! ", hidesStray: shouldHideValues },
  help: "Imports keys from the output of kv export. DATA is a JSON string, @FILE, or - for standard input:\n\n    $ kvorum kv import @config.json\n\nThe whole input is validated first, and then written in order, in transactions of up to 64 keys. After a failure, the command reports which keys were written. Keys that are locked, or that change during the import, stay as they are, and the exit code is then 2.",
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: [
    ...PLAN_FLAGS,
    MESSAGE_FLAG,
    {
      name: "ignore-locks",
      kind: "bool",
      help: "Also writes locked keys, as Consul does. They stay locked.",
    },
    NAMESPACE_FLAG,
    { name: "prefix", kind: "string", help: "Path under which the keys are imported." },
  ],
  async run(flags, terminal) {
    const [argument = ""] = flags.rest;
    if (flags.bool("atomic") && flags.bool("ignore-locks"))
      return failCommand(terminal, "Error! Specify only one of -atomic and -ignore-locks");
    let entries: readonly Entry[];
    try {
      entries = readEntries(await readTextArgument(argument, terminal), terminal);
    } catch (error) {
      if (error instanceof FileError)
        return failCommand(terminal, `Error! Failed to read file: ${error.message}`);
      if (error instanceof JsonSyntaxError) {
        terminal.error(`Cannot unmarshal data: ${error.message}`);
        if (fileExists(argument))
          terminal.error(`DATA is the JSON itself. To read the file, write @${argument}`);
        return 1;
      }
      if (error instanceof BadRequestError)
        return failCommand(terminal, `Cannot unmarshal data: ${error.message}`);
      throw error;
    }
    const writes: ImportedKey[] = [];
    for (const entry of entries) {
      const key = addPrefix(flags.string("prefix"), entry.key);
      try {
        writes.push({ ...entry, key, value: decodeBase64(entry.value) });
      } catch (error) {
        return reportCommandError(error, `Error base 64 decoding value for key ${key}`, terminal);
      }
    }
    return withApiClient({ flags, terminal, errorPrefix: "Error! Failed writing data" }, (client) =>
      new KeyImport(client, { flags, terminal }).run(writes),
    );
  },
};

/** Joins a prefix and a key with exactly one slash. */
function addPrefix(prefix: string, key: string): string {
  const directory = prefix.replace(/^\/+|\/+$/g, "");
  return directory === "" ? key : `${directory}/${key.replace(/^\/+/, "")}`;
}

/** Parses the output of `kv export`. Throws `JsonSyntaxError` or `BadRequestError`. */
function readEntries(text: string, terminal: Terminal): readonly Entry[] {
  const list = parseJsonFile(text);
  if (list === null) return [];
  if (!isJsonArray(list))
    throw new BadRequestError(
      `json: cannot unmarshal object into Go value of type []*impexp.Entry\n${EXPECTED_FORM}`,
    );
  const ignored = new Set<string>();
  return list.map((item) => {
    if (!isJsonObject(item)) throw new BadRequestError("json: an entry is not an object");
    const getField = (name: string): JsonValue | undefined =>
      Object.entries(item).find(([key]) => key.toLowerCase() === name)?.[1];
    const unknown = Object.keys(item)
      .filter((name) => !KNOWN_FIELD.test(name))
      .map(escapeToSingleLine);
    for (const name of unknown) {
      if (!ignored.has(name))
        terminal.error(`Warning: ignoring the unknown field "${name}". ${EXPECTED_FORM}`);
      ignored.add(name);
    }
    return {
      key: parseStringField(getField("key"), "key"),
      flags: parseFlagsField(getField("flags")),
      value: parseStringField(getField("value"), "value"),
      expiresAfter: parseStringField(getField("expiresafter"), "expiresAfter") || undefined,
      suspectField: getField("value") === undefined ? unknown[0] : undefined,
    };
  });
}

function parseStringField(value: JsonValue | undefined, name: string): string {
  if (value === undefined || value === null) return "";
  if (typeof value !== "string")
    throw new BadRequestError(
      `json: cannot unmarshal ${typeof value} into Go struct field Entry.${name} of type string`,
    );
  return value;
}

function parseFlagsField(value: JsonValue | undefined): bigint {
  if (value === undefined || value === null) return 0n;
  if (typeof value === "bigint" && value >= 0n && value < 2n ** 64n) return value;
  if (typeof value === "number" && Number.isSafeInteger(value) && value >= 0) return BigInt(value);
  throw new BadRequestError(
    `json: cannot unmarshal ${typeof value} into Go struct field Entry.flags of type uint64`,
  );
}
