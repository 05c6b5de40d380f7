import { promisify } from "node:util";
import { gzip, gzipSync } from "node:zlib";
import { exactCopy } from "../../lib/util/byte-collector.ts";
import { KEPT_LISTS_BYTES, SYNC_GZIP_BYTES } from "./limits.ts";

type Zipped = Uint8Array | Promise<Uint8Array>;

const gzipBeside = promisify(gzip);
/** Of bytes that are sent again and again, such as a list in which nothing changes. */
const ofBytes = new WeakMap<Uint8Array, Zipped>();
let last: { readonly text: string; readonly zipped: Zipped } | undefined;

/** A body compressed; once for all who are answered the same in a row, as those are who waited for one change. Long ones are compressed beside the loop. */
export function zippedOnce(body: string | Uint8Array): Zipped {
  if (typeof body === "string") {
    if (body.length > KEPT_LISTS_BYTES) return zip(Buffer.from(body));
    if (last?.text !== body) last = { text: body, zipped: zip(Buffer.from(body)) };
    return last.zipped;
  }
  const known = ofBytes.get(body);
  if (known !== undefined) return known;
  const zipped = zip(body);
  ofBytes.set(body, zipped);
  return zipped;
}

function zip(bytes: Uint8Array): Zipped {
  // zlib returns a view of its 16 KiB output buffer, which a cached result would keep alive.
  return bytes.byteLength <= SYNC_GZIP_BYTES ? exactCopy(gzipSync(bytes)) : gzipBeside(bytes).then(exactCopy);
}

/** Whether a client takes gzip, by its `Accept-Encoding`: a weight above 0 counts, `*` does not, as in Consul's handler. */
export function acceptsGzip(header: string | string[] | undefined): boolean {
  if (header === undefined || header.length === 0) return false;
  const text = typeof header === "string" ? header : header.join(",");
  let accepted = false;
  for (const part of text.split(",")) {
    const [coding = "", ...settings] = part.split(";").map((piece) => piece.trim());
    if (coding.toLowerCase() === "gzip") accepted = weightOf(settings) > 0;
  }
  return accepted;
}

/** The last setting decides, even when it is no weight; a weight that is no number takes the coding out. */
function weightOf(settings: readonly string[]): number {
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
