import { isIP } from "node:net";
import { containsAddress, parseCidr } from "../../../../lib/util/net/subnet.ts";
import {
  ControlError,
  generateSwarmId,
  MTU_RANGE,
  type NetworkIpam,
  type NetworkRow,
  type NetworkSpec,
  OVERLAY_OPTIONS,
  parseMtuOption,
} from "../../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { allocateNetwork } from "../../plan/index.ts";
import { createInvalidSpecError } from "../errors.ts";
import { checkDnsName } from "../names.ts";
import { findByName, listRows } from "../references.ts";
import type { Transaction } from "../transaction.ts";

/** Network names reserved by every engine. */
const PREDEFINED = ["none", "default"];
/**
 * The IPAM option for serial address allocation. Docker adds it to every network that sets any IPAM
 * options.
 */
const SERIAL = { "com.docker.network.ipam.serial": "true" };

/** IPv6 needs an MTU of 1280 inside the network; VXLAN and WireGuard add at most 150 bytes. */
const MIN_IPV6_MTU = { plain: 1_350, encrypted: 1_430 };

/** Validates a new network and adds it to the transaction. */
export function insertNetwork(
  tx: Transaction,
  spec: NetworkSpec,
): { readonly id: string; readonly warnings: readonly string[] } {
  const { view } = tx;
  const { Name, IPAM } = spec;
  if (findByName(view, "network", Name) !== undefined)
    throw new ControlError("network-exists", `network with name ${Name} already exists`);
  if (PREDEFINED.includes(Name))
    throw new ControlError("reserved", `operation is not permitted on predefined ${Name} network `);
  for (const { Subnet = "" } of IPAM?.Config ?? []) {
    if (parseCidr(Subnet) === undefined)
      throw new ControlError(
        "unresolved",
        `Invalid subnet ${Subnet} : invalid CIDR address: ${Subnet}`,
      );
  }
  checkDnsName(Name);
  checkIpam(IPAM);
  checkIngress(view, spec);
  checkNetworkOptions(spec);
  if (view.idOf("networks", Name) !== undefined)
    throw new ControlError("unusable-spec", "name conflicts with an existing object");
  const id = generateSwarmId(tx.context.platform.random);
  const network = createNetworkRow(id, { ...spec, ...(IPAM && { IPAM: normalizeIpam(IPAM) }) });
  tx.put("networks", network);
  return { id, warnings: [...listAllocationWarnings(view, network), ...listIgnoredOptions(spec)] };
}

/** Warns if the network cannot get its subnets, or if one of them contains a node's address. */
function listAllocationWarnings(
  view: WorkloadStateView,
  network: ReturnType<typeof createNetworkRow>,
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
export function createNetworkRow(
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

/**
 * Returns the IPAM settings in the form that Docker stores. Drops auxiliary addresses, which Docker
 * Engine handles.
 */
function normalizeIpam({ Driver, Options = {}, Config }: NetworkIpam): NetworkIpam {
  return {
    Driver,
    ...(Object.keys(Options).length > 0 && { Options: { ...Options, ...SERIAL } }),
    Config: Config.map(({ AuxiliaryAddresses: _, ...config }) => config),
  };
}

function checkIpam(ipam: NetworkIpam | undefined): void {
  if (ipam === undefined) return;
  if (ipam.Driver !== "" && ipam.Driver !== "default")
    throw createInvalidSpecError(`error during lookup of plugin ${ipam.Driver}`);
  for (const { Subnet = "", IPRange = "", Gateway = "" } of ipam.Config) {
    const subnet = parseCidr(Subnet);
    if (subnet === undefined)
      throw createInvalidSpecError(`ipam configuration: invalid subnet ${Subnet}`);
    if (IPRange !== "" && parseCidr(IPRange) === undefined)
      throw createInvalidSpecError(`ipam configuration: invalid range ${IPRange}`);
    if (IPRange !== "" && !containsAddress(subnet, IPRange.slice(0, IPRange.indexOf("/"))))
      throw createInvalidSpecError(
        `ipam configuration: subnet ${Subnet} does not contain range ${IPRange}`,
      );
    if (Gateway !== "" && isIP(Gateway) === 0)
      throw createInvalidSpecError(`ipam configuration: invalid gateway ${Gateway}`);
    if (Gateway !== "" && !containsAddress(subnet, Gateway))
      throw createInvalidSpecError(
        `ipam configuration: subnet ${Subnet} does not contain gateway ${Gateway}`,
      );
  }
}

/** Checks that there is at most one ingress network and that it is not attachable. */
function checkIngress(view: WorkloadStateView, { Ingress, Attachable }: NetworkSpec): void {
  if (!Ingress) return;
  if (Attachable) throw createInvalidSpecError("ingress network cannot be attachable");
  const ingress = listRows(view.networks).find(({ spec }) => spec.Ingress);
  if (ingress !== undefined)
    throw new ControlError("already-exists", `ingress network (${ingress.id}) is already present`);
}

/** Throws a 400 error for an option of the overlay driver that cannot be applied. */
function checkNetworkOptions({ Driver, Options, EnableIPv6 }: NetworkSpec): void {
  if (Driver !== "overlay") return;
  const mtu = parseMtuOption(Options);
  const minForIpv6 =
    OVERLAY_OPTIONS.encrypted in Options ? MIN_IPV6_MTU.encrypted : MIN_IPV6_MTU.plain;
  const min = EnableIPv6 ? minForIpv6 : MTU_RANGE.min;
  if (mtu === "invalid" || (mtu !== undefined && mtu < min))
    throw createInvalidSpecError(
      `invalid ${OVERLAY_OPTIONS.mtu} ${JSON.stringify(Options[OVERLAY_OPTIONS.mtu])}: use a number from ${min} to ${MTU_RANGE.max}`,
    );
}

/** Returns a warning for each part of the request that is accepted but has no effect. */
function listIgnoredOptions(request: NetworkSpec): readonly string[] {
  const { Driver, IPAM } = request;
  const configs = IPAM?.Config ?? [];
  const warnings = Driver === "overlay" ? listIgnoredByOverlay(request) : [];
  if (Driver !== "overlay" && configs.length > 0)
    warnings.push(
      "Subnets are ignored, because each node assigns this network's addresses itself; set them per node with --config-from",
    );
  else if (
    configs.some(({ AuxiliaryAddresses = {} }) => Object.keys(AuxiliaryAddresses).length > 0)
  )
    warnings.push("Auxiliary addresses are ignored; keep addresses free with --ip-range");
  for (const name of Object.keys(IPAM?.Options ?? {}))
    warnings.push(`IPAM option ${JSON.stringify(name)} is ignored`);
  return warnings;
}

function listIgnoredByOverlay({ Options, Ingress, ConfigFrom }: NetworkSpec): string[] {
  const known: readonly string[] = Object.values(OVERLAY_OPTIONS);
  const warnings = Object.keys(Options).flatMap((name) => {
    if (Ingress)
      return [
        `Option ${JSON.stringify(name)} is ignored, because published ports do not use the ingress network`,
      ];
    return known.includes(name)
      ? []
      : [`Option ${JSON.stringify(name)} is ignored by the overlay driver`];
  });
  if (Options[OVERLAY_OPTIONS.vxlanIds]?.includes(",") === true)
    warnings.push("Only the first VXLAN ID is used, for all subnets");
  if ((ConfigFrom ?? "") !== "") warnings.push("--config-from is ignored by the overlay driver");
  return warnings;
}
