import { type Client, StatusError } from "../../../api/client/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import {
  asJsonObjects,
  isJsonObject,
  type JsonObject,
  type JsonValue,
  writeJson,
} from "../../../lib/util/json.ts";
import { ANONYMOUS_TOKEN_ID, MANAGEMENT_POLICY_ID } from "../../../model/index.ts";
import { CLIENT_FLAGS, NAMESPACE_FLAG, SERVER_FLAGS } from "../../api-flags.ts";
import type { Command } from "../../command.ts";
import { failCommand, reportCommandError, withApiClient } from "../../command-helpers.ts";
import type { FlagSet, FlagSpec } from "../../flags.ts";
import {
  type AclOutputContext,
  type AclResourceLayout,
  OUTPUT_FLAGS,
  printAclResource,
  printAclResourceList,
  toDisplayText,
} from "./format.ts";

export const ACL_API_FLAGS: readonly FlagSpec[] = [...CLIENT_FLAGS, ...SERVER_FLAGS];

/** Describes a type of ACL resource for the generic list, read and delete commands. */
export interface AclResourceKind {
  /** Subcommand name, such as `policy` in `acl policy`. */
  readonly subcommand: string;
  /** Name used in Consul's messages. */
  readonly name: string;
  readonly itemPath: string;
  readonly listPath: string;
  /** Field that identifies the resource in API paths. */
  readonly key: "ID" | "AccessorID" | "Name";
  /** Field used as the heading of each entry in list output. */
  readonly listedBy: "ID" | "Name";
  readonly layout: AclResourceLayout;
}

export const createIdFlag = (kind: AclResourceKind): FlagSpec => ({
  name: "id",
  kind: "string",
  help: `${kind.key} of the ${kind.name}, or a unique prefix of it.`,
});
/**
 * Returns the definition of the `-id` flag. For tokens, also returns its newer alias
 * `-accessor-id`.
 */
export const createIdFlags = (kind: AclResourceKind): readonly FlagSpec[] =>
  kind.key === "AccessorID"
    ? [
        createIdFlag(kind),
        { name: "accessor-id", into: "id", kind: "string", help: "Same as -id." },
      ]
    : [createIdFlag(kind)];
export const createNameFlag = (kind: AclResourceKind): FlagSpec => ({
  name: "name",
  kind: "string",
  help: `Name of the ${kind.name}.`,
});

/** Aliases that Consul's commands accept for built-in IDs. */
const BUILT_IN: Readonly<Record<string, string>> = {
  "token anonymous": ANONYMOUS_TOKEN_ID,
  "policy global-management": MANAGEMENT_POLICY_ID,
};

/**
 * Resolves `-id` or `-name` to a resource key. Rejects with Consul's error message unless exactly
 * one resource matches.
 */
async function resolveAclResourceKey(
  client: Client,
  kind: AclResourceKind,
  flags: FlagSet,
): Promise<string> {
  const id = flags.string("id");
  const name = flags.string("name");
  if (kind.key === "Name") return name;
  if (id.length === 36) return id;
  const builtIn = BUILT_IN[`${kind.name} ${id}`];
  if (builtIn !== undefined) return builtIn;
  const rows = asJsonObjects(await client.json("GET", kind.listPath));
  const withResourceKey = rows.filter((row) =>
    id === "" ? toDisplayText(row["Name"]) === name : toDisplayText(row[kind.key]).startsWith(id),
  );
  const [only] = withResourceKey;
  if (only !== undefined && withResourceKey.length === 1) return toDisplayText(only[kind.key]);
  const what = id === "" ? `with name ${name}` : `ID with prefix: ${id}`;
  const why =
    withResourceKey.length > 1
      ? `multiple ${kind.name} IDs with prefix: ${id}`
      : `No such ${kind.name} ${what}`;
  throw new KvorumError("not-found", why);
}

export function createAclListCommand(
  kind: AclResourceKind,
  printAll: (rows: readonly JsonObject[], output: AclOutputContext) => void = (rows, output) =>
    printAclResourceList(rows, kind.listedBy, kind.layout, output),
): Command {
  return {
    usage: `acl ${kind.subcommand} list [options]`,
    help: `Lists the ${kind.name} rows of the cluster.`
      .replace("policy rows", "policies")
      .replace(/ rows/, "s"),
    api: ACL_API_FLAGS,
    flags: [...OUTPUT_FLAGS, NAMESPACE_FLAG],
    run: (flags, terminal) =>
      withApiClient(
        { flags, terminal, errorPrefix: `Failed to retrieve the ${kind.name} list` },
        async (client) => {
          printAll(asJsonObjects(await client.json("GET", kind.listPath)), { flags, terminal });
          return 0;
        },
      ),
  };
}

export function createAclReadCommand(
  kind: AclResourceKind,
  extraFlags: readonly FlagSpec[] = [],
  getPath?: (flags: FlagSet) => string | undefined,
): Command {
  const byId = kind.key === "Name" ? [] : createIdFlags(kind);
  const byName = kind.listedBy === "Name" ? [createNameFlag(kind)] : [];
  return {
    usage: `acl ${kind.subcommand} read [options]`,
    help: `Prints one ${kind.name}.`,
    api: ACL_API_FLAGS,
    flags: [...OUTPUT_FLAGS, NAMESPACE_FLAG, ...byId, ...byName, ...extraFlags],
    async run(flags, terminal) {
      const path = getPath?.(flags);
      const error = path === undefined ? validateSelector(kind, flags) : undefined;
      if (error !== undefined) return failCommand(terminal, error);
      if (path !== undefined)
        return withApiClient(
          { flags, terminal, errorPrefix: `Error reading ${kind.name}` },
          (client) => readAclResource(client, kind, path, { flags, terminal }),
        );
      return withResourceKey({ flags, terminal }, kind, (client, key) =>
        readAclResource(client, kind, `${kind.itemPath}/${encodeURIComponent(key)}`, {
          flags,
          terminal,
        }),
      );
    },
  };
}

async function readAclResource(
  client: Client,
  kind: AclResourceKind,
  path: string,
  { flags, terminal }: AclOutputContext,
): Promise<number> {
  try {
    let row = await client.json("GET", path);
    // The `token/self` endpoint does not support `expanded`, so read the token again by its ID.
    if (flags.bool("expanded") && isJsonObject(row)) {
      const itemPath = `${kind.itemPath}/${toDisplayText(row[kind.key])}`;
      row = await client.json("GET", itemPath, { query: { expanded: "true" } });
    }
    if (isJsonObject(row)) printAclResource(row, kind.layout, { flags, terminal });
    return 0;
  } catch (error) {
    if (error instanceof StatusError && error.status === 404)
      return failCommand(
        terminal,
        `${capitalize(kind.name)} not found with ${describeSelector(flags)}`,
      );
    return reportCommandError(
      error,
      `Error reading ${kind.name} ${JSON.stringify(path.slice(path.lastIndexOf("/") + 1))}`,
      terminal,
    );
  }
}

export function createAclDeleteCommand(kind: AclResourceKind): Command {
  return {
    usage: `acl ${kind.subcommand} delete [options]`,
    help: `Removes one ${kind.name}.`,
    api: ACL_API_FLAGS,
    flags: [
      NAMESPACE_FLAG,
      ...(kind.key === "Name" ? [] : createIdFlags(kind)),
      ...(kind.listedBy === "Name" ? [createNameFlag(kind)] : []),
    ],
    async run(flags, terminal) {
      const error = validateSelector(kind, flags);
      if (error !== undefined) return failCommand(terminal, error);
      return withResourceKey({ flags, terminal }, kind, async (client, key) => {
        await client.ask("DELETE", `${kind.itemPath}/${encodeURIComponent(key)}`);
        terminal.print(`${capitalize(kind.name)} "${key}" deleted successfully`);
        return 0;
      });
    },
  };
}

/** Writes a resource and prints the stored result. */
export async function writeAclResource(
  client: Client,
  kind: AclResourceKind,
  { path, body }: { readonly path: string; readonly body: JsonObject },
  output: AclOutputContext,
): Promise<number> {
  const row: JsonValue = await client.json("PUT", path, { body: writeJson(body) });
  if (isJsonObject(row)) printAclResource(row, kind.layout, output);
  return 0;
}

/** Finds the ACL resource that the flags specify, and calls `task` with the resource's key. */
export function withResourceKey(
  { flags, terminal }: AclOutputContext,
  kind: AclResourceKind,
  task: (client: Client, key: string) => Promise<number>,
): Promise<number> {
  return withApiClient(
    { flags, terminal, errorPrefix: `Error reading ${kind.name}` },
    async (client) => {
      let key: string;
      try {
        key = await resolveAclResourceKey(client, kind, flags);
      } catch (error) {
        return reportCommandError(error, `Error determining ${kind.name} ID`, terminal);
      }
      return task(client, key);
    },
  );
}

const capitalize = (text: string): string => `${text[0]?.toUpperCase()}${text.slice(1)}`;
const describeSelector = (flags: FlagSet): string =>
  flags.string("id") === "" ? `name "${flags.string("name")}"` : `ID "${flags.string("id")}"`;

function validateSelector(kind: AclResourceKind, flags: FlagSet): string | undefined {
  if (flags.string("id") !== "" || flags.string("name") !== "" || flags.bool("self"))
    return undefined;
  if (kind.key === "Name") return "Must specify the -name parameter";
  return kind.listedBy === "Name"
    ? "Must specify either the -id or -name parameters"
    : "Must specify the -id parameter";
}
