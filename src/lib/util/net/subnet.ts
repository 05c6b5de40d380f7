import { formatIpNumber, ipToBigInt, parseIpBytes } from "./ip.ts";

/** An IP range in CIDR form. */
export interface Subnet {
  readonly version: 4 | 6;
  readonly first: bigint;
  /** Prefix length. */
  readonly bits: number;
}

const BITS = { 4: 32, 6: 128 } as const;
const IPV4_MAPPED_PREFIX = 0xffffn << 32n;

/** Parses a CIDR or a bare address and clears the host bits. Returns `undefined` if invalid. */
export function parseSubnet(text: string): Subnet | undefined {
  const [ip = "", length, more] = text.trim().split("/");
  const version = ip.includes(":") ? 6 : 4;
  const bytes = parseIpBytes(ip);
  const bits = length === undefined ? BITS[version] : Number(length);
  if (
    bytes === undefined ||
    more !== undefined ||
    length === "" ||
    !Number.isInteger(bits) ||
    bits < 0 ||
    bits > BITS[version]
  )
    return undefined;
  const hostBits = BigInt(BITS[version] - bits);
  return { version, first: (ipToBigInt(bytes) >> hostBits) << hostBits, bits };
}

/** Parses strict CIDR notation: requires a prefix length, and rejects spaces and leading zeros. */
export function parseCidr(text: string): Subnet | undefined {
  const [, address = "", length = ""] = /^([^/]+)\/(\d{1,3})$/.exec(text) ?? [];
  const plain = normalizeAddress(address);
  return plain === undefined ? undefined : parseSubnet(`${plain}/${length}`);
}

/** Parses a list of CIDRs that has already been validated. */
export function parseCidrs(texts: readonly string[]): readonly Subnet[] {
  return texts.flatMap((text) => parseCidr(text) ?? []);
}

/** Reports whether `address` is an IP address in `subnet` and of the same IP version. */
export function containsAddress(subnet: Subnet | undefined, address: string): boolean {
  const host = parseHost(address);
  return subnet !== undefined && host !== undefined && containsSubnet(subnet, host);
}

/**
 * Reports whether `address` is in any of the subnets. An IPv4 address and its IPv4-mapped IPv6
 * form are equivalent, because a dual-stack socket reports IPv4 peers in the mapped form.
 */
export function matchesAnySubnet(subnets: readonly Subnet[], address: string): boolean {
  const host = parseHost(address);
  if (host === undefined) return false;
  const forms = [host];
  if (host.version === 4)
    forms.push({ version: 6, first: IPV4_MAPPED_PREFIX + host.first, bits: 128 });
  else if (host.first >> 32n === IPV4_MAPPED_PREFIX >> 32n)
    forms.push({ version: 4, first: host.first - IPV4_MAPPED_PREFIX, bits: 32 });
  return subnets.some((subnet) => forms.some((form) => containsSubnet(subnet, form)));
}

function parseHost(address: string): Subnet | undefined {
  const plain = normalizeAddress(address);
  return plain === undefined ? undefined : parseSubnet(plain);
}

/**
 * Strips an IPv6 zone. Returns `undefined` for stray characters or an octet with a leading zero.
 */
function normalizeAddress(address: string): string | undefined {
  const plain = address.includes(":") ? address.replace(/%[\w.:-]+$/, "") : address;
  return /[^\da-f.:]|(?:^|:)0\d+\.|\.0\d/i.test(plain) ? undefined : plain;
}

/** Returns the number of addresses in a subnet. */
export function getSubnetSize({ version, bits }: Subnet): bigint {
  return 1n << BigInt(BITS[version] - bits);
}

export function containsSubnet(outer: Subnet, inner: Subnet): boolean {
  return (
    outer.version === inner.version &&
    inner.bits >= outer.bits &&
    inner.first >= outer.first &&
    inner.first < outer.first + getSubnetSize(outer)
  );
}

export function subnetsOverlap(a: Subnet, b: Subnet): boolean {
  return containsSubnet(a, b) || containsSubnet(b, a);
}

/** Formats a subnet in CIDR notation. */
export function formatSubnet(subnet: Subnet): string {
  return `${formatSubnetAddress(subnet, 0n)}/${subnet.bits}`;
}

/** Formats the address at an offset in the subnet, without a prefix length. */
export function formatSubnetAddress({ version, first }: Subnet, at: bigint): string {
  return formatIpNumber(first + at, version);
}

/** Returns the address part of CIDR notation, or the input if it has no prefix length. */
export function stripPrefixLength(cidr: string): string {
  return cidr.split("/")[0] ?? "";
}
