import type { DockerCommand } from "../../../cli/docker/command.ts";
import { compareNaturally, truncateId } from "../../../cli/docker/display.ts";
import type { FlagSet } from "../../../cli/flags.ts";
import { BadRequestError } from "../../../lib/util/errors.ts";
import type { JsonObject } from "../../../lib/util/json.ts";
import { containsAddress, parseCidr, stripPrefixLength } from "../../../lib/util/net/subnet.ts";
import { omitEmpty } from "../../../lib/util/objects.ts";
import { LIST_FLAGS, parseFilterFlags, printList } from "./format.ts";
import { createInspectCommand, createRemoveCommand, SWARM_OBJECT_KINDS } from "./objects.ts";
import { parseKeyValuePairs, splitAtFirstSeparator } from "./spec/values.ts";

export const networkInspectCommand = createInspectCommand({ kind: SWARM_OBJECT_KINDS.network });
export const networkRemoveCommand = createRemoveCommand(SWARM_OBJECT_KINDS.network);

export const networkCreateCommand: DockerCommand = {
  usage: "network create [OPTIONS] NETWORK",
  writes: true,
  help: "Create a network",
  flags: [
    { name: "attachable", kind: "bool", help: "Enable manual container attachment" },
    {
      name: "aux-address",
      kind: "strings",
      help: "Auxiliary IPv4 or IPv6 addresses used by Network driver",
      value: "map",
    },
    {
      name: "driver",
      short: "d",
      kind: "string",
      help: 'Driver to manage the Network (default "overlay")',
    },
    { name: "gateway", kind: "strings", help: "IPv4 or IPv6 Gateway for the master subnet" },
    { name: "ingress", kind: "bool", help: "Create swarm routing-mesh network" },
    { name: "internal", kind: "bool", help: "Restrict external access to the network" },
    { name: "ip-range", kind: "strings", help: "Allocate container ip from a sub-range" },
    { name: "ipam-driver", kind: "string", help: "IP Address Management Driver" },
    { name: "ipam-opt", kind: "strings", help: "Set IPAM driver specific options", value: "map" },
    { name: "ipv6", kind: "bool", help: "Enable IPv6 networking" },
    { name: "label", kind: "strings", help: "Set metadata on a network" },
    { name: "opt", short: "o", kind: "strings", help: "Set driver specific options", value: "map" },
    { name: "scope", kind: "string", help: "Control the network's scope" },
    {
      name: "subnet",
      kind: "strings",
      help: "Subnet in CIDR format that represents a network segment",
    },
  ],
  async execute({ flags, args, api, terminal }) {
    const created = await api.request("POST", "/networks/create", {
      body: buildNetworkRequest(flags, args[0] ?? ""),
    });
    terminal.print(created.Id ?? "");
    if (created.Warning) terminal.error(`Warning: ${created.Warning}`);
    return 0;
  },
};

function buildNetworkRequest(flags: FlagSet, name: string): JsonObject {
  if (flags.bool("ingress") && flags.has("attachable"))
    throw new BadRequestError("ingress network cannot be attachable");
  return {
    Name: name,
    CheckDuplicate: true,
    Driver: flags.string("driver", "overlay"),
    Internal: flags.bool("internal"),
    Attachable: flags.bool("attachable"),
    Ingress: flags.bool("ingress"),
    EnableIPv6: flags.bool("ipv6"),
    Scope: flags.string("scope"),
    IPAM: {
      Driver: flags.string("ipam-driver", "default"),
      Options: parseKeyValuePairs(flags.strings("ipam-opt")),
      Config: [...buildIpamConfigs(flags)],
    },
    Options: parseKeyValuePairs(flags.strings("opt")),
    ...omitEmpty({ Labels: parseKeyValuePairs(flags.strings("label")) }),
  };
}

export const networkListCommand: DockerCommand = {
  usage: "network ls [OPTIONS]",
  writes: false,
  help: "List networks of the cluster",
  flags: [...LIST_FLAGS, { name: "no-trunc", kind: "bool", help: "Do not truncate the output" }],
  async execute(call) {
    const { api, flags } = call;
    const rows = (await api.list("/networks", { filters: parseFilterFlags(flags) })).map(
      (network) => ({
        ID: flags.bool("no-trunc") ? network.Id : truncateId(network.Id),
        Name: network.Name,
        Driver: network.Driver,
        Scope: network.Scope,
        IPv6: String(network.EnableIPv6),
        Internal: String(network.Internal),
        Labels: Object.entries(network.Labels ?? {})
          .map(([name, value]) => `${name}=${value}`)
          .join(","),
        CreatedAt: network.Created,
      }),
    );
    printList(
      call,
      rows.sort((a, b) => compareNaturally(a.Name, b.Name)),
      {
        columns: { ID: "NETWORK ID", Name: "NAME", Driver: "DRIVER", Scope: "SCOPE" },
        hidden: { IPv6: "IPV6", Internal: "INTERNAL", Labels: "LABELS", CreatedAt: "CREATED AT" },
      },
    );
    return 0;
  },
};

interface Subnet {
  readonly text: string;
  ipRange?: string;
  gateway?: string;
  readonly others: Record<string, string>;
}

/**
 * Assigns IP ranges, gateways and auxiliary addresses to the subnets that contain them. Throws
 * Docker's error for invalid input.
 */
function buildIpamConfigs(flags: FlagSet): readonly JsonObject[] {
  const [ranges, gateways, others] = [
    flags.strings("ip-range"),
    flags.strings("gateway"),
    flags.strings("aux-address"),
  ];
  const texts = flags.strings("subnet");
  if (texts.length < ranges.length || texts.length < gateways.length)
    throw new BadRequestError("every ip-range or gateway must have a corresponding subnet");
  const subnets = texts.map((text): Subnet => ({ text, others: {} }));
  for (const [at, { text }] of subnets.entries())
    if (
      subnets.some(
        (other, otherIndex) =>
          otherIndex !== at && containsAddress(parseCidr(other.text), stripPrefixLength(text)),
      )
    )
      throw new BadRequestError("multiple overlapping subnet configuration is not supported");
  for (const range of ranges)
    findSubnet(subnets, stripPrefixLength(range), `no matching subnet for range ${range}`).ipRange =
      range;
  for (const gateway of gateways)
    findSubnet(subnets, gateway, `no matching subnet for gateway ${gateway}`).gateway = gateway;
  for (const each of others) {
    const [name, address] = splitAtFirstSeparator(each);
    findSubnet(subnets, address, `no matching subnet for aux-address ${address}`).others[name] =
      address;
  }
  return subnets.map(({ text, ipRange, gateway, others: own }) => ({
    Subnet: text,
    ...(ipRange === undefined ? {} : { IPRange: ipRange }),
    ...(gateway === undefined ? {} : { Gateway: gateway }),
    ...(Object.keys(own).length === 0 ? {} : { AuxiliaryAddresses: own }),
  }));
}

function findSubnet(subnets: readonly Subnet[], address: string, errorMessage: string): Subnet {
  const subnet = subnets.find(({ text }) => containsAddress(parseCidr(text), address));
  if (subnet === undefined) throw new BadRequestError(errorMessage);
  return subnet;
}
