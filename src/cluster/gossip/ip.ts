import { BadRequestError } from "../../lib/util/errors.ts";
import { parseUnmappedIp, formatIpBytes as textOf, unmapIpv4 } from "../../lib/util/net/ip.ts";
import type { GossipAddress } from "./core/index.ts";

/** Formats an IP address, unmapping IPv4-mapped addresses. Returns `undefined` if it is invalid. */
export function formatGossipIp(ip: Uint8Array): string | undefined {
  return textOf(unmapIpv4(ip));
}

/** Formats an address as `ip:port`, with brackets for IPv6. */
export function formatGossipAddress(address: GossipAddress): string {
  const ip = formatGossipIp(address.ip) ?? "?";
  return `${ip.includes(":") ? `[${ip}]` : ip}:${address.port}`;
}

export function toGossipAddress(host: string, port: number): GossipAddress {
  const ip = parseUnmappedIp(host);
  if (ip === undefined)
    throw new BadRequestError(`Cannot use address "${host}": it is not an IP address`);
  return { ip, port };
}
