import {
  containsSubnet,
  formatSubnet,
  formatSubnetAddress,
  getSubnetSize,
  parseCidrs,
  parseSubnet,
  type Subnet,
  subnetsOverlap,
} from "../../../../lib/util/net/subnet.ts";
import {
  type ClusterRow,
  ENDPOINT_SUBNET,
  type NetworkIpam,
  type NetworkRow,
  OVERLAY_OPTIONS,
} from "../../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import type { NetworkAllocator } from "./networks.ts";

/** First automatically assigned VXLAN ID. As in Swarm, lower IDs are reserved for manual use. */
const FIRST_VXLAN_ID = 4_096;

const VXLAN_OPTION = OVERLAY_OPTIONS.vxlanIds;
/** VXLAN IDs have 24 bits. */
const MAX_VXLAN_ID = 0xff_ffff;

type Pools = Pick<ClusterRow, "defaultAddressPools" | "subnetSize">;

/**
 * Allocates an overlay network's subnets, gateways and VXLAN ID. Returns the updated row, the
 * reason for a failure, or `undefined` if there is nothing to allocate.
 *
 * Every network gets an IPv4 subnet, because Docker requires one and service VIPs are taken from
 * it.
 */
export function allocateNetwork<
  R extends Pick<NetworkRow, "id" | "spec" | "ipam" | "driverOptions">,
>(
  row: R,
  networks: Pick<NetworkAllocator, "rows">,
  { cluster, nodes }: { readonly cluster: Pools; readonly nodes: WorkloadStateView["nodes"] },
): R | { readonly error: string } | undefined {
  const { spec, ipam } = row;
  if (spec.Driver !== "overlay" || ipam.Config.length > 0) return undefined;
  const others = networks.rows().filter(({ id }) => id !== row.id);
  const named = others.flatMap((other) =>
    other.ipam.Config.map(({ Subnet = "" }) => ({
      subnet: parseSubnet(Subnet),
      name: other.spec.Name,
    })),
  );
  // Avoid subnets that contain a node's address, because containers could not reach that node. Such
  // a subnet is used only as a last resort, and `network create` warns about it.
  const nodeAddresses = [...nodes.entries()].flatMap(
    ([, { status }]) => parseSubnet(status.address) ?? [],
  );
  const taken = [...named.flatMap(({ subnet }) => subnet ?? []), ...parseCidrs([ENDPOINT_SUBNET])];
  const last = findLastAllocatedSubnet(others);
  const nextFree = (): Subnet | undefined =>
    findFreeSubnet([...taken, ...nodeAddresses], cluster, last) ??
    findFreeSubnet(taken, cluster, last);
  const requested = spec.IPAM?.Config ?? [];
  const configs = requested.some(({ Subnet = "" }) => !Subnet.includes(":"))
    ? requested
    : [...requested, {}];
  const allocated: NetworkIpam["Config"][number][] = [];
  for (const config of configs) {
    const subnet =
      config.Subnet === undefined || config.Subnet === "" ? nextFree() : parseSubnet(config.Subnet);
    if (subnet === undefined)
      return {
        error: `no /${cluster.subnetSize} is free in the cluster's address pools (${cluster.defaultAddressPools.join(", ")}): give it a subnet`,
      };
    const other = named.find(
      (one) => one.subnet !== undefined && subnetsOverlap(one.subnet, subnet),
    );
    if (other?.subnet !== undefined)
      return {
        error: `${config.Subnet} overlaps with ${formatSubnet(other.subnet)} of network ${other.name}`,
      };
    taken.push(subnet);
    named.push({ subnet, name: spec.Name });
    allocated.push({
      ...config,
      Subnet: config.Subnet || formatSubnet(subnet),
      Gateway: config.Gateway || formatSubnetAddress(subnet, 1n),
    });
  }
  const requestedVxlanIds = spec.Options[VXLAN_OPTION];
  const error =
    requestedVxlanIds === undefined ? undefined : checkVxlanIds(requestedVxlanIds, others);
  if (error !== undefined) return { error };
  const vxlanId = requestedVxlanIds ?? String(findFreeVxlanId(others));
  return {
    ...row,
    ipam: { ...(spec.IPAM ?? {}), Driver: spec.IPAM?.Driver || "default", Config: allocated },
    driverOptions: { ...spec.Options, [VXLAN_OPTION]: vxlanId },
  };
}

/**
 * Returns the most recently auto-allocated subnet. Allocation continues after it, so that a removed
 * network's subnet is not reused while nodes may still have it configured.
 */
function findLastAllocatedSubnet(networks: readonly NetworkRow[]): Subnet | undefined {
  const autoAllocated = networks.filter(
    ({ spec, ipam }) =>
      ipam.Config.length > 0 && !spec.IPAM?.Config.some(({ Subnet = "" }) => Subnet !== ""),
  );
  const [newest] = autoAllocated.sort((a, b) => b.createIndex - a.createIndex);
  return parseSubnet(newest?.ipam.Config.at(-1)?.Subnet ?? "");
}

/**
 * Returns the first free subnet in the cluster's address pools, starting after `last` if it is set.
 */
function findFreeSubnet(
  taken: readonly Subnet[],
  { defaultAddressPools, subnetSize }: Pools,
  last: Subnet | undefined,
): Subnet | undefined {
  const pools = defaultAddressPools
    .flatMap((text) => parseSubnet(text) ?? [])
    .filter(({ bits }) => subnetSize >= bits);
  const at = last === undefined ? -1 : pools.findIndex((pool) => containsSubnet(pool, last));
  const [currentPool] = pools.slice(at, at + 1);
  const afterLast =
    last === undefined || at < 0 || currentPool === undefined
      ? []
      : [{ pool: currentPool, from: last.first + getSubnetSize(last) }];
  const allPools = [...pools.slice(at + 1), ...pools.slice(0, at + 1)].map((pool) => ({
    pool,
    from: pool.first,
  }));
  for (const { pool, from } of [...afterLast, ...allPools]) {
    const first = findFreeOffset(pool, from, { taken, bits: subnetSize });
    if (first !== undefined) return { ...pool, bits: subnetSize, first };
  }
  return undefined;
}

/** Returns the start of the first free subnet of the given size at or after `from`. */
function findFreeOffset(
  pool: Subnet,
  from: bigint,
  { taken, bits }: { readonly taken: readonly Subnet[]; readonly bits: number },
): bigint | undefined {
  const size = getSubnetSize({ ...pool, bits });
  // Subnets are aligned to their size.
  const alignUp = (address: bigint): bigint => ((address + size - 1n) / size) * size;
  let first = alignUp(from);
  for (const other of taken
    .filter((one) => subnetsOverlap(pool, one))
    .sort((a, b) => (a.first < b.first ? -1 : 1))) {
    if (other.first >= first + size) break;
    const after = other.first + getSubnetSize(other);
    if (after > first) first = alignUp(after);
  }
  return first + size <= pool.first + getSubnetSize(pool) ? first : undefined;
}

/**
 * Returns why the requested VXLAN IDs cannot be used, or `undefined` if they can. Networks with the
 * same ID would share traffic.
 */
function checkVxlanIds(list: string, others: readonly NetworkRow[]): string | undefined {
  if (!/^\d+(,\d+)*$/.test(list)) return `its VXLAN id ${list} is not a number`;
  const id = Number.parseInt(list, 10);
  if (id < 1 || id > MAX_VXLAN_ID) return `its VXLAN id ${id} is not between 1 and ${MAX_VXLAN_ID}`;
  const owner = others.find(
    ({ driverOptions }) => Number.parseInt(driverOptions[VXLAN_OPTION] ?? "", 10) === id,
  );
  return owner && `its VXLAN id ${id} is used by network ${owner.spec.Name}`;
}

function findFreeVxlanId(others: readonly NetworkRow[]): number {
  const taken = new Set(
    others.flatMap(({ driverOptions }) =>
      (driverOptions[VXLAN_OPTION] ?? "").split(",").map(Number),
    ),
  );
  let id = FIRST_VXLAN_ID;
  while (taken.has(id)) id += 1;
  return id;
}
