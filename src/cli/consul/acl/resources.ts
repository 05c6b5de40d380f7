import { type Client, StatusError } from "../../../api/client/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import {
  asJsonObject,
  asJsonObjects,
  isJsonObject,
  type JsonObject,
  type JsonValue,
  writeJson,
} from "../../../lib/util/json.ts";
import { ANONYMOUS_TOKEN_ID, MANAGEMENT_POLICY_ID } from "../../../model/index.ts";
import { CLIENT_FLAGS, NAMESPACE_FLAG, SERVER_FLAGS } from "../../api-flags.ts";
import type { Command, Terminal } from "../../command.ts";
import {
  type CommandContext,
  failAs,
  failCommand,
  printResult,
  reportCommandError,
  runWithClient,
  withApiClient,
} from "../../command-helpers.ts";
import { capitalize } from "../../docker/display.ts";
import type { FlagSet, FlagSpec } from "../../flags.ts";
import {
  type AclResourceLayout,
  formatAclResourceList,
  OUTPUT_FLAGS,
  printAclResource,
  toDisplayText,
} from "./format.ts";

export const ACL_API_FLAGS: readonly FlagSpec[] = [...CLIENT_FLAGS, ...SERVER_FLAGS];

const ACCESSOR_HINT =
  " (-id takes the AccessorID, which `acl token read -self` shows for a secret)";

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
  readonly listedBy?: "ID" | "Name";
  readonly layout: AclResourceLayout;
}

export const createNameFlag = (kind: AclResourceKind): FlagSpec => ({
  name: "name",
  kind: "string",
  help: `Name of the ${kind.name}.`,
});

/** Returns the flags that select one resource. */
export function createSelectorFlags(kind: AclResourceKind): readonly FlagSpec[] {
  if (kind.key === "Name") return [createNameFlag(kind)];
  const help = `${kind.key} of the ${kind.name}, or a unique prefix of it.`;
  const id: FlagSpec = { name: "id", kind: "string", help };
  if (kind.key === "AccessorID")
    return [id, { name: "accessor-id", into: "id", kind: "string", help: "Same as -id." }];
  return kind.listedBy === "Name" ? [id, createNameFlag(kind)] : [id];
}

/** In the order of their precedence. */
const SELECTORS = ["self", "id", "name"];

/** Aliases that Consul's commands accept for built-in IDs. */
const BUILT_IN: Readonly<Record<string, string>> = {
  "token anonymous": ANONYMOUS_TOKEN_ID,
  "policy global-management": MANAGEMENT_POLICY_ID,
};

/**
 * Resolves `-id` or `-name` to a resource key. Rejects with Consul's error message unless exactly
 * one resource matches.
 */
export async function resolveAclResourceKey(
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
  const matches = rows.filter((row) =>
    id === "" ? toDisplayText(row["Name"]) === name : toDisplayText(row[kind.key]).startsWith(id),
  );
  const [only] = matches;
  if (only !== undefined && matches.length === 1) return toDisplayText(only[kind.key]);
  const what = id === "" ? `with name ${name}` : `ID with prefix: ${id}`;
  const why =
    matches.length > 1
      ? `multiple ${kind.name} IDs with prefix: ${id}`
      : `No such ${kind.name} ${what}`;
  throw new KvorumError("not-found", why);
}

export function createAclListCommand(kind: AclResourceKind): Command {
  return {
    usage: `acl ${kind.subcommand} list [options]`,
    writes: false,
    ignoresStrayWords: true,
    help: `Lists the ${kind.name.replace(/y$/, "ie")}s of the cluster.`,
    api: ACL_API_FLAGS,
    flags: [...OUTPUT_FLAGS, NAMESPACE_FLAG],
    run: runWithClient(
      `Failed to retrieve the ${kind.name} list`,
      async (client, flags, terminal) => {
        const rows = asJsonObjects(await client.json("GET", kind.listPath));
        const lines = formatAclResourceList(rows, kind.listedBy, kind.layout, flags.bool("meta"));
        return printResult({ flags, terminal }, rows, lines);
      },
    ),
  };
}

export function createAclReadCommand(
  kind: AclResourceKind,
  extraFlags: readonly FlagSpec[] = [],
  getPath?: (flags: FlagSet) => string | undefined,
): Command {
  return {
    usage: `acl ${kind.subcommand} read [options]`,
    writes: false,
    ignoresStrayWords: true,
    help: `Prints one ${kind.name}.`,
    api: ACL_API_FLAGS,
    flags: [...OUTPUT_FLAGS, NAMESPACE_FLAG, ...createSelectorFlags(kind), ...extraFlags],
    run: runWithClient(`Error reading ${kind.name}`, async (client, flags, terminal) => {
      const error = validateSelector(kind, flags);
      if (error !== undefined) return failCommand(terminal, error);
      warnOfOverriddenFlag({ flags, terminal }, SELECTORS);
      const path = getPath?.(flags) ?? (await findResource(client, kind, flags)).path;
      return readAclResource(client, kind, path, { flags, terminal });
    }),
  };
}

async function readAclResource(
  client: Client,
  kind: AclResourceKind,
  path: string,
  { flags, terminal }: CommandContext,
): Promise<number> {
  try {
    let row = await client.json("GET", path);
    // The `token/self` endpoint does not support `expanded`, so read the token again by its ID.
    if (flags.bool("expanded") && isJsonObject(row)) {
      const itemPath = `${kind.itemPath}/${toDisplayText(row[kind.key])}`;
      row = await client.json("GET", itemPath, { query: { expanded: "true" } });
    }
    return printAclResource(row, kind.layout, { flags, terminal });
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
    writes: true,
    help: `Removes one ${kind.name}.`,
    api: ACL_API_FLAGS,
    flags: [NAMESPACE_FLAG, ...createSelectorFlags(kind)],
    run: runWithClient(`Error reading ${kind.name}`, async (client, flags, terminal) => {
      const error = validateSelector(kind, flags) ?? findConflictingFlags(flags, SELECTORS);
      if (error !== undefined) return failCommand(terminal, error);
      const { key, path } = await findResource(client, kind, flags);
      // The API reports success for an unknown ID, and a mistyped revocation must not look done.
      const hint = kind.key === "AccessorID" ? ACCESSOR_HINT : "";
      await client
        .ask("GET", path)
        .catch(failAs(`Nothing was deleted${hint}. Error reading the ${kind.name}`));
      await client.ask("DELETE", path);
      terminal.print(`${capitalize(kind.name)} "${key}" deleted successfully`);
      return 0;
    }),
  };
}

interface AclWriteCommand extends Required<Pick<Command, "usage" | "help" | "flags">> {
  /** Returns a message if a required flag is missing, or if a flag would have no effect. */
  validate(flags: FlagSet): string | undefined;
  /** Builds the request. `kept` has the stored fields that apply unless a flag replaces them. */
  buildBody(flags: FlagSet, kept: JsonObject, terminal: Terminal): JsonObject | Promise<JsonObject>;
  /** Wraps the request, and returns the fields to print. */
  readonly receive?: (
    send: () => Promise<JsonValue>,
    context: CommandContext,
  ) => Promise<JsonValue>;
}

const sendUnchanged: NonNullable<AclWriteCommand["receive"]> = (send) => send();

export function createAclCreateCommand(
  kind: AclResourceKind,
  { receive = sendUnchanged, ...spec }: AclWriteCommand,
): Command {
  return {
    ...spec,
    writes: true,
    api: ACL_API_FLAGS,
    flags: [...OUTPUT_FLAGS, NAMESPACE_FLAG, ...spec.flags],
    async run(flags, terminal) {
      const error = spec.validate(flags);
      if (error !== undefined) return failCommand(terminal, error);
      const context = { flags, terminal, errorPrefix: `Failed to create new ${kind.name}` };
      return withApiClient(context, async (client) => {
        const body = writeJson(await spec.buildBody(flags, {}, terminal));
        const row = await receive(() => client.json("PUT", kind.itemPath, { body }), context);
        return printAclResource(row, kind.layout, context);
      });
    },
  };
}

/** Builds a command that replaces a resource. */
export function createAclUpdateCommand(
  kind: AclResourceKind,
  { receive = sendUnchanged, ...spec }: AclWriteCommand,
): Command {
  return {
    ...spec,
    writes: true,
    api: ACL_API_FLAGS,
    flags: [...OUTPUT_FLAGS, NAMESPACE_FLAG, ...createSelectorFlags(kind), ...spec.flags],
    run: runWithClient(`Error reading ${kind.name}`, async (client, flags, terminal) => {
      const error = spec.validate(flags);
      if (error !== undefined) return failCommand(terminal, error);
      const { path } = await findResource(client, kind, flags);
      const stored = asJsonObject(await client.json("GET", path));
      const kept = flags.bool("no-merge") ? { Name: stored["Name"], Type: stored["Type"] } : stored;
      const write = async () => {
        const body = writeJson(await spec.buildBody(flags, kept, terminal));
        return client.json("PUT", path, { body });
      };
      const row = await receive(write, { flags, terminal }).catch(
        failAs(`Failed to update ${kind.name}`),
      );
      return printAclResource(row, kind.layout, { flags, terminal });
    }),
  };
}

/** Returns a `validate` function for a flag without which a command cannot do its `task`. */
export function requireFlag(name: string, task: string): AclWriteCommand["validate"] {
  return (flags) =>
    flags.string(name) ? undefined : `Cannot ${task} without specifying the -${name} parameter`;
}

/** Returns Consul's message for the first of the flags that is empty. */
export function findMissingFlag(flags: FlagSet, ...names: readonly string[]): string | undefined {
  const missing = names.find((name) => flags.string(name) === "");
  return missing && `Missing required '-${missing}' flag`;
}

/** Returns a message if more than one of some mutually exclusive flags is set. */
export function findConflictingFlags(flags: FlagSet, names: readonly string[]): string | undefined {
  const [first, second] = names.filter((name) => flags.bool(name) || flags.string(name));
  return second && `Specify only one of -${first} and -${second}`;
}

/** Warns if a command that reads has several alternative flags, of which the first applies. */
export function warnOfOverriddenFlag(
  { flags, terminal }: CommandContext,
  names: readonly string[],
): void {
  const [first, second] = names.filter((name) => flags.bool(name) || flags.string(name));
  if (second !== undefined) terminal.error(`Warning: -${second} has no effect with -${first}`);
}

export async function findResource(
  client: Client,
  kind: AclResourceKind,
  flags: FlagSet,
): Promise<{ readonly key: string; readonly path: string }> {
  const key = await resolveAclResourceKey(client, kind, flags).catch(
    failAs(`Error determining ${kind.name} ID`),
  );
  return { key, path: `${kind.itemPath}/${encodeURIComponent(key)}` };
}

const describeSelector = (flags: FlagSet): string =>
  flags.string("id") === "" ? `name "${flags.string("name")}"` : `ID "${flags.string("id")}"`;

export function validateSelector(kind: AclResourceKind, flags: FlagSet): string | undefined {
  if (flags.string("id") !== "" || flags.string("name") !== "" || flags.bool("self"))
    return undefined;
  if (kind.key === "Name") return "Must specify the -name parameter";
  return kind.listedBy === "Name"
    ? "Must specify either the -id or -name parameters"
    : "Must specify the -id parameter";
}
