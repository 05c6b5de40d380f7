import { ipBytes as bytesOf, withoutMapping } from "../../lib/util/ip.ts";

/** 4 or 16 bytes; an IPv6 address that stands for an IPv4 one gives that. `undefined`: no IP address. */
export function ipBytes(ip: string): Buffer | undefined {
  const bytes = bytesOf(ip);
  return bytes && withoutMapping(bytes);
}

/** The name by which an address is looked up backwards, without the dot at the end; `undefined` when the text is no IP address. RFC 1035 §3.5, RFC 3596 §2.5. */
export function reverseName(ip: string): string | undefined {
  const bytes = ipBytes(ip);
  if (bytes === undefined) return undefined;
  if (bytes.length === 4) return `${[...bytes].reverse().join(".")}.in-addr.arpa`;
  return `${[...bytes.toString("hex")].reverse().join(".")}.ip6.arpa`;
}
