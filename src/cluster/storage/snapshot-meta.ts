import { crc32 } from "node:zlib";
import { asLogIndex, asTerm } from "../../lib/util/ids.ts";
import { type SnapshotMeta, termEndsSchema } from "../raft/index.ts";
import { decodeConfiguration } from "./record.ts";

/** A snapshot's on-disk metadata: its Raft metadata and the checksums of its content. */
export interface StoredSnapshot {
  readonly meta: SnapshotMeta;
  readonly sizeBytes: number;
  readonly blockBytes: number;
  /** CRC-32 of each block of `blockBytes`. The last block may be shorter. */
  readonly blockCrcs: readonly number[];
}

/** Computes per-block checksums of a byte stream. */
export class BlockChecksums {
  readonly #blockBytes: number;
  readonly crcs: number[] = [];
  #crc = 0;
  #filled = 0;

  constructor(blockBytes: number) {
    this.#blockBytes = blockBytes;
  }

  add(chunk: Uint8Array): void {
    for (let at = 0; at < chunk.length; ) {
      const part = chunk.subarray(at, at + this.#blockBytes - this.#filled);
      this.#crc = crc32(part, this.#crc);
      this.#filled += part.length;
      at += part.length;
      if (this.#filled === this.#blockBytes) this.end();
    }
  }

  /** Finishes the current block. */
  end(): void {
    if (this.#filled === 0) return;
    this.crcs.push(this.#crc);
    this.#crc = 0;
    this.#filled = 0;
  }
}

/** Encodes `meta.json`, which includes a checksum over the JSON text of its `snapshot` field. */
export function encodeStoredSnapshot({
  meta,
  sizeBytes,
  blockBytes,
  blockCrcs,
}: StoredSnapshot): Buffer {
  const blocks = Buffer.alloc(blockCrcs.length * 4);
  blockCrcs.forEach((crc, at) => void blocks.writeUInt32BE(crc, at * 4));
  const snapshot = { ...meta, sizeBytes, blockBytes, blockCrcs: blocks.toString("base64") };
  return Buffer.from(
    `${JSON.stringify({ checksum: crc32(JSON.stringify(snapshot)), snapshot })}\n`,
    "utf8",
  );
}

/** Decodes `meta.json`. Throws a plain `Error` if it is malformed. */
export function decodeStoredSnapshot(bytes: Buffer): StoredSnapshot {
  const { checksum, snapshot } = asObject(JSON.parse(bytes.toString("utf8")));
  if (crc32(JSON.stringify(snapshot)) !== checksum) throw new Error("it fails its checksum");
  const { index, term, configuration, configurationIndex, sizeBytes, blockBytes, blockCrcs } =
    asObject(snapshot);
  const { termEnds, copiedAt } = asObject(snapshot);
  if (typeof blockCrcs !== "string") throw new Error("it holds no checksums");
  const blocks = Buffer.from(blockCrcs, "base64");
  return {
    meta: {
      index: asLogIndex(asCount(index)),
      term: asTerm(asCount(term)),
      configuration: decodeConfiguration(configuration),
      configurationIndex: asLogIndex(asCount(configurationIndex)),
      ...(termEnds !== undefined && { termEnds: termEndsSchema(termEnds, "termEnds") }),
      ...(copiedAt !== undefined && { copiedAt: asCount(copiedAt) }),
    },
    sizeBytes: asCount(sizeBytes),
    blockBytes: asCount(blockBytes),
    blockCrcs: Array.from({ length: blocks.length / 4 }, (_, at) => blocks.readUInt32BE(at * 4)),
  };
}

function asObject(json: unknown): Readonly<Record<string, unknown>> {
  if (typeof json !== "object" || json === null) throw new Error("it is not an object");
  return json as Readonly<Record<string, unknown>>;
}

function asCount(value: unknown): number {
  if (typeof value !== "number" || !Number.isSafeInteger(value) || value < 0)
    throw new Error("it contains a number that is not a non-negative integer");
  return value;
}
