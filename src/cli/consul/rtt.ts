import type { Client } from "../../api/client/index.ts";
import {
  asJsonObject,
  asJsonObjects,
  isJsonArray,
  isJsonObject,
  type JsonObject,
  type JsonValue,
} from "../../lib/util/json.ts";
import { type Coordinate, estimateRttSeconds } from "../../lib/util/net/network-coordinate.ts";
import { CLIENT_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { failAs, failCommand, withApiClient } from "../command-helpers.ts";

const WRONG_ARGUMENT_COUNT = "One or two node names must be specified";

export const rttCommand: Command = {
  usage: "rtt [options] node1 [node2]",
  writes: false,
  argumentMessages: {
    missing: WRONG_ARGUMENT_COUNT,
    formatTooMany: () => WRONG_ARGUMENT_COUNT,
    showsHelp: true,
  },
  help: 'Estimates the round-trip time between two nodes from their network coordinates. The second node defaults to the agent\'s node.\nUse "kvorum members" to list node names. With -wan, specify servers with their datacenter, such as n1.dc1.',
  api: CLIENT_FLAGS,
  flags: [{ name: "wan", kind: "bool", help: "Uses WAN coordinates instead of LAN coordinates." }],
  async run(flags, terminal) {
    const wan = flags.bool("wan");
    const [first = "", second] = flags.rest;
    if (wan && flags.rest.some((name) => name.split(".").length !== 2))
      return failCommand(
        terminal,
        "Node names must be specified as <node name>.<datacenter> with -wan",
      );
    return withApiClient(
      { flags, terminal, errorPrefix: "Unable to look up agent info" },
      async (client) => {
        const other = second ?? getLocalNodeName(await client.json("GET", "/v1/agent/self"), wan);
        const fetchCoordinates = wan ? fetchWanCoordinates : fetchLanCoordinates;
        const coordinates = await fetchCoordinates(client).catch(
          failAs("Error getting coordinates"),
        );
        const [a, b] = [coordinates.get(first), coordinates.get(other)];
        // Match Consul: with -wan, the error names the first node even if the second one is
        // missing.
        const missing = JSON.stringify(a === undefined || wan ? first : other);
        if (a === undefined || b === undefined)
          return failCommand(terminal, `Could not find a coordinate for node ${missing}`);
        const milliseconds = (estimateRttSeconds(a, b) * 1_000).toFixed(3);
        terminal.print(
          `Estimated ${first} <-> ${other} rtt: ${milliseconds} ms (using ${wan ? "WAN" : "LAN"} coordinates)`,
        );
        return 0;
      },
    );
  },
};

function getLocalNodeName(self: JsonValue, wan: boolean): string {
  const { NodeName = "", Datacenter } = asJsonObject(asJsonObject(self)["Config"]);
  return wan ? `${NodeName}.${Datacenter}` : String(NodeName);
}

async function fetchLanCoordinates(client: Client): Promise<ReadonlyMap<string, Coordinate>> {
  return new Map(parseNodeCoordinates(await client.json("GET", "/v1/coordinate/nodes")));
}

async function fetchWanCoordinates(client: Client): Promise<ReadonlyMap<string, Coordinate>> {
  const datacenters = asJsonObjects(await client.json("GET", "/v1/coordinate/datacenters"));
  return new Map(
    datacenters.flatMap(({ Datacenter: name, Coordinates: list }) =>
      parseNodeCoordinates(list ?? null).map(([node, coordinate]): [string, Coordinate] => [
        `${node}.${String(name)}`,
        coordinate,
      ]),
    ),
  );
}

function parseNodeCoordinates(list: JsonValue): [string, Coordinate][] {
  return asJsonObjects(list).flatMap(({ Node: node, Segment: segment, Coord: coord }) =>
    isJsonObject(coord) && (segment ?? "") === "" ? [[String(node), parseCoordinate(coord)]] : [],
  );
}

function parseCoordinate(coord: JsonObject): Coordinate {
  const { Vec: vec } = coord;
  return {
    vec: isJsonArray(vec) ? vec.map(Number) : [],
    error: Number(coord["Error"] ?? 0),
    adjustment: Number(coord["Adjustment"] ?? 0),
    height: Number(coord["Height"] ?? 0),
  };
}
