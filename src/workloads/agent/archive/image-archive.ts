// Reads and rewrites the archives of `docker save`, in the formats of both image stores.
import { createHash } from "node:crypto";
import { posix } from "node:path";
import { Readable } from "node:stream";
import { pack } from "tar-stream";
import { collectBytes } from "../../../lib/util/byte-collector.ts";
import { parseJson } from "../../../lib/util/encoding/json-parse.ts";
import { getErrorMessage, KvorumError } from "../../../lib/util/errors.ts";
import { asJsonObject, isJsonArray } from "../../../lib/util/json.ts";
import { readEntries } from "./stream-entries.ts";

const MANIFEST = "manifest.json";
/** The largest manifest or image configuration. */
const MAX_DOCUMENT_BYTES = 4 * 1024 * 1024;
/** An image has at most 127 layers, and the oldest format has four entries for each. */
const MAX_ENTRIES = 4_096;

interface ArchivedFile {
  /** The file's position in the archive. */
  readonly index: number;
  readonly size: number;
  readonly chunks: AsyncIterable<Uint8Array>;
}

interface ArchivedImage {
  /** The SHA-256 of the configuration, in hex. */
  readonly configDigest: string;
  /** The positions of the configuration and the layers in the archive. */
  readonly config: number;
  readonly layers: readonly number[];
}

/** Returns the SHA-256 of an archived image's configuration, in hex. */
export async function readConfigDigest(archive: AsyncIterable<Uint8Array>): Promise<string> {
  const image = await scanArchive(archive, async ({ chunks }) => {
    for await (const _ of chunks);
  });
  return image.configDigest;
}

/**
 * Returns an archive that `docker load` can only store as `tag`. Files get new names, so the engine
 * reads no index or tag of the original. The manifest comes last, and the stream fails before it
 * unless the configuration has the expected digest. The engine checks the layers against that.
 */
export function confineImageArchive(
  archive: AsyncIterable<Uint8Array>,
  expected: { readonly tag: string; readonly configDigest: string },
): AsyncIterable<Uint8Array> {
  const output = pack();
  const getName = (index: number): string => `file-${index}`;
  const rewrite = async (): Promise<void> => {
    const image = await scanArchive(archive, async ({ index, size, chunks }) => {
      const entry = output.entry({ name: getName(index), size });
      await new Promise((resolve, reject) => {
        entry.on("error", reject).on("finish", () => resolve(undefined));
        Readable.from(chunks).on("error", reject).pipe(entry);
      });
    });
    if (image.configDigest !== expected.configDigest)
      throw createInvalidError(`it holds the image ${image.configDigest.slice(0, 12)}`);
    const manifest = {
      Config: getName(image.config),
      RepoTags: [expected.tag],
      Layers: image.layers.map(getName),
    };
    output.entry({ name: MANIFEST }, JSON.stringify([manifest]));
    output.finalize();
  };
  // The reader of the output gets the error, even if it starts to read later.
  output.on("error", () => undefined);
  rewrite().catch((error: unknown) =>
    output.destroy(
      error instanceof KvorumError ? error : createInvalidError(getErrorMessage(error)),
    ),
  );
  return output as AsyncIterable<Uint8Array>;
}

/** Passes each file except the manifest to `consume`, and returns the manifest's first image. */
async function scanArchive(
  archive: AsyncIterable<Uint8Array>,
  consume: (file: ArchivedFile) => Promise<void>,
): Promise<ArchivedImage> {
  const files = new Map<string, { readonly index: number; readonly digest: string }>();
  const links = new Map<string, string>();
  let manifest: Buffer | undefined;
  let index = 0;
  for await (const entry of readEntries(archive)) {
    const { name, type, size = 0, linkname } = entry.header;
    const chunks = entry as AsyncIterable<Uint8Array>;
    if (++index > MAX_ENTRIES) throw createInvalidError("it has too many files");
    if (type !== "file") {
      // The classic store links a layer that occurs twice.
      if (type === "symlink") links.set(name, posix.join(posix.dirname(name), linkname ?? ""));
      entry.resume();
    } else if (name === MANIFEST)
      manifest = await collectBytes(chunks, MAX_DOCUMENT_BYTES, () =>
        createInvalidError("its manifest is too large"),
      );
    else {
      const hash = size <= MAX_DOCUMENT_BYTES ? createHash("sha256") : undefined;
      const hashed = async function* (): AsyncGenerator<Uint8Array> {
        for await (const chunk of chunks) {
          hash?.update(chunk);
          yield chunk;
        }
      };
      await consume({ index, size, chunks: hashed() });
      files.set(name, { index, digest: hash?.digest("hex") ?? "" });
    }
  }
  const images = manifest && parseJson(manifest.toString("utf8"));
  const { Config, Layers } = asJsonObject(isJsonArray(images) ? images[0] : undefined);
  if (typeof Config !== "string") throw createInvalidError("it has no manifest");
  const find = (name: string): { readonly index: number; readonly digest: string } => {
    const file = files.get(links.get(name) ?? name);
    if (file === undefined) throw createInvalidError(`it lacks ${name}`);
    return file;
  };
  return {
    configDigest: find(Config).digest,
    config: find(Config).index,
    layers: (isJsonArray(Layers) ? Layers : []).map((name) => find(String(name)).index),
  };
}

function createInvalidError(reason: string): KvorumError {
  return new KvorumError("internal", `the image archive is invalid: ${reason}`);
}
