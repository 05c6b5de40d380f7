import { type Client, StatusError } from "../../../api/client/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { isJsonObject, type JsonObject, type JsonValue, writeJson } from "../../../lib/util/json.ts";
import { ANONYMOUS_TOKEN_ID, MANAGEMENT_POLICY_ID } from "../../../model/index.ts";
import { CLIENT_FLAGS, NAMESPACE_FLAG, SERVER_FLAGS } from "../../api-flags.ts";
import { asking, refused, told } from "../../asking.ts";
import type { Command } from "../../command.ts";
import type { FlagSpec, Flags } from "../../flags.ts";
import { OUTPUT_FLAGS, type Output, printNamed, printRow, rowsIn, type Shown, textOf } from "./shown.ts";

export const API: readonly FlagSpec[] = [...CLIENT_FLAGS, ...SERVER_FLAGS];

/** One kind of row of access control, as its commands need it. */
export interface Kind {
  /** As in `acl policy`. */
  readonly word: string;
  /** As Consul says it in messages. */
  readonly name: string;
  readonly one: string;
  readonly all: string;
  /** The field that a path names it by. */
  readonly key: "ID" | "AccessorID" | "Name";
  /** What it is listed under. */
  readonly listedBy: "ID" | "Name";
  readonly shown: Shown;
}

export const ID_FLAG = (kind: Kind): FlagSpec => ({ name: "id", kind: "string", help: `${kind.key} of the ${kind.name}, or the beginning of it.` });
export const NAME_FLAG = (kind: Kind): FlagSpec => ({ name: "name", kind: "string", help: `Name of the ${kind.name}.` });

/** Names that stand for an ID, as Consul's commands have them. */
const BUILT_IN: Readonly<Record<string, string>> = {
  "token anonymous": ANONYMOUS_TOKEN_ID,
  "policy global-management": MANAGEMENT_POLICY_ID,
};

/** The key of the row that `-id` or `-name` means. Rejects with Consul's words when there is none, or more than one. */
export async function keyOf(client: Client, kind: Kind, flags: Flags): Promise<string> {
  const id = flags.string("id");
  const name = flags.string("name");
  if (kind.key === "Name") return name;
  if (id.length === 36) return id;
  const builtIn = BUILT_IN[`${kind.name} ${id}`];
  if (builtIn !== undefined) return builtIn;
  const rows = rowsIn(await client.json("GET", kind.all));
  const found = rows.filter((row) => (id === "" ? textOf(row["Name"]) === name : textOf(row[kind.key]).startsWith(id)));
  const [only] = found;
  if (only !== undefined && found.length === 1) return textOf(only[kind.key]);
  const what = id === "" ? `with name ${name}` : `ID with prefix: ${id}`;
  const why = found.length > 1 ? `multiple ${kind.name} IDs with prefix: ${id}` : `No such ${kind.name} ${what}`;
  throw new KvorumError("not-found", why);
}

export function listCommand(
  kind: Kind,
  printAll: (rows: readonly JsonObject[], output: Output) => void = (rows, output) => printNamed(rows, kind.listedBy, kind.shown, output),
): Command {
  return {
    usage: `acl ${kind.word} list [options]`,
    help: `Lists the ${kind.name} rows of the cluster.`.replace("policy rows", "policies").replace(/ rows/, "s"),
    api: API,
    flags: [...OUTPUT_FLAGS, NAMESPACE_FLAG],
    run: (flags, terminal) =>
      asking({ flags, terminal, fault: `Failed to retrieve the ${kind.name} list` }, async (client) => {
        printAll(rowsIn(await client.json("GET", kind.all)), { flags, terminal });
        return 0;
      }),
  };
}

export function readCommand(kind: Kind, more: readonly FlagSpec[] = [], pathOf?: (flags: Flags) => string | undefined): Command {
  const byId = kind.key === "Name" ? [] : [ID_FLAG(kind)];
  const byName = kind.listedBy === "Name" ? [NAME_FLAG(kind)] : [];
  return {
    usage: `acl ${kind.word} read [options]`,
    help: `Prints one ${kind.name}.`,
    api: API,
    flags: [...OUTPUT_FLAGS, NAMESPACE_FLAG, ...byId, ...byName, ...more],
    async run(flags, terminal) {
      const path = pathOf?.(flags);
      const fault = path === undefined ? missing(kind, flags) : undefined;
      if (fault !== undefined) return refused(terminal, fault);
      if (path !== undefined)
        return asking({ flags, terminal, fault: `Error reading ${kind.name}` }, (client) => readRow(client, kind, path, { flags, terminal }));
      return found({ flags, terminal }, kind, (client, key) => readRow(client, kind, `${kind.one}/${encodeURIComponent(key)}`, { flags, terminal }));
    },
  };
}

async function readRow(client: Client, kind: Kind, path: string, { flags, terminal }: Output): Promise<number> {
  try {
    const row = await client.json("GET", path);
    if (isJsonObject(row)) printRow(row, kind.shown, { flags, terminal });
    return 0;
  } catch (error) {
    if (error instanceof StatusError && error.status === 404) return refused(terminal, `${capital(kind.name)} not found with ${named(flags)}`);
    return told(error, `Error reading ${kind.name} ${JSON.stringify(path.slice(path.lastIndexOf("/") + 1))}`, terminal);
  }
}

export function deleteCommand(kind: Kind): Command {
  return {
    usage: `acl ${kind.word} delete [options]`,
    help: `Removes one ${kind.name}.`,
    api: API,
    flags: [NAMESPACE_FLAG, ...(kind.key === "Name" ? [] : [ID_FLAG(kind)]), ...(kind.listedBy === "Name" ? [NAME_FLAG(kind)] : [])],
    async run(flags, terminal) {
      const fault = missing(kind, flags);
      if (fault !== undefined) return refused(terminal, fault);
      return found({ flags, terminal }, kind, async (client, key) => {
        await client.ask("DELETE", `${kind.one}/${encodeURIComponent(key)}`);
        terminal.print(`${capital(kind.name)} "${key}" deleted successfully`);
        return 0;
      });
    },
  };
}

/** Writes a row and prints it as it stands then. */
export async function writeRow(
  client: Client,
  kind: Kind,
  { path, body }: { readonly path: string; readonly body: JsonObject },
  output: Output,
): Promise<number> {
  const row: JsonValue = await client.json("PUT", path, { body: writeJson(body) });
  if (isJsonObject(row)) printRow(row, kind.shown, output);
  return 0;
}

/** Runs a task on the row that the flags name. */
export function found({ flags, terminal }: Output, kind: Kind, task: (client: Client, key: string) => Promise<number>): Promise<number> {
  return asking({ flags, terminal, fault: `Error reading ${kind.name}` }, async (client) => {
    let key: string;
    try {
      key = await keyOf(client, kind, flags);
    } catch (error) {
      return told(error, `Error determining ${kind.name} ID`, terminal);
    }
    return task(client, key);
  });
}

const capital = (text: string): string => `${text[0]?.toUpperCase()}${text.slice(1)}`;
const named = (flags: Flags): string => (flags.string("id") === "" ? `name "${flags.string("name")}"` : `ID "${flags.string("id")}"`);

function missing(kind: Kind, flags: Flags): string | undefined {
  if (flags.string("id") !== "" || flags.string("name") !== "" || flags.bool("self")) return undefined;
  if (kind.key === "Name") return "Must specify the -name parameter";
  return kind.listedBy === "Name" ? "Must specify either the -id or -name parameters" : "Must specify the -id parameter";
}
