import { Readable } from "node:stream";
import { extract } from "tar-stream";

/** Returns the entries of a tar stream. The caller must read each entry before the next one. */
export function readEntries(chunks: AsyncIterable<Uint8Array>): ReturnType<typeof extract> {
  const entries = extract();
  Readable.from(chunks, { objectMode: false })
    .on("error", (error) => entries.destroy(error))
    .pipe(entries);
  return entries;
}
