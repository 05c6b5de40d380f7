import { promisify } from "node:util";
import { gzip, gzipSync } from "node:zlib";
import { copyToUnpooledBuffer } from "../../../lib/util/byte-collector.ts";
import { KV_LIST_CACHE_MAX_BYTES, MAX_SYNC_GZIP_BYTES } from "../limits.ts";

type GzipResult = Uint8Array | Promise<Uint8Array>;

const gzipAsync = promisify(gzip);
/**
 * Caches the compressed form of buffers that are sent repeatedly, such as an unchanged key list.
 */
const bufferCache = new WeakMap<Uint8Array, GzipResult>();
let last: { readonly text: string; readonly zipped: GzipResult } | undefined;

/**
 * Compresses a body, reusing the result for consecutive identical responses. Large bodies are
 * compressed in the thread pool.
 */
export function compressWithCache(body: string | Uint8Array): GzipResult {
  if (typeof body === "string") {
    if (body.length > KV_LIST_CACHE_MAX_BYTES) return compress(Buffer.from(body));
    if (last?.text !== body) last = { text: body, zipped: compress(Buffer.from(body)) };
    return last.zipped;
  }
  const known = bufferCache.get(body);
  if (known !== undefined) return known;
  const zipped = compress(body);
  bufferCache.set(body, zipped);
  return zipped;
}

function compress(bytes: Uint8Array): GzipResult {
  // Copy the result. zlib returns a view of its 16 KiB output buffer, and caching that view would
  // keep the whole buffer in memory.
  return bytes.byteLength <= MAX_SYNC_GZIP_BYTES
    ? copyToUnpooledBuffer(gzipSync(bytes))
    : gzipAsync(bytes).then(copyToUnpooledBuffer);
}

/**
 * Returns whether `Accept-Encoding` allows gzip. As in Consul, gzip needs a weight above 0, and `*`
 * does not count.
 */
export function acceptsGzip(header: string | string[] | undefined): boolean {
  if (header === undefined || header.length === 0) return false;
  const text = typeof header === "string" ? header : header.join(",");
  let accepted = false;
  for (const part of text.split(",")) {
    const [coding = "", ...settings] = part.split(";").map((chunk) => chunk.trim());
    if (coding.toLowerCase() === "gzip") accepted = parseWeight(settings) > 0;
  }
  return accepted;
}

/**
 * Parses the `q` weight of an `Accept-Encoding` entry. Only the last parameter counts; if it is not
 * `q`, the weight is 1. Returns 0 for an invalid weight.
 */
function parseWeight(settings: readonly string[]): number {
  let weight = 1;
  for (const setting of settings) {
    if (!setting.startsWith("q=")) {
      weight = 1;
      continue;
    }
    weight = /^[0-9.eE+-]+$/.test(setting.slice(2)) ? Number(setting.slice(2)) : Number.NaN;
    if (Number.isNaN(weight)) return 0;
  }
  return weight;
}
