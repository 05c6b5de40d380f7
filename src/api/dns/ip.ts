import { parseUnmappedIp } from "../../lib/util/net/ip.ts";

/**
 * Returns the reverse lookup name of an IP address without the trailing dot, or `undefined` if the
 * address is invalid (RFC 1035 §3.5, RFC 3596 §2.5).
 */
export function toReverseLookupName(ip: string): string | undefined {
  const bytes = parseUnmappedIp(ip);
  if (bytes === undefined) return undefined;
  if (bytes.length === 4) return `${[...bytes].reverse().join(".")}.in-addr.arpa`;
  return `${[...bytes.toString("hex")].reverse().join(".")}.ip6.arpa`;
}
