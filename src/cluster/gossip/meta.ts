import { BadRequestError } from "../../lib/util/errors.ts";
import { encodeTags } from "./wire/serf.ts";

/** Memberlist's limit for node metadata, which holds the encoded tags. */
const MAX_NODE_METADATA_BYTES = 512;

/**
 * Encodes tags as node metadata. Throws an error with code `bad-request` if they exceed the size
 * limit.
 */
export function encodeNodeMeta(tags: ReadonlyMap<string, string>): Uint8Array {
  const meta = encodeTags(tags);
  if (meta.length > MAX_NODE_METADATA_BYTES)
    throw new BadRequestError(
      `Cannot use tags: they have ${meta.length} bytes packed, at most ${MAX_NODE_METADATA_BYTES} are allowed`,
    );
  return Uint8Array.from(meta);
}

/** Returns how many bytes further tags may take. */
export function getFreeTagBytes(tags: ReadonlyMap<string, string>): number {
  return MAX_NODE_METADATA_BYTES - encodeTags(tags).length;
}
