import { decodeMsgpack, encodeMsgpack } from "../../lib/util/encoding/msgpack.ts";
import { memoizeRecurring } from "../../lib/util/memoize.ts";

export interface PageCodec {
  /** Encodes a page, which must be immutable. The calls of all connections share the result. */
  encode(page: unknown): Buffer;
  decode(bytes: Uint8Array): unknown;
}

export function createPageCodec<Page extends object, Fields>(
  pack: (page: Page) => Fields,
  unpack: (fields: Fields) => Page,
): PageCodec {
  return {
    encode: memoizeRecurring((page: Page) => encodeMsgpack(pack(page))),
    decode: (bytes) => unpack(decodeMsgpack(bytes) as Fields),
  };
}

/** Encodes pages with their field names. */
export const PLAIN_PAGES: PageCodec = createPageCodec<object, object>(
  (page) => page,
  (page) => page,
);
