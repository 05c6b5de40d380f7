import type { Client, Query } from "../../api/client/index.ts";
import { asJsonObject, isJsonArray, isJsonObject, type JsonValue } from "../../lib/util/json.ts";
import { CLIENT_FLAGS, NAMESPACE_FLAG, SERVER_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { printResult, withApiClient } from "../command-helpers.ts";
import { explainEmptyList } from "../hidden-by-acls.ts";
import { JSON_FORMAT_FLAG, wantsJson } from "../json-format.ts";

/** Number of spaces between the longest name and the tags. */
const GAP = 6;

export const catalogServicesCommand: Command = {
  usage: "catalog services [options]",
  writes: false,
  help: "Lists the names of the services in a datacenter.\n\n    $ kvorum catalog services\n    $ kvorum catalog services -tags\n    $ kvorum catalog services -node=db-1",
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: [
    NAMESPACE_FLAG,
    JSON_FORMAT_FLAG,
    {
      name: "node",
      kind: "string",
      value: "id or name",
      help: "Lists only services on this node.",
    },
    {
      name: "node-meta",
      kind: "strings",
      isPair: true,
      value: "key=value",
      help: "Lists only services on nodes with this metadata. May be specified multiple times.",
    },
    { name: "tags", kind: "bool", help: "Also prints each service's tags." },
  ],
  async run(flags, terminal) {
    const meta = flags.pairs("node-meta").map((pair) => pair.join(":"));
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
        if (services.size === 0) {
          if (!wantsJson(flags))
            terminal.error("No services match the given query - try expanding your search.");
          await explainEmptyList(client, terminal);
        }
        const names = [...services.keys()].sort();
        const width = Math.max(...names.map((name) => [...name].length)) + GAP;
        const withTags = (name: string): string =>
          `${name}${" ".repeat(width - [...name].length)}${services.get(name)?.join(",")}`;
        const lines = flags.bool("tags") ? names.map(withTags) : names;
        return printResult({ flags, terminal }, Object.fromEntries(services), lines);
      },
    );
  },
};

type Services = ReadonlyMap<string, readonly string[]>;

async function listServices(client: Client, query: Query): Promise<Services> {
  const response = await client.json("GET", "/v1/catalog/services", { query });
  return new Map(
    Object.entries(asJsonObject(response)).map(([name, tags]) => [name, toSortedTags(tags)]),
  );
}

/** Returns a node's services by name, merging the tags of instances with the same name. */
async function listNodeServices(client: Client, node: string, query: Query): Promise<Services> {
  const response = await client.json("GET", `/v1/catalog/node/${encodeURIComponent(node)}`, {
    query,
  });
  const services = asJsonObject(response)["Services"];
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
