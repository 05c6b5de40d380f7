import { isIP } from "node:net";
import { containsAddress, parseCidr } from "../../../lib/util/subnet.ts";
import { type NetworkIpam, type NetworkRow, type NetworkSpec, newSwarmId } from "../../../model/index.ts";
import { allocateNetwork } from "../../plan/index.ts";
import { answer, bodyOf, type Call, type Handler, write } from "../call.ts";
import { EngineFault, failure, invalid, refusal } from "../fault.ts";
import { checkDnsName } from "../names.ts";
import { findNetwork, rowsOf } from "../references.ts";
import { networkCreate } from "../shapes/objects.ts";
import type { Read } from "../shapes/shape.ts";
import { checkNetworkOptions, listIgnoredOptions } from "./options.ts";

type Given = Read<typeof networkCreate>;

/** Names that every engine has for itself. */
const PREDEFINED = ["none", "default"];
/** Docker's allocator adds it wherever it is given options. */
const SERIAL = { "com.docker.network.ipam.serial": "true" };

/** `POST /networks/create` of a network that all nodes share. */
export const createNetwork: Handler = async (call) => {
  const { context, view } = call;
  const given = bodyOf(call, networkCreate);
  const { Name } = given;
  if (Name !== "" && findNetwork(view, Name)?.spec.Name === Name) throw new EngineFault(409, `network with name ${Name} already exists`);
  if (PREDEFINED.includes(Name)) throw new EngineFault(403, `operation is not permitted on predefined ${Name} network `);
  // the engine takes an empty name for that of its own bridge
  if (Name === "") throw given.CheckDuplicate ? new EngineFault(409, "network with name  already exists") : failure("invalid name: ");
  for (const { Subnet = "" } of given.IPAM?.Config ?? []) {
    if (parseCidr(Subnet) === undefined) throw failure(`Invalid subnet ${Subnet} : invalid CIDR address: ${Subnet}`);
  }
  if (given.Scope === "local") throw new EngineFault(403, "cannot downgrade network scope for overlay networks");
  checkDnsName(Name);
  checkIpam(given.IPAM);
  checkIngress(call, given);
  checkNetworkOptions(given);
  if (view.idOf("networks", Name) !== undefined) throw refusal("Unknown", "name conflicts with an existing object");
  const id = newSwarmId(context.platform.random);
  const network = newNetwork(id, specOf(given));
  await write(call, { table: "networks", seen: 0, put: network });
  const warnings = [...listAllocationWarnings(call, network), ...listIgnoredOptions(given)];
  return answer(201, { Id: id, Warning: warnings.join(". ") });
};

/** Warns if the network cannot get its subnets, or if one of them contains a node's address. */
function listAllocationWarnings({ view }: Call, network: ReturnType<typeof newNetwork>): readonly string[] {
  const { cluster, nodes } = view;
  const allocated = cluster && allocateNetwork(network, { rows: () => rowsOf(view.networks) }, { cluster, nodes });
  if (allocated === undefined) return [];
  if ("fault" in allocated) return [`Tasks on this network have to wait: ${allocated.fault}`];
  return allocated.ipam.Config.flatMap(({ Subnet = "" }) => {
    const subnet = parseCidr(Subnet);
    const node = rowsOf(view.nodes).find(({ status }) => containsAddress(subnet, status.address));
    if (node === undefined) return [];
    const name = node.description?.Hostname ?? node.id;
    return [`Subnet ${Subnet} contains the address ${node.status.address} of node ${name}, so published ports of tasks on this network will not work`];
  });
}

/** A network that has been given no addresses yet. */
export function newNetwork(id: string, spec: NetworkSpec): Omit<NetworkRow, "createIndex" | "modifyIndex" | "createdAt" | "updatedAt"> {
  return { id, spec, ipam: { Driver: spec.IPAM?.Driver ?? "default", Config: [] }, driverOptions: {} };
}

function specOf(given: Given): NetworkSpec {
  const { IPAM, ConfigFrom } = given;
  const options = Object.keys(IPAM?.Options ?? {}).length === 0 ? {} : { Options: { ...IPAM?.Options, ...SERIAL } };
  // reserved addresses are the engine's own affair, as in Docker
  const ipam: NetworkIpam = {
    Driver: IPAM?.Driver || "default",
    ...options,
    Config: (IPAM?.Config ?? []).map(({ AuxiliaryAddresses: _, ...config }) => config),
  };
  return {
    Name: given.Name,
    Labels: given.Labels,
    Driver: given.Driver,
    Options: given.Options,
    Internal: given.Internal,
    Attachable: given.Attachable,
    Ingress: given.Ingress,
    EnableIPv6: given.EnableIPv6,
    ...(IPAM === undefined ? {} : { IPAM: ipam }),
    ...(ConfigFrom === undefined ? {} : { ConfigFrom: ConfigFrom.Network }),
  };
}

function checkIpam(ipam: Given["IPAM"]): void {
  if (ipam === undefined) return;
  if (ipam.Driver !== "" && ipam.Driver !== "default") throw invalid(`error during lookup of plugin ${ipam.Driver}`);
  for (const { Subnet = "", IPRange = "", Gateway = "" } of ipam.Config) {
    const subnet = parseCidr(Subnet);
    if (subnet === undefined) throw invalid(`ipam configuration: invalid subnet ${Subnet}`);
    if (IPRange !== "" && parseCidr(IPRange) === undefined) throw invalid(`ipam configuration: invalid range ${IPRange}`);
    if (IPRange !== "" && !containsAddress(subnet, IPRange.slice(0, IPRange.indexOf("/"))))
      throw invalid(`ipam configuration: subnet ${Subnet} does not contain range ${IPRange}`);
    if (Gateway !== "" && isIP(Gateway) === 0) throw invalid(`ipam configuration: invalid gateway ${Gateway}`);
    if (Gateway !== "" && !containsAddress(subnet, Gateway)) throw invalid(`ipam configuration: subnet ${Subnet} does not contain gateway ${Gateway}`);
  }
}

/** There is one at most, and nobody attaches to it. */
function checkIngress({ view }: Call, { Ingress, Attachable }: Given): void {
  if (!Ingress) return;
  if (Attachable) throw invalid("ingress network cannot be attachable");
  const ingress = rowsOf(view.networks).find(({ spec }) => spec.Ingress);
  if (ingress !== undefined) throw refusal("AlreadyExists", `ingress network (${ingress.id}) is already present`);
}
