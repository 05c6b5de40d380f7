import { LABEL_MAX_BYTES, MAX_CACHEABLE_QUERY_BYTES } from "./limits.ts";

/**
 * A response cache key and the offset at which the question name ends. The offset is used to copy
 * the letter case of the queried name into a cached response.
 */
export interface ResponseCacheKey {
  readonly key: string;
  /** Offset of the first byte after the name. */
  readonly nameEnd: number;
}

const NAME_OFFSET = 12;
const ID_BYTES = 2;
const folded = Buffer.alloc(MAX_CACHEABLE_QUERY_BYTES);

/**
 * Returns the cache key of a query, or `undefined` if the query is not cacheable. The key is the
 * message without its ID. The name is lowercased, because resolvers randomize its case (0x20). The
 * key also includes the number of trailing lowercase labels in the name, because a cached response
 * may contain compression pointers to those labels.
 */
export function buildResponseCacheKey(
  bytes: Buffer,
  transport: "udp" | "tcp",
): ResponseCacheKey | undefined {
  if (bytes.length > MAX_CACHEABLE_QUERY_BYTES) return undefined;
  let at = NAME_OFFSET;
  let lowercaseLabels = 0;
  let mixed = false;
  for (let length = bytes[at] ?? NO_LABEL; length !== 0; length = bytes[at] ?? NO_LABEL) {
    if (length > LABEL_MAX_BYTES) return undefined;
    const end = at + length;
    lowercaseLabels += 1;
    for (at += 1; at <= end; at++) {
      if (!isUpperCase(bytes[at])) continue;
      mixed = true;
      lowercaseLabels = 0;
    }
  }
  const nameEnd = at + 1;
  if (!mixed) return { key: transport + bytes.toString("latin1", ID_BYTES), nameEnd };
  bytes.copy(folded);
  for (let byte = NAME_OFFSET; byte < nameEnd; byte++)
    if (isUpperCase(folded[byte])) folded[byte] = (folded[byte] ?? 0) | 0x20;
  return {
    key: `${transport}/${lowercaseLabels}/${folded.toString("latin1", ID_BYTES, bytes.length)}`,
    nameEnd,
  };
}

/** An invalid label length, used as a sentinel when the message ends inside the name. */
const NO_LABEL = LABEL_MAX_BYTES + 1;

/** Returns whether the byte is A to Z. Label length bytes are always below this range. */
function isUpperCase(byte: number | undefined): boolean {
  return byte !== undefined && byte >= 0x41 && byte <= 0x5a;
}
