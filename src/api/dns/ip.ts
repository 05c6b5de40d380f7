import { parseIpBytes as bytesOf, unmapIpv4 } from "../../lib/util/net/ip.ts";

/**
 * Parses an IP address into 4 or 16 bytes, unmapping IPv4-mapped addresses. Returns `undefined` if
 * it is invalid.
 */
export function parseIpToBytes(ip: string): Buffer | undefined {
  const bytes = bytesOf(ip);
  return bytes && unmapIpv4(bytes);
}

/**
 * Returns the reverse lookup name of an IP address without the trailing dot, or `undefined` if the
 * address is invalid (RFC 1035 §3.5, RFC 3596 §2.5).
 */
export function toReverseLookupName(ip: string): string | undefined {
  const bytes = parseIpToBytes(ip);
  if (bytes === undefined) return undefined;
  if (bytes.length === 4) return `${[...bytes].reverse().join(".")}.in-addr.arpa`;
  return `${[...bytes.toString("hex")].reverse().join(".")}.ip6.arpa`;
}
