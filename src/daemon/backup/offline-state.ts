// Reads and writes snapshot files without a running server.
import type { RaftConfiguration } from "../../cluster/raft/index.ts";
import { decryptBackup, type MasterKey } from "../../cluster/storage/index.ts";
import type { Platform } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { asLogIndex, asTerm } from "../../lib/util/ids.ts";
import {
  type ArchiveHeader,
  checkStateFormat,
  inspectArchive,
  readFileChunks,
  streamArchiveState,
  writeArchive,
} from "../../server/snapshot-archive/index.ts";
import { StateStore } from "../../server/state/index.ts";

export interface OfflineState {
  readonly state: StateStore;
  readonly term: number;
  readonly configuration: RaftConfiguration;
}

export function createOfflineStore(): StateStore {
  return new StateStore({ pause: async () => {} });
}

/** Loads one of Kvorum's snapshot files. Rejects if it is damaged, or if no key can decrypt it. */
export function loadStateFile(
  files: Platform["files"],
  path: string,
  masters: readonly MasterKey[],
): Promise<OfflineState & ArchiveHeader> {
  return loadState(readFileChunks(files, path), path, masters);
}

/** Loads a snapshot from a stream, as `loadStateFile` does. `path` names it in errors. */
export async function loadState(
  content: AsyncIterable<Uint8Array>,
  path: string,
  masters: readonly MasterKey[],
): Promise<OfflineState & ArchiveHeader> {
  const state = createOfflineStore();
  const archive = decryptBackup(content, masters);
  const header = await streamArchiveState(archive, async (chunks, unverified) => {
    checkStateFormat(unverified);
    if (unverified.stateFormat === undefined)
      throw new KvorumError(
        "bad-request",
        `"${path}" is a snapshot of Consul: use \`snapshot restore\``,
      );
    const iterator = chunks[Symbol.asyncIterator]();
    await state.restore(async () => (await iterator.next()).value ?? new Uint8Array());
  });
  return { ...header, state };
}

/** Writes the state as an unencrypted snapshot file, and reads it back. Never replaces a file. */
export async function saveStateFile(
  { files, clock }: Pick<Platform, "files" | "clock">,
  path: string,
  { state, term, configuration }: OfflineState,
): Promise<void> {
  if ((await files.size(path)) !== undefined)
    throw new KvorumError("conflict", `"${path}" exists already. Choose another name`);
  const snapshot = state.snapshot();
  let sizeBytes = 0;
  for (const chunk of snapshot.chunks()) sizeBytes += chunk.length;
  const index = asLogIndex(state.lastIndex);
  const meta = { index, term: asTerm(term), configuration, configurationIndex: asLogIndex(0) };
  const id = `${term}-${index}-${Math.floor(clock.wall())}`;
  const partial = `${path}.partial`;
  const file = await files.create(partial);
  try {
    for await (const chunk of writeArchive({ meta, id, sizeBytes, chunks: snapshot.chunks() }))
      await file.write(chunk);
    await file.sync();
    await inspectArchive(readFileChunks(files, partial));
    await files.rename(partial, path);
  } finally {
    await file.close();
    await files.remove(partial);
  }
}
