import { readdir, readFile, stat } from "node:fs/promises";
import { hostname, networkInterfaces } from "node:os";
import { toFileError } from "../../lib/util/file-error.ts";
import { LAST_ADVERTISE_ADDRESS_FILE } from "./addresses.ts";
import type { HostInfo } from "./build.ts";
import type { NetInterface } from "./interfaces.ts";
import type { ConfigFileSystem } from "./load.ts";
import { findNoCarrierAddresses, readProcNetTables, tryReadFile } from "./no-carrier-interfaces.ts";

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
