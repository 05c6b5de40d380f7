import { readFileSync } from "node:fs";

/** An address as Linux lists it. */
export interface QuietAddress {
  readonly name: string;
  readonly address: string;
  readonly family: 4 | 6;
  readonly prefixLength: number;
}

/** What Linux says about its addresses: `/proc/net/route`, `/proc/net/fib_trie` and `/proc/net/if_inet6`. */
export interface NetTables {
  readonly routes: string;
  readonly trie: string;
  readonly ipv6: string;
}

/**
 * Addresses of interfaces that are up and lack a carrier, such as a bridge without members. Node's own list leaves them out: `quiet` are their names, `known`
 * the addresses that it has.
 */
export function quietAddresses(tables: NetTables, quiet: readonly string[], known: readonly string[]): readonly QuietAddress[] {
  const taken = new Set(known);
  const local = [...new Set([...tables.trie.matchAll(/\|-- ([\d.]+)\n\s+\/32 host LOCAL/g)].map(([, address = ""]) => address))];
  const networks = networksOf(tables.routes);
  const found = local
    .filter((address) => !taken.has(address) && !address.startsWith("127."))
    .flatMap((address): readonly QuietAddress[] => {
      const number = fromDotted(address);
      const network = networks.find(({ to, mask }) => (number & mask) >>> 0 === to);
      // an address without a network of its own has no route that names its interface
      const name = network?.name ?? (quiet.length === 1 ? quiet[0] : undefined);
      return name === undefined || !quiet.includes(name) ? [] : [{ name, address, family: 4, prefixLength: network === undefined ? 32 : bitsOf(network.mask) }];
    });
  return [...found, ...ipv6Of(tables.ipv6).filter(({ name }) => quiet.includes(name))];
}

interface Network {
  readonly name: string;
  readonly to: number;
  readonly mask: number;
}

/** Networks that an interface is part of, the narrowest first. */
function networksOf(routes: string): readonly Network[] {
  return routes
    .split("\n")
    .slice(1)
    .map((line) => line.trim().split(/\s+/))
    .filter(([, , gateway, , , , , mask]) => gateway === "00000000" && mask !== undefined && mask !== "00000000")
    .map(([name = "", to = "", , , , , , mask = ""]) => ({ name, to: fromHex(to), mask: fromHex(mask) }))
    .sort((a, b) => b.mask - a.mask);
}

function ipv6Of(table: string): readonly QuietAddress[] {
  return table.split("\n").flatMap((line): readonly QuietAddress[] => {
    const [bytes, , length, , , name] = line.trim().split(/\s+/);
    if (bytes === undefined || name === undefined) return [];
    const url = new URL(`http://[${bytes.replace(/(.{4})(?!$)/g, "$1:")}]`); // shortens it as usual (RFC 5952)
    return [{ name, address: url.hostname.slice(1, -1), family: 6, prefixLength: Number.parseInt(length ?? "", 16) }];
  });
}

/** The tables of this machine; empty on other systems. */
export function readNetTables(): NetTables {
  return { routes: textOf("/proc/net/route"), trie: textOf("/proc/net/fib_trie"), ipv6: textOf("/proc/net/if_inet6") };
}

function textOf(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return ""; // another system, or one that does not tell
  }
}

/** The kernel prints addresses as numbers in the order of the processor's bytes, which is little-endian wherever Node runs. */
function fromHex(text: string): number {
  return Buffer.from(text, "hex").readUInt32LE();
}

function fromDotted(address: string): number {
  return Buffer.from(address.split(".").map(Number)).readUInt32BE();
}

function bitsOf(mask: number): number {
  return mask.toString(2).replaceAll("0", "").length;
}
