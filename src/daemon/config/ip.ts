import { isIP } from "node:net";
import { formatAddress } from "../../lib/platform/index.ts";
import { ipToBigInt, parseIpBytes } from "../../lib/util/net/ip.ts";
import { containsAddress, parseCidr } from "../../lib/util/net/subnet.ts";

/**
 * A listen or advertise address: `127.0.0.1:8500`, `[::1]:8500` or, for HTTP only,
 * `unix:///run/kvorum.sock`.
 */
export type ListenAddress = string;

/**
 * Returns the family of an IP address, which may be in brackets, or `undefined` if it is invalid.
 */
export function getIpFamily(text: string): 4 | 6 | undefined {
  const family = isIP(stripIpBrackets(text));
  return family === 4 || family === 6 ? family : undefined;
}

/** Removes the brackets around an IPv6 address. */
export function stripIpBrackets(text: string): string {
  return text.startsWith("[") && text.endsWith("]") ? text.slice(1, -1) : text;
}

/** Formats `ip:port`. An IPv6 address may already be in brackets. */
export function joinHostPort(host: string, port: number): string {
  return formatAddress(stripIpBrackets(host), port);
}

export function isUnspecifiedAddress(ip: string): boolean {
  return ip === "0.0.0.0" || parseIpToBigInt(stripIpBrackets(ip)) === 0n;
}

/**
 * Converts an IP address to a 32-bit or 128-bit integer, ignoring any zone. Returns `undefined` if
 * it is invalid.
 */
export function parseIpToBigInt(ip: string): bigint | undefined {
  const bytes = isIP(ip) === 0 ? undefined : parseIpBytes(ip.split("%")[0] ?? ip);
  return bytes && ipToBigInt(bytes);
}

/**
 * Reports whether `ip` is in `cidr`, such as `10.0.0.0/8`. Returns false if the families differ.
 */
export function isInNetwork(ip: string, cidr: string): boolean {
  return containsAddress(parseCidr(cidr), stripIpBrackets(ip));
}
