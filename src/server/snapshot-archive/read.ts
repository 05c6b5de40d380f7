import { createHash } from "node:crypto";
import { once } from "node:events";
import { dirname } from "node:path";
import { PassThrough, pipeline, Readable } from "node:stream";
import { createGunzip, type Gunzip } from "node:zlib";
import { type Extract, extract } from "tar-stream";
import { DiskSpaceGuard, type FileSystem, type FileWriter } from "../../lib/platform/index.ts";
import { waitForDrain } from "../../lib/util/async/drain.ts";
import { getErrorMessage, KvorumError } from "../../lib/util/errors.ts";
import { type ArchiveHeader, decodeArchiveMeta } from "./meta.ts";

/** Maximum size of `meta.json` or `SHA256SUMS`. Metadata for 100 servers takes about 20 KB. */
const MAX_ARCHIVE_METADATA_BYTES = 1024 * 1024;
/**
 * Maximum state size, set above what a server could hold in memory. Prevents a decompression bomb
 * from filling the disk.
 */
const MAX_STATE_BYTES = 64 * 1024 ** 3;

const READ_BYTES = 256 * 1024;
const GZIP_HEADER_BYTES = 10;

/** A tar entry from tar-stream. */
type Entry = Extract extends AsyncIterable<infer File> ? File : never;

/** A fully read and verified archive. Its state is stored in a temporary file until disposal. */
export interface SnapshotArchive extends AsyncDisposable {
  readonly header: ArchiveHeader;
  /** Streams the state from the beginning. May be called more than once. */
  chunks(): AsyncGenerator<Uint8Array>;
}

export interface ReadArchiveOptions {
  readonly files: FileSystem;
  /** Temporary file for the state. The directory must exist and the file must not. */
  readonly spoolPath: string;
}

/**
 * Reads and verifies a whole snapshot archive, spooling the state to a temporary file to bound
 * memory use. Rejects with code `internal` and Consul's error text if the archive is invalid
 * (Consul returns 500), or `quota` if the disk has no room for it.
 */
export async function readArchive(
  chunks: AsyncIterable<Uint8Array>,
  { files, spoolPath }: ReadArchiveOptions,
): Promise<SnapshotArchive> {
  const guard = new DiskSpaceGuard({ files, directory: dirname(spoolPath), errorCode: "quota" });
  const spool = guard.wrap(await files.create(spoolPath));
  try {
    const header = await new ArchiveReader(spool).read(await decompress(chunks));
    await spool.close();
    return {
      header,
      chunks: () => readFileChunks(files, spoolPath),
      [Symbol.asyncDispose]: () => files.remove(spoolPath),
    };
  } catch (error) {
    await spool.close();
    await files.remove(spoolPath);
    throw error;
  }
}

/**
 * Verifies an archive and returns only its header, for `snapshot inspect`. Rejects with the same
 * errors as `readArchive`.
 */
export async function inspectArchive(chunks: AsyncIterable<Uint8Array>): Promise<ArchiveHeader> {
  return new ArchiveReader(undefined).read(await decompress(chunks));
}

/**
 * Verifies an archive while streaming its state to `consume`, without a temporary file. The state
 * and header that `consume` receives are unverified until the returned promise resolves. Rejects
 * with the same errors as `readArchive`.
 */
export async function streamArchiveState(
  chunks: AsyncIterable<Uint8Array>,
  consume: (state: AsyncIterable<Uint8Array>, header: ArchiveHeader) => Promise<void>,
): Promise<ArchiveHeader> {
  const state = new PassThrough().on("error", () => {}); // The error is reported through `consume`.
  let consuming: Promise<readonly PromiseSettledResult<void>[]> | undefined;
  const start = async (): Promise<void> => consume(state, reader.decodeHeader());
  const reader: ArchiveReader = new ArchiveReader({
    async write(chunk) {
      consuming ??= Promise.allSettled([start().finally(() => state.destroy())]);
      if (!state.destroyed && !state.write(chunk)) await waitForDrain(state);
    },
  });
  const header = await reader.read(await decompress(chunks)).finally(() => state.end());
  const [consumed] = await (consuming ?? Promise.allSettled([start()]));
  if (consumed?.status === "rejected") throw consumed.reason;
  return header;
}

/**
 * Starts decompressing and waits for the first output. A failure before any output means that the
 * input is not gzip.
 */
async function decompress(chunks: AsyncIterable<Uint8Array>): Promise<Gunzip> {
  const gunzip = createGunzip();
  let inputBytes = 0;
  const counted = async function* (): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunks) {
      inputBytes += chunk.length;
      yield chunk;
    }
  };
  pipeline(Readable.from(counted()), gunzip, () => {}); // errors surface through gunzip
  try {
    await once(gunzip, "readable");
    return gunzip;
  } catch (error) {
    if (error instanceof KvorumError) throw error;
    // Report input that is shorter than a gzip header as an EOF error, to match Go's error message.
    const reason =
      inputBytes === 0
        ? "EOF"
        : inputBytes < GZIP_HEADER_BYTES
          ? "unexpected EOF"
          : toGoZlibMessage(error);
    throw new KvorumError("internal", `failed to decompress snapshot: ${reason}`, { cause: error });
  }
}

class ArchiveReader {
  readonly #spool: Pick<FileWriter, "write"> | undefined;
  readonly #sums = new Map<string, string>();
  #meta: Buffer | undefined;
  #expectedSums = new Map<string, string>();
  #stateBytes = 0;

  constructor(spool: Pick<FileWriter, "write"> | undefined) {
    this.#spool = spool;
  }

  async read(gunzip: Gunzip): Promise<ArchiveHeader> {
    const tar = extract();
    const feeding = feed(gunzip, tar);
    try {
      for await (const entry of tar) await this.#readEntry(entry);
    } catch (error) {
      if (error instanceof KvorumError) throw error;
      const stage =
        this.#meta === undefined ? "failed reading snapshot" : "failed to read snapshot metadata";
      throw invalidSnapshotError(`${stage}: ${toGoZlibMessage(error)}`, error);
    } finally {
      tar.destroy();
      gunzip.destroy();
      await feeding;
    }
    return this.#verify();
  }

  async #readEntry(entry: Entry): Promise<void> {
    const { name } = entry.header;
    const hash = createHash("sha256");
    if (name === "state.bin") {
      for await (const chunk of entryChunks(entry)) {
        this.#stateBytes += chunk.length;
        if (this.#stateBytes > MAX_STATE_BYTES)
          throw invalidSnapshotError(`state.bin is larger than ${MAX_STATE_BYTES} bytes`);
        hash.update(chunk);
        await this.#spool?.write(chunk);
      }
    } else if (name === "meta.json" || name === "SHA256SUMS") {
      const text = await readEntryBytes(entry, name);
      hash.update(text);
      if (name === "meta.json") this.#meta = text;
      else this.#expectedSums = decodeSums(text.toString("utf8"));
    } else {
      throw invalidSnapshotError(`unexpected file "${name}" in snapshot`);
    }
    this.#sums.set(name, hash.digest("hex"));
  }

  #verify(): ArchiveHeader {
    for (const name of ["meta.json", "state.bin"]) {
      const claimed = this.#expectedSums.get(name);
      if (claimed === undefined)
        throw invalidSnapshotError(
          `failed checking integrity of snapshot: file missing for "${name}"`,
        );
      if (claimed !== this.#sums.get(name))
        throw invalidSnapshotError(
          `failed checking integrity of snapshot: hash check failed for "${name}"`,
        );
    }
    return this.decodeHeader();
  }

  decodeHeader(): ArchiveHeader {
    try {
      return decodeArchiveMeta(this.#meta ?? Buffer.alloc(0));
    } catch (error) {
      throw invalidSnapshotError(
        `failed to decode snapshot metadata: ${getErrorMessage(error)}`,
        error,
      );
    }
  }
}

/** Pipes gunzip output into the tar reader. Never rejects; errors surface through the reader. */
async function feed(gunzip: Gunzip, tar: ReturnType<typeof extract>): Promise<void> {
  try {
    for await (const chunk of gunzip) {
      if (tar.destroyed) return;
      if (!tar.write(chunk as Buffer)) await waitForDrain(tar);
    }
    tar.end(undefined);
  } catch (error) {
    tar.destroy(error instanceof Error ? error : new Error(String(error)));
  }
}

/** Returns an entry's contents. A tar reader without an encoding yields buffers. */
function entryChunks(entry: Entry): AsyncIterable<Buffer> {
  return entry as AsyncIterable<unknown> as AsyncIterable<Buffer>;
}

async function readEntryBytes(entry: Entry, name: string): Promise<Buffer> {
  const parts: Buffer[] = [];
  let sizeBytes = 0;
  for await (const chunk of entryChunks(entry)) {
    sizeBytes += chunk.length;
    if (sizeBytes > MAX_ARCHIVE_METADATA_BYTES)
      throw invalidSnapshotError(`${name} is larger than ${MAX_ARCHIVE_METADATA_BYTES} bytes`);
    parts.push(chunk);
  }
  return Buffer.concat(parts);
}

/** Parses sha256sum output into a map from file name to checksum. */
function decodeSums(text: string): Map<string, string> {
  const sums = new Map<string, string>();
  for (const line of text.split("\n")) {
    const match = /^([0-9a-f]{64}) [ *](.+)$/.exec(line);
    if (match?.[1] !== undefined && match[2] !== undefined) sums.set(match[2], match[1]);
  }
  return sums;
}

export async function* readFileChunks(files: FileSystem, path: string): AsyncGenerator<Uint8Array> {
  for (let offset = 0; ; ) {
    const chunk = await files.readAt(path, offset, READ_BYTES);
    if (chunk.length === 0) return;
    yield chunk;
    offset += chunk.length;
  }
}

function invalidSnapshotError(reason: string, cause?: unknown): KvorumError {
  return new KvorumError("internal", `failed to read snapshot file: ${reason}`, { cause });
}

/** Translates Node's gzip and tar errors to Go's error messages. */
function toGoZlibMessage(error: unknown): string {
  const message = getErrorMessage(error);
  if (/unexpected end of (file|data)/i.test(message)) return "unexpected EOF";
  if (/incorrect header check|unknown compression method/.test(message))
    return "gzip: invalid header";
  if (/incorrect (data|length) check|invalid|distance|code/.test(message))
    return "gzip: invalid checksum";
  return message;
}
