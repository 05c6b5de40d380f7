// Kubernetes' CEL libraries for IP addresses and CIDR ranges.
import type { Environment } from "@marcbachmann/cel-js";
import ipaddr from "ipaddr.js";
import { isCidr, isIpAddress } from "./formats.ts";

/** Unlike the formats, CEL refuses an IPv4 address with leading zeros or in IPv6 notation. */
const AMBIGUOUS_ADDRESS = /(^|\.)0\d+(\.|\/|$)|^::ffff:.*\./i;
const LINK_LOCAL_MULTICAST = /^(224\.0\.0\.|ff[\da-f]2:)/;
const NOT_GLOBAL_UNICAST = ["unspecified", "broadcast", "multicast", "linkLocal", "loopback"];

const isAddressText = (text: string): boolean => isIpAddress(text) && !AMBIGUOUS_ADDRESS.test(text);
const isRangeText = (text: string): boolean => isCidr(text) && !AMBIGUOUS_ADDRESS.test(text);

class Address {
  readonly parsed: ipaddr.IPv4 | ipaddr.IPv6;

  constructor(text: string) {
    if (!isAddressText(text)) throw new RangeError(`"${text}" is not an IP address`);
    this.parsed = ipaddr.parse(text);
  }

  /** The canonical form. */
  get text(): string {
    return this.parsed.toString();
  }
}

class AddressRange {
  /** The address as it was written, which may have bits beyond the prefix. */
  readonly address: Address;
  readonly prefixLength: number;

  constructor(text: string) {
    if (!isRangeText(text)) throw new RangeError(`"${text}" is not a CIDR range`);
    const [address = "", prefixLength] = text.split("/");
    this.address = new Address(address);
    this.prefixLength = Number(prefixLength);
  }

  get text(): string {
    return `${this.address.text}/${this.prefixLength}`;
  }
}

function containsAddress({ address, prefixLength }: AddressRange, { parsed }: Address): boolean {
  return parsed.kind() === address.parsed.kind() && parsed.match(address.parsed, prefixLength);
}

function containsRange(outer: AddressRange, inner: AddressRange): boolean {
  return outer.prefixLength <= inner.prefixLength && containsAddress(outer, inner.address);
}

function clearHostBits(range: AddressRange): AddressRange {
  const family = range.address.parsed.kind() === "ipv4" ? ipaddr.IPv4 : ipaddr.IPv6;
  return new AddressRange(`${family.networkAddressFromCIDR(range.text)}/${range.prefixLength}`);
}

/** Registers the types `IP` and `CIDR`, and returns their functions. */
export function defineAddressLibrary(cel: Environment) {
  cel.registerType("IP", Address).registerType("CIDR", AddressRange);
  for (const type of ["IP", "CIDR"])
    cel.registerOperator(`${type} == ${type}`, (a, b) => a.text === b.text);
  return {
    "isIP(string): bool": isAddressText,
    "ip(string): IP": (text: string) => new Address(text),
    "_ip_isCanonical(string): bool": (text: string) => new Address(text).text === text,
    "string(IP): string": ({ text }: Address) => text,
    "IP.family(): int": ({ parsed }: Address) => (parsed.kind() === "ipv4" ? 4n : 6n),
    "IP.isUnspecified(): bool": ({ text }: Address) => text === "0.0.0.0" || text === "::",
    "IP.isLoopback(): bool": ({ parsed }: Address) => parsed.range() === "loopback",
    "IP.isLinkLocalUnicast(): bool": ({ parsed }: Address) => parsed.range() === "linkLocal",
    "IP.isLinkLocalMulticast(): bool": ({ text }: Address) => LINK_LOCAL_MULTICAST.test(text),
    "IP.isGlobalUnicast(): bool": ({ parsed }: Address) =>
      !NOT_GLOBAL_UNICAST.includes(parsed.range()),
    "isCIDR(string): bool": isRangeText,
    "cidr(string): CIDR": (text: string) => new AddressRange(text),
    "string(CIDR): string": ({ text }: AddressRange) => text,
    "CIDR.ip(): IP": ({ address }: AddressRange) => address,
    "CIDR.prefixLength(): int": ({ prefixLength }: AddressRange) => BigInt(prefixLength),
    "CIDR.masked(): CIDR": clearHostBits,
    "CIDR.containsIP(IP): bool": containsAddress,
    "CIDR.containsIP(string): bool": (range: AddressRange, text: string) =>
      containsAddress(range, new Address(text)),
    "CIDR.containsCIDR(CIDR): bool": containsRange,
    "CIDR.containsCIDR(string): bool": (range: AddressRange, text: string) =>
      containsRange(range, new AddressRange(text)),
  };
}
