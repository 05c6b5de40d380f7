import { readFileSync } from "node:fs";
import { readdir, readFile, stat } from "node:fs/promises";
import { hostname, networkInterfaces } from "node:os";
import { toFileError } from "../../lib/util/file-error.ts";
import { LAST_ADVERTISE_ADDRESS_FILE } from "./addresses.ts";
import type { HostInfo } from "./build.ts";
import type { NetInterface } from "./interfaces.ts";
import type { ConfigFileSystem } from "./load.ts";

/** Host information for the local machine. */
export const localHostInfo: HostInfo = {
  hostName: hostname,
  interfaces: listInterfaces,
  openFilesMax,
  lastAddress,
};

function lastAddress(dataDir: string): string | undefined {
  return dataDir === ""
    ? undefined
    : tryReadFile(`${dataDir}/${LAST_ADVERTISE_ADDRESS_FILE}`)?.trim();
}

/** Reads configuration files from the local disk. */
export const localConfigFileSystem: ConfigFileSystem = {
  async kind(path) {
    try {
      return (await stat(path)).isDirectory() ? "directory" : "file";
    } catch (error) {
      if (
        error instanceof Error &&
        "code" in error &&
        (error.code === "ENOENT" || error.code === "ENOTDIR")
      )
        return "none";
      throw toFileError(error, "stat", path);
    }
  },
  read: (path) =>
    readFile(path).catch((error: unknown) => {
      throw toFileError(error, "open", path);
    }),
  list: (path) =>
    readdir(path).catch((error: unknown) => {
      throw toFileError(error, "open", path);
    }),
};

/** Returns the process's open file limit, or `undefined` on systems other than Linux. */
function openFilesMax(): number | undefined {
  const [, limit] = /^Max open files\s+(\d+)/m.exec(tryReadFile("/proc/self/limits") ?? "") ?? [];
  return limit === undefined ? undefined : Number(limit);
}

function listInterfaces(): readonly NetInterface[] {
  const routed = defaultRouteInterface();
  const order = interfaceNames();
  const position = (name: string): number =>
    order.includes(name) ? order.indexOf(name) : order.length;
  const withCarrier = Object.entries(networkInterfaces()).flatMap(([name, addresses = []]) =>
    addresses.map(({ address, family, cidr, internal }) => ({
      name,
      address,
      family: family === "IPv4" ? (4 as const) : (6 as const),
      prefixLength: Number(cidr?.split("/")[1] ?? (family === "IPv4" ? 32 : 128)),
      loopback: internal,
      defaultRoute: name === routed,
      ...readFlags(name),
    })),
  );
  return [...withCarrier, ...withoutCarrier(withCarrier, order)].sort(
    (a, b) => position(a.name) - position(b.name),
  );
}

/** Returns the addresses of interfaces that are up but have no carrier. */
function withoutCarrier(
  withCarrier: readonly NetInterface[],
  names: readonly string[],
): readonly NetInterface[] {
  const noCarrierNames = names.filter(
    (name) => !withCarrier.some((one) => one.name === name) && readFlags(name).flags?.up !== false,
  );
  // Usually every interface has a carrier. In that case, avoid reading the routing tables, which
  // can be large on a router.
  if (noCarrierNames.length === 0) return [];
  const known = withCarrier.map(({ address }) => address);
  return findNoCarrierAddresses(readProcNetTables(), noCarrierNames, known).map((one) => ({
    ...one,
    loopback: false,
    defaultRoute: false,
    noCarrier: true,
    ...readFlags(one.name),
  }));
}

/** Interface flags from Linux's if.h. */
const IFF_UP = 0x1;
const IFF_BROADCAST = 0x2;
const IFF_POINTOPOINT = 0x10;
const IFF_MULTICAST = 0x1000;

function readFlags(name: string): Pick<NetInterface, "flags"> {
  const bits = Number(tryReadFile(`/sys/class/net/${name}/flags`) ?? Number.NaN);
  if (Number.isNaN(bits)) return {};
  const has = (bit: number): boolean => (bits & bit) !== 0;
  return {
    flags: {
      up: has(IFF_UP),
      broadcast: has(IFF_BROADCAST),
      pointToPoint: has(IFF_POINTOPOINT),
      multicast: has(IFF_MULTICAST),
    },
  };
}

/** Returns the interface names in the kernel's order, or an empty list if they are unavailable. */
function interfaceNames(): readonly string[] {
  return [...(tryReadFile("/proc/net/dev") ?? "").matchAll(/^\s*([^:\s]+):/gm)].flatMap(
    ([, name]) => name ?? [],
  );
}

/**
 * Returns the interface of the IPv4 default route. Returns `undefined` if there is none or the
 * system is not Linux, in which case all interfaces are candidates.
 */
function defaultRouteInterface(): string | undefined {
  const rows = (tryReadFile("/proc/net/route") ?? "")
    .split("\n")
    .slice(1)
    .map((line) => line.split("\t"));
  return rows.find(
    ([, destination, , , , , , mask]) => destination === "00000000" && mask === "00000000",
  )?.[0];
}

/** An address of an interface that has no carrier. */
interface NoCarrierAddress {
  readonly name: string;
  readonly address: string;
  readonly family: 4 | 6;
  readonly prefixLength: number;
}

/** The contents of `/proc/net/route`, `/proc/net/fib_trie` and `/proc/net/if_inet6` on Linux. */
interface ProcNetTables {
  readonly routes: string;
  readonly trie: string;
  readonly ipv6: string;
}

/**
 * Returns the addresses of interfaces that are up but have no carrier, such as an empty bridge.
 * Node.js does not report these addresses. `noCarrierNames` lists the interfaces, and `known` lists
 * the addresses that Node.js did report.
 */
export function findNoCarrierAddresses(
  tables: ProcNetTables,
  noCarrierNames: readonly string[],
  known: readonly string[],
): readonly NoCarrierAddress[] {
  const taken = new Set(known);
  const local = [
    ...new Set(
      [...tables.trie.matchAll(/\|-- ([\d.]+)\n\s+\/32 host LOCAL/g)].map(
        ([, address = ""]) => address,
      ),
    ),
  ];
  const networks = parseNetworks(tables.routes);
  const found = local
    .filter((address) => !taken.has(address) && !address.startsWith("127."))
    .flatMap((address): readonly NoCarrierAddress[] => {
      const number = fromDotted(address);
      const network = networks.find(({ to, mask }) => (number & mask) >>> 0 === to);
      // An address without a subnet has no route that identifies its interface. If exactly one
      // interface has no carrier, assume that the address belongs to that interface.
      const name = network?.name ?? (noCarrierNames.length === 1 ? noCarrierNames[0] : undefined);
      return name === undefined || !noCarrierNames.includes(name)
        ? []
        : [
            {
              name,
              address,
              family: 4,
              prefixLength: network === undefined ? 32 : countMaskBits(network.mask),
            },
          ];
    });
  return [
    ...found,
    ...parseIpv6Table(tables.ipv6).filter(({ name }) => noCarrierNames.includes(name)),
  ];
}

interface Network {
  readonly name: string;
  readonly to: number;
  readonly mask: number;
}

/** Returns the directly connected networks, most specific first. */
function parseNetworks(routes: string): readonly Network[] {
  return routes
    .split("\n")
    .slice(1)
    .map((line) => line.trim().split(/\s+/))
    .filter(
      ([, , gateway, , , , , mask]) =>
        gateway === "00000000" && mask !== undefined && mask !== "00000000",
    )
    .map(([name = "", to = "", , , , , , mask = ""]) => ({
      name,
      to: fromHex(to),
      mask: fromHex(mask),
    }))
    .sort((a, b) => b.mask - a.mask);
}

function parseIpv6Table(table: string): readonly NoCarrierAddress[] {
  return table.split("\n").flatMap((line): readonly NoCarrierAddress[] => {
    const [bytes, , length, , , name] = line.trim().split(/\s+/);
    if (bytes === undefined || name === undefined) return [];
    // Produces the canonical short form (RFC 5952).
    const url = new URL(`http://[${bytes.replace(/(.{4})(?!$)/g, "$1:")}]`);
    return [
      {
        name,
        address: url.hostname.slice(1, -1),
        family: 6,
        prefixLength: Number.parseInt(length ?? "", 16),
      },
    ];
  });
}

/** Reads the network tables from `/proc`. They are empty on systems other than Linux. */
function readProcNetTables(): ProcNetTables {
  return {
    routes: tryReadFile("/proc/net/route") ?? "",
    trie: tryReadFile("/proc/net/fib_trie") ?? "",
    ipv6: tryReadFile("/proc/net/if_inet6") ?? "",
  };
}

/**
 * Parses a hexadecimal address. The kernel prints it in host byte order, which is assumed to be
 * little-endian.
 */
function fromHex(text: string): number {
  return Buffer.from(text, "hex").readUInt32LE();
}

function fromDotted(address: string): number {
  return Buffer.from(address.split(".").map(Number)).readUInt32BE();
}

function countMaskBits(mask: number): number {
  return mask.toString(2).replaceAll("0", "").length;
}

/**
 * Reads a `/proc` or `/sys` file. Returns `undefined` on other systems, or if the file has
 * disappeared.
 */
function tryReadFile(path: string): string | undefined {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return undefined; // The caller handles a missing file.
  }
}
