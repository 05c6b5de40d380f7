import { addressText, contains, overlap, parseSubnet, type Subnet, sizeOf, subnetText } from "../../lib/util/subnet.ts";
import { type ClusterRow, type NetworkIpam, type NetworkRow, OVERLAY_OPTIONS } from "../../model/index.ts";
import type { SwarmView } from "../../server/state/index.ts";
import { firstVxlanId } from "./limits.ts";
import type { Networks } from "./networks.ts";

const VXLAN_OPTION = OVERLAY_OPTIONS.vxlanIds;
/** VXLAN IDs have 24 bits. */
const MAX_VXLAN_ID = 0xff_ffff;

type Pools = Pick<ClusterRow, "defaultAddressPools" | "subnetSize">;

/**
 * A network with what it lacks: subnets, gateways and the number by which the nodes keep its packets apart; or why it cannot have it. `undefined`: it lacks nothing.
 * There is always an IPv4 subnet, which engines insist on, and in which services have their addresses.
 */
export function allocateNetwork<R extends Pick<NetworkRow, "id" | "spec" | "ipam" | "driverOptions">>(
  row: R,
  networks: Pick<Networks, "rows">,
  { cluster, nodes }: { readonly cluster: Pools; readonly nodes: SwarmView["nodes"] },
): R | { readonly fault: string } | undefined {
  const { spec, ipam } = row;
  if (spec.Driver !== "overlay" || ipam.Config.length > 0) return undefined;
  const others = networks.rows().filter(({ id }) => id !== row.id);
  const named = others.flatMap((other) => other.ipam.Config.map(({ Subnet = "" }) => ({ subnet: parseSubnet(Subnet), name: other.spec.Name })));
  // Containers cannot reach a node whose address is inside their network, so such a subnet is
  // chosen last, with a warning from `network create`.
  const nodeAddresses = [...nodes.entries()].flatMap(([, { status }]) => parseSubnet(status.address) ?? []);
  const taken = named.flatMap(({ subnet }) => subnet ?? []);
  const last = lastGiven(others);
  const nextFree = (): Subnet | undefined => freeSubnet([...taken, ...nodeAddresses], cluster, last) ?? freeSubnet(taken, cluster, last);
  const wished = spec.IPAM?.Config ?? [];
  const configs = wished.some(({ Subnet = "" }) => !Subnet.includes(":")) ? wished : [...wished, {}];
  const given: NetworkIpam["Config"][number][] = [];
  for (const config of configs) {
    const subnet = config.Subnet === undefined || config.Subnet === "" ? nextFree() : parseSubnet(config.Subnet);
    if (subnet === undefined)
      return { fault: `no /${cluster.subnetSize} is free in the cluster's address pools (${cluster.defaultAddressPools.join(", ")}): give it a subnet` };
    const other = named.find((one) => one.subnet !== undefined && overlap(one.subnet, subnet));
    if (other?.subnet !== undefined) return { fault: `${config.Subnet} overlaps with ${subnetText(other.subnet)} of network ${other.name}` };
    taken.push(subnet);
    named.push({ subnet, name: spec.Name });
    given.push({ ...config, Subnet: config.Subnet || subnetText(subnet), Gateway: config.Gateway || addressText(subnet, 1n) });
  }
  const wanted = spec.Options[VXLAN_OPTION];
  const fault = wanted === undefined ? undefined : checkVxlanIds(wanted, others);
  if (fault !== undefined) return { fault };
  const vxlanId = wanted ?? String(freeVxlanId(others));
  return {
    ...row,
    ipam: { ...(spec.IPAM ?? {}), Driver: spec.IPAM?.Driver || "default", Config: given },
    driverOptions: { ...spec.Options, [VXLAN_OPTION]: vxlanId },
  };
}

/** The subnet that the newest network got without asking for it. The next one follows it: whoever still knows a removed network finds no other in its place. */
function lastGiven(networks: readonly NetworkRow[]): Subnet | undefined {
  const unasked = networks.filter(({ spec, ipam }) => ipam.Config.length > 0 && !spec.IPAM?.Config.some(({ Subnet = "" }) => Subnet !== ""));
  const [newest] = unasked.sort((a, b) => b.createIndex - a.createIndex);
  return parseSubnet(newest?.ipam.Config.at(-1)?.Subnet ?? "");
}

/** The first subnet of the cluster's pools that nobody has, behind `last` if there is one. */
function freeSubnet(taken: readonly Subnet[], { defaultAddressPools, subnetSize }: Pools, last: Subnet | undefined): Subnet | undefined {
  const pools = defaultAddressPools.flatMap((text) => parseSubnet(text) ?? []).filter(({ bits }) => subnetSize >= bits);
  const at = last === undefined ? -1 : pools.findIndex((pool) => contains(pool, last));
  const [begun] = pools.slice(at, at + 1);
  const behind = last === undefined || at < 0 || begun === undefined ? [] : [{ pool: begun, from: last.first + sizeOf(last) }];
  const whole = [...pools.slice(at + 1), ...pools.slice(0, at + 1)].map((pool) => ({ pool, from: pool.first }));
  for (const { pool, from } of [...behind, ...whole]) {
    const first = freeFrom(pool, from, { taken, bits: subnetSize });
    if (first !== undefined) return { ...pool, bits: subnetSize, first };
  }
  return undefined;
}

/** Where in a pool the first free subnet of a size begins, at or behind an address. */
function freeFrom(pool: Subnet, from: bigint, { taken, bits }: { readonly taken: readonly Subnet[]; readonly bits: number }): bigint | undefined {
  const size = sizeOf({ ...pool, bits });
  // subnets begin at a multiple of their size
  const upTo = (address: bigint): bigint => ((address + size - 1n) / size) * size;
  let first = upTo(from);
  for (const other of taken.filter((one) => overlap(pool, one)).sort((a, b) => (a.first < b.first ? -1 : 1))) {
    if (other.first >= first + size) break;
    const after = other.first + sizeOf(other);
    if (after > first) first = upTo(after);
  }
  return first + size <= pool.first + sizeOf(pool) ? first : undefined;
}

/** Returns why the requested VXLAN IDs cannot be used. Networks that shared one would be merged. */
function checkVxlanIds(list: string, others: readonly NetworkRow[]): string | undefined {
  if (!/^\d+(,\d+)*$/.test(list)) return `its VXLAN id ${list} is not a number`;
  const id = Number.parseInt(list, 10);
  if (id < 1 || id > MAX_VXLAN_ID) return `its VXLAN id ${id} is not between 1 and ${MAX_VXLAN_ID}`;
  const owner = others.find(({ driverOptions }) => Number.parseInt(driverOptions[VXLAN_OPTION] ?? "", 10) === id);
  return owner && `its VXLAN id ${id} is used by network ${owner.spec.Name}`;
}

function freeVxlanId(others: readonly NetworkRow[]): number {
  const taken = new Set(others.flatMap(({ driverOptions }) => (driverOptions[VXLAN_OPTION] ?? "").split(",").map(Number)));
  let id = firstVxlanId;
  while (taken.has(id)) id += 1;
  return id;
}
