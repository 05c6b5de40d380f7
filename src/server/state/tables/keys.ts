import { parseUnmappedIp } from "../../../lib/util/net/ip.ts";

/**
 * Separates the parts of a compound key. No name contains it, and it sorts before all other
 * characters.
 */
const SEPARATOR = "\0";

export function buildCompoundKey(...parts: readonly string[]): string {
  return parts.join(SEPARATOR);
}

/** Returns the prefix of all compound keys that start with these parts. */
export function buildCompoundKeyPrefix(...parts: readonly string[]): string {
  return buildCompoundKey(...parts) + SEPARATOR;
}

/** Normalizes a node, service or check name for case-insensitive lookup. */
export function normalizeNameCase(name: string): string {
  return name.toLowerCase();
}

/** Returns the same text for all spellings of an IP address, and "" for anything else. */
export function normalizeAddress(address: string): string {
  return (address === "" ? undefined : parseUnmappedIp(address))?.toString("hex") ?? "";
}

/** Returns the prefix of an address in an index by address, or "" if no address is given. */
export function getAddressPrefix(address: string | undefined): string {
  return address === undefined ? "" : buildCompoundKeyPrefix(normalizeAddress(address));
}
