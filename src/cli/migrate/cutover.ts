import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { createStatusError, type Query } from "../../api/client/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { parseJson } from "../../lib/util/encoding/json-parse.ts";
import { asJsonObject, asString, isJsonArray } from "../../lib/util/json.ts";
import { CLIENT_FLAGS } from "../api-flags.ts";
import type { Command, Terminal } from "../command.ts";
import { failCommand, printResult, withApiClient } from "../command-helpers.ts";
import type { FlagSet } from "../flags.ts";
import { JSON_FORMAT_FLAG } from "../json-format.ts";
import { CUTOVER_LIMIT_FLAGS } from "./flags.ts";

export const migrateStatusCommand: Command = {
  usage: "migrate status [options]",
  writes: false,
  help: "Shows which store is active, and what prevents a cutover. Ask a migrating Kvorum agent.",
  api: CLIENT_FLAGS,
  flags: [JSON_FORMAT_FLAG],
  run: (flags, terminal) =>
    callMigration({ flags, terminal }, "GET", {}, async (message) => {
      const status = asJsonObject(parseJson(Buffer.concat(await message.toArray()).toString()));
      const { Active, Standby, InProgress, Agents, MigratingAgents, Problems } = status;
      const problems = isJsonArray(Problems) ? Problems.map(String) : [];
      return printResult({ flags, terminal }, status, [
        `Active store: ${Active}${InProgress ? " (a cutover is in progress)" : ""}`,
        `Migrating agents: ${MigratingAgents} of ${Agents}`,
        ...problems,
        `${problems.length === 0 && !InProgress ? "Ready" : "Not ready"} to cut over to ${Standby}.`,
      ]);
    }),
};

export const migrateCutoverCommand: Command = {
  usage: "migrate cutover -to=kvorum|consul [options]",
  writes: true,
  help: "Holds requests on all agents, replaces the content of the standby store with a verified copy of the active one, and releases the requests to it. If anything fails before that, the active store stays active. Needs a management token that both stores know.",
  api: CLIENT_FLAGS,
  flags: [
    { name: "to", kind: "string", help: "The store to make active: kvorum or consul." },
    ...CUTOVER_LIMIT_FLAGS,
    {
      name: "dry-run",
      kind: "bool",
      help: "Runs the checks and lists the losses, but changes neither store.",
    },
    { name: "force", kind: "bool", help: "Accepts losses of every kind." },
  ],
  async run(flags, terminal) {
    const to = flags.string("to");
    if (to !== "kvorum" && to !== "consul")
      return failCommand(terminal, "Specify -to=kvorum or -to=consul");
    const query = {
      to,
      "max-pause": flags.has("max-pause") && `${flags.big("max-pause")}ns`,
      "dry-run": flags.bool("dry-run"),
      "accept-loss": flags.strings("accept-loss").join(",") || undefined,
      force: flags.bool("force"),
    };
    return callMigration({ flags, terminal }, "PUT", query, (body) =>
      printProgress(body, terminal),
    );
  },
};

/** Calls the agent's migration route, and passes a successful response to `read`. */
async function callMigration(
  { flags, terminal }: { readonly flags: FlagSet; readonly terminal: Terminal },
  method: string,
  query: Query,
  read: (message: Readable) => Promise<number>,
): Promise<number> {
  return withApiClient({ flags, terminal, errorPrefix: "Error" }, async (client) => {
    const message = await client.open(method, "/v1/operator/kvorum/migration", { query });
    const status = message.statusCode ?? 0;
    if (status === 200) return read(message);
    const body = Buffer.concat(await message.toArray());
    if (status === 403) terminal.advise?.("Set KVORUM_HTTP_TOKEN to a management token.");
    if (status !== 404) throw createStatusError({ status, body });
    return failCommand(terminal, "This agent does not run Kvorum with migration.consul_servers");
  });
}

async function printProgress(message: Readable, terminal: Terminal): Promise<number> {
  try {
    for await (const line of createInterface({ input: message })) {
      const { Message: text, Error: error } = asJsonObject(parseJson(line));
      if (error !== undefined) return error === "" ? 0 : failCommand(terminal, asString(error));
      terminal.print(asString(text));
    }
  } catch (error) {
    crashOnBug(error);
  }
  return failCommand(
    terminal,
    'Lost the connection to the agent. Run "kvorum migrate status" to see which store is active',
  );
}
