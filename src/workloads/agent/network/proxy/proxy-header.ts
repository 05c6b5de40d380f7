import { isIPv4, isIPv6 } from "node:net";
import { parseIpBytes } from "../../../../lib/util/net/ip.ts";

export type ProxyProtocol = "v1" | "v2";

export interface ConnectionEndpoints {
  readonly from: { readonly host: string; readonly port: number };
  readonly to: { readonly host: string; readonly port: number };
}

const SIGNATURE = Buffer.from("0d0a0d0a000d0a515549540a", "hex");
const VERSION_2_PROXY = 0x21;
const TCP_OVER_IPV4 = 0x11;
const TCP_OVER_IPV6 = 0x21;

/**
 * Builds the header that tells a task the client's address (HAProxy PROXY protocol, versions 1 and
 * 2). It is sent before the client's first byte.
 */
export function buildProxyHeader(version: ProxyProtocol, ends: ConnectionEndpoints): Buffer {
  const [from, to] = [normalizeHost(ends.from.host), normalizeHost(ends.to.host)];
  const isIpv4Pair = isIPv4(from) && isIPv4(to);
  if (version === "v1")
    return Buffer.from(
      `PROXY ${isIpv4Pair ? "TCP4" : "TCP6"} ${from} ${to} ${ends.from.port} ${ends.to.port}\r\n`,
      "latin1",
    );
  const addresses = [from, to].map((host) =>
    isIpv4Pair ? Buffer.from(host.split(".").map(Number)) : ipv6Bytes(host),
  );
  const ports = Buffer.alloc(4);
  ports.writeUInt16BE(ends.from.port, 0);
  ports.writeUInt16BE(ends.to.port, 2);
  const body = Buffer.concat([...addresses, ports]);
  const head = Buffer.from([
    VERSION_2_PROXY,
    isIpv4Pair ? TCP_OVER_IPV4 : TCP_OVER_IPV6,
    0,
    body.length,
  ]);
  return Buffer.concat([SIGNATURE, head, body]);
}

/**
 * Normalizes an address for the PROXY protocol. Removes the IPv6 zone ID, and converts an
 * IPv4-mapped address such as `::ffff:10.0.0.1` to IPv4.
 */
function normalizeHost(host: string): string {
  const mapped = /^::ffff:([\d.]+)$/i.exec(host)?.[1];
  return mapped ?? host.replace(/%.*$/, "");
}

function ipv6Bytes(host: string): Buffer {
  // A socket that has closed reports no address.
  const text = isIPv6(host) ? host : `::ffff:${host || "0.0.0.0"}`;
  return parseIpBytes(text) ?? Buffer.alloc(16);
}
