import { LABEL_MAX_BYTES, MAX_CACHED_WIRE_NAMES, NAME_MAX_BYTES } from "./limits.ts";

/** A name in wire format, with its suffixes for name compression. */
export interface EncodedDnsName {
  /** The labels, without the terminating root label. */
  readonly bytes: Uint8Array;
  /** The name and each of its suffixes, as text. */
  readonly suffixes: readonly string[];
  /** Offset of each suffix in `bytes`. */
  readonly offsets: readonly number[];
}

/**
 * Returns whether a name can be encoded by replacing dots with length bytes: unescaped ASCII,
 * labels of 1 to 63 bytes, and at most 255 bytes in total (RFC 1035 §3.1).
 */
export function isUnescapedDnsName(name: string): boolean {
  if (name.length > NAME_MAX_BYTES - 2) return false;
  let length = 0;
  for (let at = 0; at < name.length; at++) {
    const code = name.charCodeAt(at);
    if (code === DOT) {
      if (length === 0) return false;
      length = 0;
    } else {
      if (code > 127 || code === BACKSLASH || length === LABEL_MAX_BYTES) return false;
      length += 1;
    }
  }
  return length > 0;
}

const DOT = 0x2e;
const BACKSLASH = 0x5c;

/**
 * An escaped byte takes at most four characters (`\255`), so longer text cannot be a valid name and
 * is not cached.
 */
const TEXT_MAX_LENGTH = 4 * NAME_MAX_BYTES;

const cache = new Map<string, EncodedDnsName | undefined>();

/**
 * Converts a name to wire format, caching recent results. Returns `undefined` if it violates DNS
 * length limits (1 to 63 bytes per label, 255 in total), which the catalog does not enforce.
 */
export function encodeDnsName(name: string): EncodedDnsName | undefined {
  if (name.length > TEXT_MAX_LENGTH) return undefined;
  const cached = cache.get(name);
  if (cached !== undefined || cache.has(name)) return cached;
  if (cache.size >= MAX_CACHED_WIRE_NAMES) cache.clear();
  const made = makeWireName(name);
  cache.set(name, made);
  return made;
}

function makeWireName(name: string): EncodedDnsName | undefined {
  const parts: Uint8Array[] = [];
  const ends: string[] = [];
  const offsets: number[] = [];
  let total = 0;
  for (let rest = name; rest !== ""; ) {
    const end = labelEnd(rest);
    const label = labelBytes(rest.slice(0, end));
    if (label.length === 0 || label.length > LABEL_MAX_BYTES || end === rest.length - 1)
      return undefined;
    ends.push(rest);
    offsets.push(total);
    parts.push(Buffer.of(label.length), label);
    total += label.length + 1;
    rest = rest.slice(end + 1);
  }
  return total + 1 > NAME_MAX_BYTES
    ? undefined
    : { bytes: Buffer.concat(parts), suffixes: ends, offsets };
}

/** Returns the offset of the first unescaped dot, or the length of the name. */
function labelEnd(name: string): number {
  for (let at = 0; at < name.length; at++) {
    if (name[at] === ".") return at;
    if (name[at] === "\\") at += 1;
  }
  return name.length;
}

function labelBytes(label: string): Uint8Array {
  if (!label.includes("\\")) return Buffer.from(label);
  const bytes: number[] = [];
  for (let at = 0; at < label.length; at++) {
    const number = label[at] === "\\" ? /^\d{3}/.exec(label.slice(at + 1, at + 4))?.[0] : undefined;
    if (number !== undefined) bytes.push(Number(number) & 0xff);
    else
      bytes.push(...Buffer.from(label[at] === "\\" ? (label[at + 1] ?? "\\") : (label[at] ?? "")));
    if (label[at] === "\\") at += number === undefined ? 1 : 3;
  }
  return Buffer.from(bytes);
}
