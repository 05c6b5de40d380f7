import {
  asJsonObjects,
  asString,
  isJsonArray,
  isJsonObject,
  type JsonObject,
  type JsonValue,
} from "../../lib/util/json.ts";
import { CLIENT_FLAGS, SERVER_FLAGS } from "../api-flags.ts";
import type { Command, Terminal } from "../command.ts";
import { withApiClient } from "../command-helpers.ts";
import type { FlagSpec } from "../flags.ts";
import { explainEmptyList } from "../hidden-by-acls.ts";
import { JSON_FORMAT_FLAG, wantsJson } from "../json-format.ts";
import { parseNodeMetaFlag } from "../key-value-flags.ts";
import { formatColumns } from "../table.ts";
import { printJson } from "./acl/format.ts";

const API: readonly FlagSpec[] = [...CLIENT_FLAGS, ...SERVER_FLAGS];
const COMMAND_FLAGS: readonly FlagSpec[] = [
  JSON_FORMAT_FLAG,
  { name: "detailed", kind: "bool", help: "Prints full node IDs, tagged addresses and metadata." },
  { name: "filter", kind: "string", help: "Lists only nodes that match this filter expression." },
  {
    name: "near",
    kind: "string",
    help: "Sorts by estimated round-trip time from this node. Use _agent for the agent's node.",
  },
  {
    name: "node-meta",
    kind: "strings",
    value: "key=value",
    help: "Lists only nodes with this metadata. May be specified multiple times.",
  },
  {
    name: "service",
    kind: "string",
    value: "id or name",
    help: "Lists only nodes that provide this service.",
  },
];

export const catalogNodesCommand: Command = {
  usage: "catalog nodes [options]",
  help: `Lists the nodes of a datacenter.

    $ kvorum catalog nodes
    $ kvorum catalog nodes -detailed
    $ kvorum catalog nodes -service=web -near=_agent
    $ kvorum catalog nodes -node-meta=rack=7`,
  api: API,
  flags: COMMAND_FLAGS,
  async run(flags, terminal) {
    const meta = parseNodeMetaFlag(flags, [...API, ...COMMAND_FLAGS], terminal);
    if (typeof meta === "number") return meta;
    const service = flags.string("service");
    return withApiClient(
      { flags, terminal, errorPrefix: "Error listing nodes" },
      async (client) => {
        const query = {
          ...client.readQuery,
          near: flags.string("near") || undefined,
          filter: flags.string("filter") || undefined,
          "node-meta": meta,
        };
        const response = await client.json(
          "GET",
          service === ""
            ? "/v1/catalog/nodes"
            : `/v1/catalog/service/${encodeURIComponent(service)}`,
          { query },
        );
        if (wantsJson(flags)) {
          printJson(response, terminal);
          return 0;
        }
        printNodes(asJsonObjects(response), flags.bool("detailed"), terminal);
        if (isJsonArray(response) && response.length === 0)
          await explainEmptyList(client, terminal);
        return 0;
      },
    );
  },
};

/** Prints a table of nodes, or of the nodes on which service instances run. */
function printNodes(nodes: readonly JsonObject[], detailed: boolean, terminal: Terminal): void {
  if (nodes.length === 0) {
    terminal.error("No nodes match the given query - try expanding your search.");
    return;
  }
  const head = ["Node", "ID", "Address", "DC", ...(detailed ? ["TaggedAddresses", "Meta"] : [])];
  const rows = nodes.map(
    ({
      Node: node,
      ID: id,
      Address: address,
      Datacenter: datacenter,
      TaggedAddresses: tagged,
      Meta: meta,
      NodeMeta: ofInstance,
    }) => {
      const shownId = detailed ? asString(id) : (asString(id).split("-")[0] ?? "");
      return [
        asString(node),
        shownId,
        asString(address),
        asString(datacenter),
        ...(detailed ? [formatPairs(tagged), formatPairs(ofInstance ?? meta)] : []),
      ];
    },
  );
  terminal.print(formatColumns([head, ...rows]));
}

function formatPairs(map: JsonValue | undefined): string {
  if (!isJsonObject(map)) return "";
  return Object.entries(map)
    .map(([key, value]) => `${key}=${asString(value)}`)
    .sort()
    .join(", ");
}
