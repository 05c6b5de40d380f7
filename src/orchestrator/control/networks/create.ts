import { isIP } from "node:net";
import { containsAddress, parseCidr } from "../../../lib/util/subnet.ts";
import {
  type NetworkIpam,
  type NetworkRow,
  type NetworkSpec,
  newSwarmId,
} from "../../../model/index.ts";
import { allocateNetwork } from "../../plan/index.ts";
import {
  buildResponse,
  commitChanges,
  decodeRequestBody,
  type SwarmRequestContext,
  type SwarmRouteHandler,
} from "../call.ts";
import { internalError, invalidArgumentError, rpcError, SwarmApiError } from "../errors.ts";
import { checkDnsName } from "../names.ts";
import { findNetwork, listRows } from "../references.ts";
import type { Decoded } from "../shapes/go-schema.ts";
import { networkCreate } from "../shapes/objects.ts";
import { checkNetworkOptions, listIgnoredOptions } from "./options.ts";

type CreateNetworkRequest = Decoded<typeof networkCreate>;

/** Network names reserved by every engine. */
const PREDEFINED = ["none", "default"];
/** Docker's allocator adds this option whenever any IPAM options are set. */
const SERIAL = { "com.docker.network.ipam.serial": "true" };

/** Handles `POST /networks/create` for a swarm-scoped network. */
export const createNetwork: SwarmRouteHandler = async (call) => {
  const { context, view } = call;
  const input = decodeRequestBody(call, networkCreate);
  const { Name } = input;
  if (Name !== "" && findNetwork(view, Name)?.spec.Name === Name)
    throw new SwarmApiError(409, `network with name ${Name} already exists`);
  if (PREDEFINED.includes(Name))
    throw new SwarmApiError(403, `operation is not permitted on predefined ${Name} network `);
  // Docker resolves an empty name to its default bridge network.
  if (Name === "")
    throw input.CheckDuplicate
      ? new SwarmApiError(409, "network with name  already exists")
      : internalError("invalid name: ");
  for (const { Subnet = "" } of input.IPAM?.Config ?? []) {
    if (parseCidr(Subnet) === undefined)
      throw internalError(`Invalid subnet ${Subnet} : invalid CIDR address: ${Subnet}`);
  }
  if (input.Scope === "local")
    throw new SwarmApiError(403, "cannot downgrade network scope for overlay networks");
  checkDnsName(Name);
  checkIpam(input.IPAM);
  checkIngress(call, input);
  checkNetworkOptions(input);
  if (view.idOf("networks", Name) !== undefined)
    throw rpcError("Unknown", "name conflicts with an existing object");
  const id = newSwarmId(context.platform.random);
  const network = newNetwork(id, toNetworkSpec(input));
  await commitChanges(call, { table: "networks", seen: 0, put: network });
  const warnings = [...listAllocationWarnings(call, network), ...listIgnoredOptions(input)];
  return buildResponse(201, { Id: id, Warning: warnings.join(". ") });
};

/** Warns if the network cannot get its subnets, or if one of them contains a node's address. */
function listAllocationWarnings(
  { view }: SwarmRequestContext,
  network: ReturnType<typeof newNetwork>,
): readonly string[] {
  const { cluster, nodes } = view;
  const allocated =
    cluster &&
    allocateNetwork(network, { rows: () => listRows(view.networks) }, { cluster, nodes });
  if (allocated === undefined) return [];
  if ("error" in allocated) return [`Tasks on this network have to wait: ${allocated.error}`];
  return allocated.ipam.Config.flatMap(({ Subnet = "" }) => {
    const subnet = parseCidr(Subnet);
    const node = listRows(view.nodes).find(({ status }) => containsAddress(subnet, status.address));
    if (node === undefined) return [];
    const name = node.description?.Hostname ?? node.id;
    return [
      `Subnet ${Subnet} contains the address ${node.status.address} of node ${name}, so published ports of tasks on this network will not work`,
    ];
  });
}

/** Creates a network row with no addresses allocated yet. */
export function newNetwork(
  id: string,
  spec: NetworkSpec,
): Omit<NetworkRow, "createIndex" | "modifyIndex" | "createdAt" | "updatedAt"> {
  return {
    id,
    spec,
    ipam: { Driver: spec.IPAM?.Driver ?? "default", Config: [] },
    driverOptions: {},
  };
}

function toNetworkSpec(input: CreateNetworkRequest): NetworkSpec {
  const { IPAM, ConfigFrom } = input;
  const options =
    Object.keys(IPAM?.Options ?? {}).length === 0
      ? {}
      : { Options: { ...IPAM?.Options, ...SERIAL } };
  // As in Docker, auxiliary addresses are left to the engine.
  const ipam: NetworkIpam = {
    Driver: IPAM?.Driver || "default",
    ...options,
    Config: (IPAM?.Config ?? []).map(({ AuxiliaryAddresses: _, ...config }) => config),
  };
  return {
    Name: input.Name,
    Labels: input.Labels,
    Driver: input.Driver,
    Options: input.Options,
    Internal: input.Internal,
    Attachable: input.Attachable,
    Ingress: input.Ingress,
    EnableIPv6: input.EnableIPv6,
    ...(IPAM === undefined ? {} : { IPAM: ipam }),
    ...(ConfigFrom === undefined ? {} : { ConfigFrom: ConfigFrom.Network }),
  };
}

function checkIpam(ipam: CreateNetworkRequest["IPAM"]): void {
  if (ipam === undefined) return;
  if (ipam.Driver !== "" && ipam.Driver !== "default")
    throw invalidArgumentError(`error during lookup of plugin ${ipam.Driver}`);
  for (const { Subnet = "", IPRange = "", Gateway = "" } of ipam.Config) {
    const subnet = parseCidr(Subnet);
    if (subnet === undefined)
      throw invalidArgumentError(`ipam configuration: invalid subnet ${Subnet}`);
    if (IPRange !== "" && parseCidr(IPRange) === undefined)
      throw invalidArgumentError(`ipam configuration: invalid range ${IPRange}`);
    if (IPRange !== "" && !containsAddress(subnet, IPRange.slice(0, IPRange.indexOf("/"))))
      throw invalidArgumentError(
        `ipam configuration: subnet ${Subnet} does not contain range ${IPRange}`,
      );
    if (Gateway !== "" && isIP(Gateway) === 0)
      throw invalidArgumentError(`ipam configuration: invalid gateway ${Gateway}`);
    if (Gateway !== "" && !containsAddress(subnet, Gateway))
      throw invalidArgumentError(
        `ipam configuration: subnet ${Subnet} does not contain gateway ${Gateway}`,
      );
  }
}

/** Checks that there is at most one ingress network and that it is not attachable. */
function checkIngress(
  { view }: SwarmRequestContext,
  { Ingress, Attachable }: CreateNetworkRequest,
): void {
  if (!Ingress) return;
  if (Attachable) throw invalidArgumentError("ingress network cannot be attachable");
  const ingress = listRows(view.networks).find(({ spec }) => spec.Ingress);
  if (ingress !== undefined)
    throw rpcError("AlreadyExists", `ingress network (${ingress.id}) is already present`);
}
