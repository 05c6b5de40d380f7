import { isIPv6 } from "node:net";
import { networkInterfaces } from "node:os";
import { containsAddress, parseCidr } from "../../../util/net/subnet.ts";

/** The address policy table of RFC 6724, section 2.1. */
const KINDS = [
  { prefix: parseCidr("::1/128"), precedence: 50 },
  { prefix: parseCidr("fe80::/10"), precedence: 1 },
  { prefix: parseCidr("fc00::/7"), precedence: 3 },
  { prefix: parseCidr("2001::/32"), precedence: 5 },
  { prefix: parseCidr("2002::/16"), precedence: 30 },
  { prefix: parseCidr("::/0"), precedence: 40 },
] as const;
const IPV4 = { precedence: 35 };

type Kind = (typeof KINDS)[number] | typeof IPV4;

function classifyAddress(address: string): Kind {
  if (!isIPv6(address)) return IPV4;
  return KINDS.find(({ prefix }) => containsAddress(prefix, address)) ?? IPV4;
}

/**
 * Sorts addresses by their RFC 6724 precedence (section 6, rules 1, 5 and 6). An address is
 * preferred if this host has a local address of the same class.
 */
export function sortAddressesByPrecedence(
  addresses: readonly string[],
  own: () => readonly string[] = listLocalAddresses,
): readonly string[] {
  if (
    !addresses.some((address) => isIPv6(address)) ||
    addresses.every((address) => isIPv6(address))
  )
    return addresses;
  const localKinds = new Set(own().map(classifyAddress));
  const rank = (address: string): number => {
    const kind = classifyAddress(address);
    return (kind === IPV4 || localKinds.has(kind) ? 100 : 0) + kind.precedence;
  };
  return addresses.toSorted((a, b) => rank(b) - rank(a));
}

function listLocalAddresses(): readonly string[] {
  return Object.values(networkInterfaces()).flatMap((found) =>
    (found ?? []).map(({ address }) => address),
  );
}
