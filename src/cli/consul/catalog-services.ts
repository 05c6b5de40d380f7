import type { Client } from "../../api/client/index.ts";
import { isJsonArray, isJsonObject, type JsonValue } from "../../lib/util/json.ts";
import { CLIENT_FLAGS, NAMESPACE_FLAG, SERVER_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { withApiClient } from "../command-helpers.ts";
import type { FlagSpec } from "../flags.ts";
import { explainEmptyList } from "../hidden-by-acls.ts";
import { JSON_FORMAT_FLAG, wantsJson } from "../json-format.ts";
import { parseNodeMetaFlag } from "../key-value-flags.ts";
import { printJson } from "./acl/format.ts";

const API: readonly FlagSpec[] = [...CLIENT_FLAGS, ...SERVER_FLAGS];
const COMMAND_FLAGS: readonly FlagSpec[] = [
  NAMESPACE_FLAG,
  JSON_FORMAT_FLAG,
  { name: "node", kind: "string", value: "id or name", help: "Lists only services on this node." },
  {
    name: "node-meta",
    kind: "strings",
    value: "key=value",
    help: "Lists only services on nodes with this metadata. May be specified multiple times.",
  },
  { name: "tags", kind: "bool", help: "Also prints each service's tags." },
];
/** Number of spaces between the longest name and the tags. */
const GAP = 6;

export const catalogServicesCommand: Command = {
  usage: "catalog services [options]",
  help: "Lists the names of the services in a datacenter.\n\n    $ kvorum catalog services\n    $ kvorum catalog services -tags\n    $ kvorum catalog services -node=db-1",
  api: API,
  flags: COMMAND_FLAGS,
  async run(flags, terminal) {
    const meta = parseNodeMetaFlag(flags, [...API, ...COMMAND_FLAGS], terminal);
    if (typeof meta === "number") return meta;
    const node = flags.string("node");
    return withApiClient(
      {
        flags,
        terminal,
        errorPrefix: node === "" ? "Error listing services" : "Error listing services for node",
      },
      async (client) => {
        const query = { ...client.readQuery, "node-meta": meta };
        const services =
          node === ""
            ? await listServices(client, query)
            : await listNodeServices(client, node, query);
        if (wantsJson(flags)) {
          printJson(Object.fromEntries(services), terminal);
          return 0;
        }
        if (services.size === 0) {
          terminal.error("No services match the given query - try expanding your search.");
          await explainEmptyList(client, terminal);
          return 0;
        }
        const names = [...services.keys()].sort();
        const width = Math.max(...names.map((name) => [...name].length)) + GAP;
        for (const name of names) {
          const padding = " ".repeat(width - [...name].length);
          terminal.print(
            flags.bool("tags") ? `${name}${padding}${(services.get(name) ?? []).join(",")}` : name,
          );
        }
        return 0;
      },
    );
  },
};

type Services = ReadonlyMap<string, readonly string[]>;
type Query = NonNullable<Parameters<Client["json"]>[2]>["query"];

async function listServices(client: Client, query: Query = {}): Promise<Services> {
  const response = await client.json("GET", "/v1/catalog/services", { query });
  return new Map(
    Object.entries(isJsonObject(response) ? response : {}).map(([name, tags]) => [
      name,
      toSortedTags(tags),
    ]),
  );
}

/** Returns a node's services by name, merging the tags of instances with the same name. */
async function listNodeServices(
  client: Client,
  node: string,
  query: Query = {},
): Promise<Services> {
  const response = await client.json("GET", `/v1/catalog/node/${encodeURIComponent(node)}`, {
    query,
  });
  const services = isJsonObject(response) ? response["Services"] : undefined;
  const found = new Map<string, readonly string[]>();
  for (const service of isJsonObject(services) ? Object.values(services) : []) {
    if (!isJsonObject(service)) continue;
    const name = String(service["Service"]);
    found.set(name, toSortedTags([...(found.get(name) ?? []), ...toSortedTags(service["Tags"])]));
  }
  return found;
}

function toSortedTags(tags: JsonValue | undefined): readonly string[] {
  return [...new Set((isJsonArray(tags) ? tags : []).map(String))].sort();
}
