import ipaddr from "ipaddr.js";

/**
 * Parses an IP address into 4 or 16 bytes. Returns `undefined` if it is invalid or has a zone. Like
 * Go before 1.17, accepts leading zeros in IPv4 octets.
 */
export function parseIpBytes(text: string): Buffer | undefined {
  if (text.includes(":")) return parseIpv6Bytes(text);
  const value = parseIpv4Number(text);
  if (value === undefined) return undefined;
  const bytes = Buffer.allocUnsafe(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

/**
 * Formats 4 or 16 bytes as an IP address, compressing IPv6 as in RFC 5952. Returns `undefined` for
 * any other length.
 */
export function formatIpBytes(bytes: Uint8Array): string | undefined {
  if (bytes.length === 4) return bytes.join(".");
  return bytes.length === 16 ? new ipaddr.IPv6([...bytes]).toRFC5952String() : undefined;
}

/**
 * Converts an IPv4-mapped IPv6 address to IPv4 (RFC 4291 §2.5.5.2). Other addresses are unchanged.
 */
export function unmapIpv4<B extends Uint8Array>(bytes: B): B {
  const isMapped =
    bytes.length === 16 &&
    bytes[10] === 0xff &&
    bytes[11] === 0xff &&
    bytes.subarray(0, 10).every((byte) => byte === 0);
  return isMapped ? (bytes.subarray(12) as B) : bytes;
}

/** Like `parseIpBytes`, but converts an IPv4-mapped address to IPv4. */
export function parseUnmappedIp(text: string): Buffer | undefined {
  const bytes = parseIpBytes(text);
  return bytes && unmapIpv4(bytes);
}

/** Converts an address to a 32-bit or 128-bit integer. */
export function ipToBigInt(bytes: Buffer): bigint {
  return BigInt(`0x${bytes.toString("hex")}`);
}

export function formatIpNumber(value: bigint, family: 4 | 6): string {
  return (
    formatIpBytes(Buffer.from(value.toString(16).padStart(family === 4 ? 8 : 32, "0"), "hex")) ?? ""
  );
}

/**
 * Parses dotted decimal into a 32-bit integer, or returns `undefined`. This is on the hot path of
 * every DNS response.
 */
function parseIpv4Number(text: string): number | undefined {
  let value = 0;
  let part = -1;
  let parts = 1;
  for (let at = 0; at < text.length; at++) {
    const digit = text.charCodeAt(at) - 0x30;
    if (digit >= 0 && digit <= 9) {
      part = part === -1 ? digit : part * 10 + digit;
      if (part > 255) return undefined;
    } else {
      if (text[at] !== "." || part === -1) return undefined;
      value = value * 256 + part;
      part = -1;
      parts += 1;
    }
  }
  return parts === 4 && part !== -1 ? value * 256 + part : undefined;
}

/**
 * The parser of `ipaddr.js` 2.5 differs from Go's: it reads `::1.2.3.4` as `::ffff:1.2.3.4`, and
 * accepts hexadecimal octets.
 */
function parseIpv6Bytes(text: string): Buffer | undefined {
  const dotted = text.lastIndexOf(":") + 1;
  const last = text.includes(".", dotted) ? parseIpv4Number(text.slice(dotted)) : undefined;
  const plain =
    last === undefined
      ? text
      : `${text.slice(0, dotted)}${(last >>> 16).toString(16)}:${(last & 0xffff).toString(16)}`;
  const [left = "", right, more] = plain.split("::");
  const before = left === "" ? [] : left.split(":");
  const after = right === undefined || right === "" ? [] : right.split(":");
  const zeros = 8 - before.length - after.length;
  if (more !== undefined || (right === undefined ? zeros !== 0 : zeros < 1)) return undefined;
  const groups = [...before, ...Array<string>(zeros).fill("0"), ...after];
  if (!groups.every((group) => /^[0-9a-f]{1,4}$/i.test(group))) return undefined;
  const bytes = Buffer.allocUnsafe(16);
  for (const [at, group] of groups.entries())
    bytes.writeUInt16BE(Number.parseInt(group, 16), at * 2);
  return bytes;
}

/** Converts an IPv4-mapped IPv6 address to IPv4. Other addresses are returned unchanged. */
export function unmapIpv4Address(address: string): string {
  return address.startsWith("::ffff:") && address.includes(".") ? address.slice(7) : address;
}
