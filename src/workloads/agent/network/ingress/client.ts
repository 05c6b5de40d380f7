import { isIP } from "node:net";
import { TLSSocket } from "node:tls";
import { unmapIpv4Address } from "../../../../lib/util/net/ip.ts";
import { matchesAnySubnet, type Subnet } from "../../../../lib/util/net/subnet.ts";
import type { HttpExchange } from "./exchange.ts";

/** The origin of a request. */
export interface Client {
  /** The client's IP address. It is empty if a trusted proxy reported an invalid one. */
  readonly address: string;
  /** The IP address at the other end of the connection. */
  readonly peer: string;
  /** Whether the peer is a trusted proxy, whose forwarding headers are believed. */
  readonly isProxied: boolean;
  readonly usesTls: boolean;
}

/**
 * Determines a request's origin. Behind trusted proxies, the client is the last address in
 * X-Forwarded-For that is not one of them, because the client can forge all earlier ones.
 */
export function identifyClient(
  { socket, headers }: HttpExchange,
  trustedProxies: readonly Subnet[],
): Client {
  const peer = unmapIpv4Address(socket.remoteAddress ?? "");
  const usesTls = socket instanceof TLSSocket;
  if (trustedProxies.length === 0 || !matchesAnySubnet(trustedProxies, peer))
    return { address: peer, peer, isProxied: false, usesTls };
  const hops = splitList(headers["x-forwarded-for"]).map(parseHop);
  const address = hops.findLast((hop) => !matchesAnySubnet(trustedProxies, hop)) ?? hops[0] ?? peer;
  const protocol = splitList(headers["x-forwarded-proto"]).at(-1)?.toLowerCase();
  return {
    address,
    peer,
    isProxied: true,
    usesTls: protocol === undefined ? usesTls : protocol === "https" || protocol === "wss",
  };
}

function splitList(header: string | readonly string[] | undefined): readonly string[] {
  return String(header ?? "").match(/[^\s,]+/g) ?? [];
}

/** Returns the address of an X-Forwarded-For entry, which some load balancers write with a port. */
function parseHop(entry: string): string {
  const [, ipv6, ipv4] = /^\[(.+)\](?::\d+)?$|^([\d.]+):\d+$/.exec(entry) ?? [];
  const address = ipv6 ?? ipv4 ?? entry;
  return isIP(address) === 0 ? "" : unmapIpv4Address(address);
}
