import { readFileSync } from "node:fs";

/** An address of an interface that has no carrier. */
export interface NoCarrierAddress {
  readonly name: string;
  readonly address: string;
  readonly family: 4 | 6;
  readonly prefixLength: number;
}

/** The contents of `/proc/net/route`, `/proc/net/fib_trie` and `/proc/net/if_inet6` on Linux. */
export interface ProcNetTables {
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
export function readProcNetTables(): ProcNetTables {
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
export function tryReadFile(path: string): string | undefined {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return undefined; // The caller handles a missing file.
  }
}
