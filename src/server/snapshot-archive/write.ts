import { createHash } from "node:crypto";
import { pipeline, Readable } from "node:stream";
import { createGzip } from "node:zlib";
import { pack } from "tar-stream";
import { waitForDrain } from "../../lib/util/async/drain.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { type ArchiveMeta, encodeArchiveMeta, STATE_FORMAT_VERSION } from "./meta.ts";

/** Level 1 is about five times faster than the default of 6, and the file is about 10% larger. */
const GZIP_LEVEL = 1;

export interface ArchiveContent {
  readonly meta: ArchiveMeta;
  /** Human-readable snapshot ID in Consul's format, `term-index-milliseconds`. */
  readonly id: string;
  /** Exact number of bytes that `chunks` yields. */
  readonly sizeBytes: number;
  readonly chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
  readonly isConsulFormat?: boolean;
}

/**
 * Streams a snapshot archive in Consul's layout: a gzipped tar of `meta.json`, `state.bin` and
 * `SHA256SUMS`. Closes `chunks` if the caller stops reading early, and propagates its errors.
 */
export async function* writeArchive(content: ArchiveContent): AsyncGenerator<Uint8Array> {
  const gzip = createGzip({ level: GZIP_LEVEL });
  const tar = pack();
  tar.on("error", () => {}); // The gzip stream reports this error.
  const packing = packFiles(tar, content).catch((error: unknown) =>
    tar.destroy(error instanceof Error ? error : new Error(String(error))),
  );
  pipeline(Readable.from(tar), gzip, () => {}); // errors surface through gzip below
  try {
    // gzip without an encoding yields buffers
    for await (const chunk of gzip) yield chunk as Buffer;
  } finally {
    tar.destroy();
    gzip.destroy();
    await packing;
  }
}

async function packFiles(
  tar: ReturnType<typeof pack>,
  { meta, id, sizeBytes, chunks, isConsulFormat }: ArchiveContent,
): Promise<void> {
  const metaBytes = encodeArchiveMeta({
    ...meta,
    id,
    sizeBytes,
    stateFormat: isConsulFormat ? undefined : STATE_FORMAT_VERSION,
  });
  tar.entry({ name: "meta.json", mode: 0o600 }, metaBytes);
  const state = tar.entry({ name: "state.bin", mode: 0o600, size: sizeBytes });
  state.on("error", () => {}); // also reported by the tar stream
  const hash = createHash("sha256");
  let written = 0;
  for await (const chunk of chunks) {
    if (tar.destroyed) return; // the consumer stopped reading
    written += chunk.length;
    if (written > sizeBytes) break;
    hash.update(chunk);
    if (!state.write(chunk)) await waitForDrain(state, tar);
  }
  if (written !== sizeBytes)
    throw new KvorumError(
      "internal",
      `Cannot write the snapshot archive: the state size differs from the expected ${sizeBytes} bytes`,
    );
  state.end(undefined);
  const sums = `${createHash("sha256").update(metaBytes).digest("hex")}  meta.json\n${hash.digest("hex")}  state.bin\n`;
  tar.entry({ name: "SHA256SUMS", mode: 0o600 }, sums);
  tar.finalize();
}
