import type { Client } from "../../api/client/index.ts";
import { quoteGoString } from "../../lib/util/encoding/go-quote.ts";
import { asJsonObject, isJsonObject } from "../../lib/util/json.ts";
import { CLIENT_FLAGS } from "../api-flags.ts";
import { listCatalogMaintenance, setNodeMaintenance } from "../catalog/maintenance.ts";
import { findAffectedServices, waitForCatalog } from "../catalog/maintenance-wait.ts";
import type { Command, Terminal } from "../command.ts";
import {
  type CommandContext,
  failAs,
  failCommand,
  printResult,
  withApiClient,
} from "../command-helpers.ts";
import { escapeToSingleLine } from "../escape.ts";
import type { FlagSet } from "../flags.ts";
import { JSON_FORMAT_FLAG } from "../json-format.ts";
import { prepareRolloutWait, WAIT_FLAGS } from "../rollout-wait.ts";

const NODE_MAINTENANCE = "_node_maintenance";
const SERVICE_MAINTENANCE = "_service_maintenance:";

export const maintCommand: Command = {
  usage: "maint [options]",
  writes: true,
  argumentMessages: { advice: "Maintenance applies to the whole node unless you use -service=ID." },
  help: "Puts a node or one of its services into maintenance mode by registering a critical check, which excludes it from DNS and\nhealth queries. The servers keep the mode until it is disabled, also if the node leaves or is rebuilt. Without flags, lists the node and services\nthat are in maintenance mode on this agent, and the modes that it remembers for absent instances.\n\nWith -node, it works from any agent, also for an external service or while that node's agent is down:\n\n    $ kvorum maint -enable -node=node-4 -service=web-1 -reason=upgrade\n    $ kvorum maint -all",
  api: CLIENT_FLAGS,
  flags: [
    { name: "all", kind: "bool", help: "Lists everything in maintenance mode in the datacenter." },
    { name: "disable", kind: "bool", help: "Disables maintenance mode." },
    { name: "enable", kind: "bool", help: "Enables maintenance mode." },
    JSON_FORMAT_FLAG,
    { name: "node", kind: "string", help: "Name of a node to use instead of this agent's." },
    {
      name: "reason",
      kind: "string",
      mayBeEmpty: true,
      help: "Reason for the maintenance, shown in the check's notes.",
    },
    {
      name: "service",
      kind: "string",
      help: "ID of a service to apply maintenance mode to, instead of the whole node.",
    },
    ...WAIT_FLAGS,
  ],
  async run(flags, terminal) {
    const enable = flags.bool("enable");
    const disable = flags.bool("disable");
    if ((enable || disable) && flags.has("format"))
      return failCommand(terminal, "Format cannot be combined with -enable or -disable");
    if (enable && disable)
      return failCommand(terminal, "Only one of -enable or -disable may be provided");
    if (!enable && flags.string("reason") !== "")
      return failCommand(terminal, "Reason may only be provided with -enable");
    if (!enable && !disable && flags.string("service") !== "")
      return failCommand(terminal, "Service requires either -enable or -disable");
    if (flags.bool("all") && (enable || disable || flags.has("node")))
      return failCommand(terminal, "-all only lists. Omit it to use -enable, -disable or -node");
    if (!enable && !disable && flags.bool("wait"))
      return failCommand(terminal, "-wait requires either -enable or -disable");
    const context = { flags, terminal };
    return withApiClient({ ...context, errorPrefix: "Error querying Consul agent" }, (client) => {
      if (enable || disable) return changeMaintenance(client, context);
      return flags.has("node") || flags.bool("all")
        ? listCatalogMaintenance(client, context)
        : listMaintenance(client, context);
    });
  },
};

async function changeMaintenance(client: Client, context: CommandContext): Promise<number> {
  const { flags, terminal } = context;
  const wait = await prepareRolloutWait(client, context);
  const services = flags.bool("wait") ? await findAffectedServices(client, flags) : undefined;
  if (flags.has("node")) await setNodeMaintenance(client, context);
  else await setMaintenance(client, flags, terminal);
  if (services === undefined) return 0;
  await waitForCatalog(client, services.node, flags);
  return await wait(services.names.map((Name) => ({ Kind: "service", Name })));
}

async function setMaintenance(client: Client, flags: FlagSet, terminal: Terminal): Promise<number> {
  const enable = flags.bool("enable");
  const service = flags.string("service");
  const target = service === "" ? "node" : "service";
  const path =
    service === ""
      ? "/v1/agent/maintenance"
      : `/v1/agent/service/maintenance/${encodeURIComponent(service)}`;
  const query = enable ? { enable: "true", reason: flags.string("reason") } : { enable: "false" };
  await client
    .ask("PUT", path, { query })
    .catch(failAs(`Error ${enable ? "enabling" : "disabling"} ${target} maintenance`));
  const state = enable ? "enabled" : "disabled";
  terminal.print(
    service === ""
      ? `Node maintenance is now ${state}`
      : `Service maintenance is now ${state} for ${quoteGoString(service)}`,
  );
  return 0;
}

async function listMaintenance(client: Client, context: CommandContext): Promise<number> {
  const { Config } = asJsonObject(await client.json("GET", "/v1/agent/self"));
  const { NodeName = "" } = asJsonObject(Config);
  const checks = asJsonObject(
    await client.json("GET", "/v1/agent/checks", { query: { remembered: true } }),
  );
  const all = Object.values(checks).filter(isJsonObject);
  const ofNode = all.filter(({ CheckID }) => CheckID === NODE_MAINTENANCE);
  const ofServices = all.filter(({ CheckID }) => String(CheckID).startsWith(SERVICE_MAINTENANCE));
  const lines = [
    ...ofNode.map(
      ({ Notes }) => `Node:\n  Name:   ${NodeName}\n  Reason: ${escapeToSingleLine(`${Notes}`)}\n`,
    ),
    ...ofServices.map(
      ({ ServiceID, Notes, Output }) =>
        `Service:\n  ID:     ${ServiceID}\n  Reason: ${escapeToSingleLine(`${Notes}`)}\n${Output ? `  Note:   ${Output}\n` : ""}`,
    ),
  ];
  return printResult(context, [...ofNode, ...ofServices], lines);
}
