import { parseCidr } from "../../../lib/util/net/subnet.ts";
import { getOwnEntry } from "../../../lib/util/objects.ts";
import type { NetInterface } from "../interfaces.ts";
import { isInNetwork, parseIpToBigInt } from "../ip.ts";
import {
  AddressTemplateError,
  formatInterfaceAddress,
  getAddressAttribute,
  getInterfaceFlags,
  getNetworkSize,
} from "./address.ts";
import { isForwardable, isInRfcNetwork, isSpecialPurposeAddress } from "./networks.ts";

export type InterfaceAddressList = readonly NetInterface[];
type Predicate = (entry: NetInterface) => boolean;

/**
 * Returns the addresses of the interface that has the default route. If that interface is unknown,
 * returns all non-loopback addresses.
 */
export function getDefaultRouteAddresses(all: InterfaceAddressList): InterfaceAddressList {
  const routed = all.filter((entry) => entry.defaultRoute);
  return routed.length > 0 ? routed : all.filter((entry) => !entry.loopback);
}

/**
 * Returns the forwardable addresses of interfaces that are up. Addresses on the default route's
 * interface come first. Ties are broken by preferring IPv4 and then larger networks.
 */
export function getReachableAddresses(
  all: InterfaceAddressList,
  which: "private" | "public",
): InterfaceAddressList {
  const usable = all.filter((entry) => isForwardable(entry.address) && getInterfaceFlags(entry).up);
  return sortAddresses(usable, "default,type,size").filter(
    (entry) => isSpecialPurposeAddress(entry.address) === (which === "private"),
  );
}

/**
 * Returns the addresses of the named interface, in `GetInterfaceIP` order. The name is treated as a
 * pattern only if no interface has exactly that name. This differs from go-sockaddr, which always
 * matches by pattern and may return `veth0` for `eth0`.
 */
export function getInterfaceAddresses(
  all: InterfaceAddressList,
  name: string,
): InterfaceAddressList {
  const exact = all.filter((entry) => entry.name === name);
  const matched = exact.length > 0 ? exact : all.filter(buildAddressFilter("name", name));
  return sortAddresses(matched, "type,size");
}

/**
 * Builds the predicate for `include` and `exclude`. Throws `AddressTemplateError` for an invalid
 * selector or argument.
 */
export function buildAddressFilter(by: string, text: string): Predicate {
  switch (by.toLowerCase()) {
    case "name":
      return matching(text, ({ name }) => name);
    case "address":
      return matching(text, formatInterfaceAddress);
    case "port":
      return matching(text, () => "0");
    case "network":
      return anyOf(text, inside);
    case "type":
      return anyOf(text.toLowerCase(), ofType);
    case "flag":
    case "flags":
      return withFlags(text.toLowerCase().split("|"));
    case "rfc":
    case "rfcs":
      return anyOf(text, ofRfc);
    case "size": {
      if (!/^\d{1,3}$/.test(text))
        throw new AddressTemplateError(`invalid size argument (${JSON.stringify(text)})`);
      return ({ prefixLength }) => prefixLength === Number(text);
    }
    default:
      throw new AddressTemplateError(`invalid selector ${JSON.stringify(by)}`);
  }
}

function anyOf(text: string, each: (part: string) => Predicate): Predicate {
  const tests = text.split("|").map(each);
  return (entry) => tests.some((test) => test(entry));
}

function matching(text: string, of: (entry: NetInterface) => string): Predicate {
  try {
    const pattern = new RegExp(text);
    return (entry) => pattern.test(of(entry));
  } catch {
    throw new AddressTemplateError(
      `unable to compile regexp ${JSON.stringify(text)}: not a regular expression`,
    );
  }
}

function inside(cidr: string): Predicate {
  if (parseCidr(cidr) === undefined && parseIpToBigInt(cidr) === undefined)
    throw new AddressTemplateError(`unable to create an IP address from ${JSON.stringify(cidr)}`);
  return ({ address }) =>
    cidr.includes("/")
      ? isInNetwork(address, cidr)
      : parseIpToBigInt(address) === parseIpToBigInt(cidr);
}

function ofType(type: string): Predicate {
  if (!["ip", "ipv4", "ipv6", "unix"].includes(type))
    throw new AddressTemplateError(`unsupported type ${JSON.stringify(type)}`);
  return ({ family }) => type === "ip" || type === `ipv${family}`;
}

function ofRfc(text: string): Predicate {
  const rfc = /^\d{1,5}$/.test(text) ? Number(text) : Number.NaN;
  if (isInRfcNetwork("127.0.0.1", rfc) === undefined)
    throw new AddressTemplateError(`unsupported RFC ${text}`);
  return ({ address }) => isInRfcNetwork(address, rfc) === true;
}

/**
 * Matches if the interface has all of the listed interface flags, or the address has any of the
 * listed address flags. This is how go-sockaddr combines them.
 */
function withFlags(names: readonly string[]): Predicate {
  const flags = names.filter((name) => INTERFACE_FLAGS.has(name));
  const kinds = names.filter((name) => ADDRESS_KINDS.has(name));
  const unknown = names.find((name) => !INTERFACE_FLAGS.has(name) && !ADDRESS_KINDS.has(name));
  if (unknown !== undefined)
    throw new AddressTemplateError(`unknown interface flag: ${JSON.stringify(unknown)}`);
  return (entry) =>
    (flags.length > 0 && flags.every((name) => INTERFACE_FLAGS.get(name)?.(entry) === true)) ||
    kinds.some((name) => ADDRESS_KINDS.get(name)?.(entry.address) === true);
}

const INTERFACE_FLAGS: ReadonlyMap<string, Predicate> = new Map<string, Predicate>([
  ["up", (entry) => getInterfaceFlags(entry).up],
  ["down", (entry) => !getInterfaceFlags(entry).up],
  ["broadcast", (entry) => getInterfaceFlags(entry).broadcast],
  ["loopback", (entry) => entry.loopback],
  ["multicast", (entry) => getInterfaceFlags(entry).multicast],
  ["point-to-point", (entry) => getInterfaceFlags(entry).pointToPoint],
]);

const within =
  (...cidrs: readonly string[]) =>
  (address: string): boolean =>
    cidrs.some((cidr) => isInNetwork(address, cidr));
const linkLocal = within("169.254.0.0/16", "fe80::/10");
const multicast = within("224.0.0.0/4", "ff00::/8");
const unspecified = within("0.0.0.0/32", "::/128");
const loopback = within("127.0.0.0/8", "::1/128");

const ADDRESS_KINDS: ReadonlyMap<string, (address: string) => boolean> = new Map([
  ["forwardable", isForwardable],
  [
    "global unicast",
    (address: string) =>
      ![linkLocal, multicast, unspecified, loopback, within("255.255.255.255/32")].some((kind) =>
        kind(address),
      ),
  ],
  ["interface-local multicast", within("ff01::/16")],
  ["link-local multicast", within("224.0.0.0/24", "ff02::/16")],
  ["link-local unicast", linkLocal],
  ["unspecified", unspecified],
]);

type Order = (a: NetInterface, b: NetInterface) => number;

const ORDERS: Readonly<Record<string, Order>> = {
  address: (a, b) =>
    a.family - b.family ||
    compare(parseIpToBigInt(a.address) ?? 0n, parseIpToBigInt(b.address) ?? 0n),
  default: (a, b) => Number(b.defaultRoute) - Number(a.defaultRoute),
  name: (a, b) => (a.name < b.name ? -1 : a.name > b.name ? 1 : 0),
  port: () => 0,
  private: (a, b) =>
    Number(isSpecialPurposeAddress(b.address)) - Number(isSpecialPurposeAddress(a.address)),
  size: (a, b) => compare(getNetworkSize(b), getNetworkSize(a)),
  type: (a, b) => a.family - b.family,
};

/**
 * Sorts addresses by criteria such as `default,-type,+address`. Throws `AddressTemplateError` for
 * an unknown criterion.
 */
export function sortAddresses(list: InterfaceAddressList, by: string): InterfaceAddressList {
  const orders = by.split(",").map((part): Order => {
    const [, sign, name = ""] = /^([+-]?)(.*)$/s.exec(part.trim().toLowerCase()) ?? [];
    const order = getOwnEntry(ORDERS, name);
    if (order === undefined)
      throw new AddressTemplateError(`unknown sort type: ${JSON.stringify(part)}`);
    return sign === "-" ? (a, b) => order(b, a) : order;
  });
  return [...list].sort((a, b) =>
    orders.reduce((result, order) => (result === 0 ? order(a, b) : result), 0),
  );
}

/** Removes consecutive duplicates. */
export function dedupeAddresses(list: InterfaceAddressList, by: string): InterfaceAddressList {
  const name = by.toLowerCase();
  if (name !== "address" && name !== "name")
    throw new AddressTemplateError(`unsupported unique constraint ${JSON.stringify(by)}`);
  const of = (entry: NetInterface): string =>
    getAddressAttribute(entry, name === "address" ? "string" : name);
  return list.filter((entry, at) => {
    const before = list[at - 1];
    return before === undefined || of(before) !== of(entry);
  });
}

function compare(a: bigint, b: bigint): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
