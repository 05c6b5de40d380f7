import type { Client } from "../../api/client/index.ts";
import {
  asJsonObject,
  asJsonObjects,
  type JsonObject,
  type JsonValue,
  writeJson,
} from "../../lib/util/json.ts";
import { CLIENT_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import {
  type CommandContext,
  failCommand,
  failWithUsage,
  printJson,
  withApiClient,
} from "../command-helpers.ts";
import { readSecretArgument } from "../input.ts";
import { JSON_FORMAT_FLAG, wantsJson } from "../json-format.ts";

const PATH = "/v1/operator/keyring";
const RELAY_MAX = 5;

interface Action {
  readonly flag: string;
  readonly progressMessage: string;
  readonly method: "GET" | "POST" | "PUT" | "DELETE";
  /** Field of each keyring response to print. */
  readonly outputField?: "Keys" | "PrimaryKeys";
}

const ACTIONS: readonly Action[] = [
  {
    flag: "list",
    progressMessage: "Gathering installed encryption keys...",
    method: "GET",
    outputField: "Keys",
  },
  {
    flag: "list-primary",
    progressMessage: "Gathering installed primary encryption keys...",
    method: "GET",
    outputField: "PrimaryKeys",
  },
  { flag: "install", progressMessage: "Installing new gossip encryption key...", method: "POST" },
  { flag: "use", progressMessage: "Changing primary gossip encryption key...", method: "PUT" },
  { flag: "remove", progressMessage: "Removing gossip encryption key...", method: "DELETE" },
];

export const keyringCommand: Command = {
  usage: "keyring [options]",
  writes: true,
  help: "Lists and changes the gossip encryption keys on all members of the LAN and WAN pools. To rotate the key of a running cluster,\ninstall the new key, make it primary with -use, and then remove the old key. A key may be @FILE, or - for standard input.\n\nExits with 1 if any member fails to respond or rejects the request.",
  api: CLIENT_FLAGS,
  flags: [
    JSON_FORMAT_FLAG,
    { name: "install", kind: "string", help: "Installs a key on all members." },
    {
      name: "list",
      kind: "bool",
      help: "Lists the keys, with the number of members that hold each.",
    },
    {
      name: "list-primary",
      kind: "bool",
      help: "Lists the primary keys, with the number of members that use each.",
    },
    {
      name: "local-only",
      kind: "bool",
      help: "Queries only members of the local datacenter. Valid only with -list.",
    },
    {
      name: "relay-factor",
      kind: "int",
      help: "Number of other members that relay each response, from 0 to 5.",
    },
    {
      name: "remove",
      kind: "string",
      help: "Removes a key from all members. The primary key cannot be removed.",
    },
    {
      name: "use",
      kind: "string",
      help: "Sets the primary encryption key on all members. The key must already be installed.",
    },
  ],
  async run(flags, terminal) {
    const requested = ACTIONS.filter(({ flag }) => flags.bool(flag) || flags.string(flag) !== "");
    const [action] = requested;
    if (action === undefined) return failWithUsage(terminal, keyringCommand, "");
    if (requested.length > 1) return failCommand(terminal, "Only a single action is allowed");
    const relay = flags.int("relay-factor", 0);
    if (relay < 0 || relay > RELAY_MAX)
      return failCommand(
        terminal,
        `Error parsing relay factor: Relay factor must be in range: [0, ${RELAY_MAX}]`,
      );
    if (flags.bool("local-only") && action.flag !== "list")
      return failCommand(
        terminal,
        "Error validating local-only: local-only can only be set for list requests",
      );
    const isJson = wantsJson(flags);
    if (!isJson) terminal.print(`==> ${action.progressMessage}`);
    return withApiClient({ flags, terminal, errorPrefix: "error" }, async (client) => {
      const pools = await perform(client, action, { flags, terminal });
      if (isJson) printJson(pools, terminal);
      else if (action.outputField !== undefined)
        for (const pool of pools) terminal.print(formatPool(pool, action.outputField));
      return 0;
    });
  },
};

async function perform(
  client: Client,
  { flag, method, outputField }: Action,
  { flags, terminal }: CommandContext,
): Promise<readonly JsonObject[]> {
  const relay = flags.int("relay-factor", 0);
  const query = {
    "relay-factor": relay === 0 ? undefined : relay,
    "local-only": flags.bool("local-only") ? "true" : undefined,
  };
  if (outputField === undefined) {
    const { headers } = await client.ask(method, PATH, {
      query,
      body: writeJson({ Key: await readSecretArgument(flags.string(flag), terminal) }),
    });
    const warning = headers["x-kvorum-warning"];
    if (warning !== undefined) terminal.error(`Warning: ${warning}`);
    return [];
  }
  const pools: JsonValue = await client.json(method, PATH, { query });
  return asJsonObjects(pools);
}

function formatPool(pool: JsonObject, outputField: "Keys" | "PrimaryKeys"): string {
  const segment = String(pool["Segment"] ?? "");
  const name =
    pool["WAN"] === true
      ? "WAN"
      : `${String(pool["Datacenter"])} (LAN)${segment === "" ? "" : ` [${segment}]`}`;
  const { Messages: messages, [outputField]: keys } = pool;
  const messageLines = Object.entries(asJsonObject(messages)).map(
    ([node, message]) => `  ===> ${node}: ${String(message)}`,
  );
  const keyLines = Object.entries(asJsonObject(keys)).map(
    ([key, count]) => `  ${key} [${String(count)}/${String(pool["NumNodes"])}]`,
  );
  return ["", `${name}:`, ...messageLines, ...keyLines].join("\n");
}
