import { BadRequestError } from "../../lib/util/errors.ts";
import { ipBytes as bytesOf, ipText as textOf, withoutMapping } from "../../lib/util/ip.ts";
import type { Address } from "./core/index.ts";

/** An IP address as text; `undefined` for bytes that are none. An IPv4 address inside an IPv6 one is given as IPv4. */
export function ipText(ip: Uint8Array): string | undefined {
  return textOf(withoutMapping(ip));
}

/** Four or sixteen bytes; `undefined` for text that is no IP address. */
export function ipBytes(text: string): Uint8Array | undefined {
  const bytes = bytesOf(text);
  return bytes && withoutMapping(bytes);
}

/** `ip:port`, brackets around IPv6. */
export function addressText(address: Address): string {
  const ip = ipText(address.ip) ?? "?";
  return `${ip.includes(":") ? `[${ip}]` : ip}:${address.port}`;
}

export function addressOf(host: string, port: number): Address {
  const ip = ipBytes(host);
  if (ip === undefined) throw new BadRequestError(`Cannot use address "${host}": it is not an IP address`);
  return { ip, port };
}
