import type { RaftConfiguration } from "../../cluster/raft/index.ts";
import { decryptBackup, encryptBackup, type MasterKey } from "../../cluster/storage/index.ts";
import type { Platform } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { asLogIndex, asTerm } from "../../lib/util/ids.ts";
import {
  inspectArchive,
  readFileChunks,
  writeArchive,
} from "../../server/snapshot-archive/index.ts";
import type { StateStore } from "../../server/state/index.ts";

export interface OfflineState {
  readonly state: StateStore;
  readonly term: number;
  readonly configuration: RaftConfiguration;
  readonly hasGaps?: boolean;
}

/**
 * Writes the state to a new snapshot file, and verifies it. Encrypts it if `master` is given. Rejects
 * with code `conflict` if the file exists.
 */
export async function saveStateFile(
  { files, clock }: Pick<Platform, "files" | "clock">,
  path: string,
  { state, term, configuration, hasGaps }: OfflineState,
  master?: MasterKey,
): Promise<void> {
  if ((await files.size(path)) !== undefined)
    throw new KvorumError("conflict", `"${path}" exists already. Choose another name`);
  const snapshot = state.snapshot();
  let sizeBytes = 0;
  for (const chunk of snapshot.chunks()) sizeBytes += chunk.length;
  const index = asLogIndex(state.lastIndex);
  const meta = {
    index,
    term: asTerm(term),
    configuration,
    hasGaps,
    configurationIndex: asLogIndex(0),
  };
  const id = `${term}-${index}-${Math.floor(clock.wall())}`;
  const partial = `${path}.partial`;
  const file = await files.create(partial);
  try {
    const archive = writeArchive({ meta, id, sizeBytes, chunks: snapshot.chunks() });
    for await (const chunk of master ? encryptBackup(archive, master) : archive)
      await file.write(chunk);
    await file.sync();
    await inspectArchive(decryptBackup(readFileChunks(files, partial), master ? [master] : []));
    await files.rename(partial, path);
  } finally {
    await file.close();
    await files.remove(partial);
  }
}
