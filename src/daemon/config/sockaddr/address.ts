import { formatIpNumber } from "../../../lib/util/net/ip.ts";
import type { NetInterface } from "../interfaces.ts";
import { parseIpToBigInt } from "../ip.ts";

/** An error in an address template. The message does not include the template. */
export class AddressTemplateError extends Error {
  override readonly name = "AddressTemplateError";
}

interface AddressRange {
  readonly width: number;
  readonly bits: bigint;
  /** The network mask. */
  readonly mask: bigint;
  readonly network: bigint;
  readonly last: bigint;
}

function getRange({ address, family, prefixLength }: NetInterface): AddressRange {
  const width = family === 4 ? 32 : 128;
  const all = (1n << BigInt(width)) - 1n;
  const mask = buildMask(prefixLength, width);
  const bits = parseIpToBigInt(address) ?? 0n;
  return { width, bits, mask, network: bits & mask, last: bits | (all & ~mask) };
}

function buildMask(length: number, width: number): bigint {
  const rest = BigInt(width - length);
  return (((1n << BigInt(width)) - 1n) >> rest) << rest;
}

/**
 * Formats an address in CIDR notation, such as `10.0.0.5/24`. Omits the prefix length for a
 * single-host network.
 */
export function formatInterfaceAddress({ address, family, prefixLength }: NetInterface): string {
  return prefixLength === (family === 4 ? 32 : 128) ? address : `${address}/${prefixLength}`;
}

/**
 * Returns the number of addresses in the network, including the network and broadcast addresses.
 */
export function getNetworkSize(entry: NetInterface): bigint {
  return 1n << BigInt((entry.family === 4 ? 32 : 128) - entry.prefixLength);
}

/**
 * Returns an address attribute by its go-sockaddr name. Throws `AddressTemplateError` if the
 * address has no such attribute.
 */
export function getAddressAttribute(entry: NetInterface, name: string): string {
  const { width, bits, mask, network, last } = getRange(entry);
  const text = (of: bigint): string => formatIpNumber(of, entry.family);
  const hosts = entry.family === 4 && entry.prefixLength < 31 ? 1n : 0n;
  switch (name) {
    case "name":
      return entry.name;
    case "address":
    case "host":
      return entry.address;
    case "network":
      return text(network);
    case "netmask":
      return text(mask);
    case "mask_bits":
      return String(entry.prefixLength);
    case "size":
      return String(getNetworkSize(entry));
    case "first_usable":
      return text(network + hosts);
    case "last_usable":
      return text(last - hosts);
    case "binary":
      return bits.toString(2).padStart(width, "0");
    case "hex":
      return bits.toString(16).padStart(width / 4, "0");
    case "octets":
      return octets(bits, width).join(" ");
    case "port":
      return "0";
    case "string":
      return formatInterfaceAddress(entry);
    case "type":
      return `IPv${entry.family}`;
    case "flags":
      return flagNames(entry).join("|");
    default:
      return getFamilyAttribute(entry, name, { bits, last });
  }
}

function getFamilyAttribute(
  { family }: NetInterface,
  name: string,
  { bits, last }: Pick<AddressRange, "bits" | "last">,
): string {
  if (family === 4 && name === "broadcast") return formatIpNumber(last, 4);
  if (name === (family === 4 ? "uint32" : "uint128")) return String(bits);
  throw new AddressTemplateError(`unsupported attribute name ${JSON.stringify(name)}`);
}

function octets(bits: bigint, width: number): readonly number[] {
  return Array.from({ length: width / 8 }, (_, at) =>
    Number((bits >> BigInt(width - 8 * (at + 1))) & 255n),
  );
}

function flagNames(entry: NetInterface): readonly string[] {
  const { up, broadcast, pointToPoint, multicast } = getInterfaceFlags(entry);
  const set: readonly (readonly [string, boolean])[] = [
    ["up", up],
    ["broadcast", broadcast],
    ["loopback", entry.loopback],
    ["pointtopoint", pointToPoint],
    ["multicast", multicast],
  ];
  return set.flatMap(([name, is]) => (is ? [name] : []));
}

export function getInterfaceFlags({
  flags,
  loopback,
}: NetInterface): NonNullable<NetInterface["flags"]> {
  return flags ?? { up: true, broadcast: !loopback, pointToPoint: false, multicast: !loopback };
}

/**
 * Implements go-sockaddr's `math`. `address` adds an offset to the address, `network` selects the
 * nth address of the network (from the end if negative), and `mask` applies a prefix length.
 */
export function applyAddressMath(
  entry: NetInterface,
  operation: string,
  value: string,
): NetInterface {
  const { width, bits, mask, network } = getRange(entry);
  const all = (1n << BigInt(width)) - 1n;
  const at = (of: bigint, prefixLength = entry.prefixLength): NetInterface => ({
    ...entry,
    address: formatIpNumber(of & all, entry.family),
    prefixLength,
  });
  switch (operation.toLowerCase()) {
    case "address":
      return at(bits + parseOffset(value, operation));
    case "network":
      return at(network + (parseOffset(value, operation) & all & ~mask));
    case "mask": {
      const length = /^\d{1,3}$/.test(value) ? Number(value) : Number.NaN;
      if (!(length <= width))
        throw new AddressTemplateError(
          `parameter for operation "mask" must be between 0 and ${width}, not ${JSON.stringify(value)}`,
        );
      return at(bits & buildMask(length, width), Math.min(length, entry.prefixLength));
    }
    default:
      throw new AddressTemplateError(`unsupported math operation: ${JSON.stringify(operation)}`);
  }
}

function parseOffset(value: string, operation: string): bigint {
  if (!/^\s*[+-]/.test(value))
    throw new AddressTemplateError(
      `sign (+/-) is required for operation ${JSON.stringify(operation)}`,
    );
  if (!/^[+-]\d{1,19}$/.test(value))
    throw new AddressTemplateError(
      `unable to convert ${JSON.stringify(value)} to int for operation ${JSON.stringify(operation)}`,
    );
  return BigInt(value);
}
