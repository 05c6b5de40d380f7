import { isIP } from "node:net";
import { ipBytes, ipNumber } from "../../lib/util/ip.ts";
import { containsAddress, parseCidr } from "../../lib/util/subnet.ts";

/** Where something listens or is reached: `127.0.0.1:8500`, `[::1]:8500` or, for HTTP only, `unix:///run/kvorum.sock`. */
export type ListenAddress = string;

/** The family of an IP text, brackets allowed; `undefined` when it is none. */
export function ipFamily(text: string): 4 | 6 | undefined {
  const family = isIP(bare(text));
  return family === 4 || family === 6 ? family : undefined;
}

/** Without the brackets of an IPv6 address in a URL. */
export function bare(text: string): string {
  return text.startsWith("[") && text.endsWith("]") ? text.slice(1, -1) : text;
}

/** `ip:port`, with brackets for IPv6. */
export function joinHostPort(host: string, port: number): string {
  return host.includes(":") ? `[${bare(host)}]:${port}` : `${host}:${port}`;
}

export function isAnyAddress(ip: string): boolean {
  return ip === "0.0.0.0" || ipBits(bare(ip)) === 0n;
}

/** The address as a number, 32 or 128 bits; `undefined` when it is no IP. A zone is passed over. */
export function ipBits(ip: string): bigint | undefined {
  const bytes = isIP(ip) === 0 ? undefined : ipBytes(ip.split("%")[0] ?? ip);
  return bytes && ipNumber(bytes);
}

/** Whether `ip` lies in `cidr`, such as `10.0.0.0/8`; false for different families. */
export function inNetwork(ip: string, cidr: string): boolean {
  return containsAddress(parseCidr(cidr), bare(ip));
}
