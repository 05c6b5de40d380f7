// Reads snapshot archives, which are the snapshots of a backup and the files of `snapshot save`.
import { LOG_START, lineageSchema, type RaftConfiguration } from "../../../cluster/raft/index.ts";
import { decryptBackup, type MasterKey } from "../../../cluster/storage/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { asLogIndex } from "../../../lib/util/ids.ts";
import {
  type ArchiveHeader,
  checkStateFormat,
  readFileChunks,
  streamArchiveState,
} from "../../../server/snapshot-archive/index.ts";
import { readSnapshotHeader } from "../../../server/state/index.ts";
import type { FileAccess } from "./directory.ts";
import type { Source, SourceSnapshotContent } from "./source.ts";

/** Enough for the header of a state. */
const MIN_FIRST_BLOCK_BYTES = 1024;

export interface ArchiveFile {
  readonly path: string;
  readonly masters: readonly MasterKey[];
  open(): AsyncIterable<Uint8Array>;
}

export interface ArchiveSummary {
  readonly configuration: RaftConfiguration;
  /** The offset that turns an index of the log into one of the state. */
  readonly ahead: number;
  readonly index: number;
  readonly lastWriteMs: number;
}

export async function openSnapshotFile(
  { files, masters }: FileAccess,
  path: string,
): Promise<Source> {
  const file = { path, masters, open: () => readFileChunks(files, path) };
  const { configuration, index, lastWriteMs } = await summarizeArchive(file);
  const end = { ...LOG_START, index: asLogIndex(index) };
  // A follower or a salvage may have saved the file, so its term says nothing about later entries.
  const read = async (): Promise<SourceSnapshotContent> => ({
    ...(await readArchiveContent(file)),
    leaderTerm: 0,
  });
  return {
    name: path,
    kind: "snapshot",
    epoch: configuration.epoch ?? "",
    configuration,
    end,
    lastWriteMs,
    damage: [],
    snapshots: [{ ...end, path, termEnds: [], read }],
  };
}

/** Verifies an archive without keeping its state. Rejects if it is damaged or cannot be decrypted. */
export async function summarizeArchive(file: ArchiveFile): Promise<ArchiveSummary> {
  const { header, blocks } = await readBlocks(file, 1);
  const state = blocks[0] && readSnapshotHeader(blocks[0]);
  if (state === undefined) throw new KvorumError("corrupt", `"${file.path}" has no state`);
  const { lineage, ...configuration } = header.configuration;
  return {
    configuration: {
      ...configuration,
      ...(lineage !== undefined && { lineage: lineageSchema(lineage, "Lineage") }),
    },
    ahead: state.ahead,
    index: state.index - state.ahead,
    lastWriteMs: state.lastWriteMs ?? getSaveTimeMs(header),
  };
}

/** Reads an archive's state. A damaged archive has no usable block. */
export async function readArchiveContent(file: ArchiveFile): Promise<SourceSnapshotContent> {
  try {
    const { header, blocks } = await readBlocks(file, Number.POSITIVE_INFINITY);
    const { term: leaderTerm, hasGaps } = header;
    return { blocks, correctedBits: 0, timeMs: getSaveTimeMs(header), leaderTerm, hasGaps };
  } catch (error) {
    return { blocks: [undefined], correctedBits: 0, error: describeDamage(error) };
  }
}

/** Returns an error's message. Rethrows an error that a retry or another key could avoid. */
export function describeDamage(error: unknown): string {
  if (!(error instanceof KvorumError) || ["config", "timeout", "unavailable"].includes(error.code))
    throw error;
  return error.message;
}

function getSaveTimeMs({ id }: ArchiveHeader): number {
  return Number(id.split("-").at(-1));
}

async function readBlocks(
  { path, masters, open }: ArchiveFile,
  maxBlocks: number,
): Promise<{ readonly header: ArchiveHeader; readonly blocks: Buffer[] }> {
  let first = Buffer.alloc(0);
  const later: Buffer[] = [];
  const header = await streamArchiveState(
    decryptBackup(open(), masters),
    async (chunks, unverified) => {
      checkStateFormat(unverified);
      if (unverified.stateFormat === undefined)
        throw new KvorumError(
          "bad-request",
          `"${path}" is a snapshot of Consul: use \`snapshot restore\``,
        );
      for await (const chunk of chunks) {
        if (first.length < MIN_FIRST_BLOCK_BYTES) first = Buffer.concat([first, chunk]);
        else if (later.length + 1 < maxBlocks) later.push(Buffer.from(chunk));
      }
    },
  );
  return { header, blocks: [first, ...later] };
}
