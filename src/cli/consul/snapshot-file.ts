import { type FileHandle, open, readFile } from "node:fs/promises";
import { decryptBackup, type MasterKey, readMasterKeys } from "../../cluster/storage/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { toFileError } from "../../lib/util/file-error.ts";
import type { Terminal } from "../command.ts";
import { failCommand } from "../command-helpers.ts";
import type { FlagSet, FlagSpec } from "../flags.ts";

export const KEY_FILE_FLAG: FlagSpec = {
  name: "key-file",
  kind: "string",
  help: "File with the key of an encrypted backup: the cluster's data_key_file or its unlock key.",
};

export const PLAIN_FLAG: FlagSpec = {
  name: "plain",
  kind: "bool",
  help: "Saves the snapshot as plain text, even if the store is encrypted.",
};

export const RESTORE_ACLS_FLAG: FlagSpec = {
  name: "restore-acls",
  kind: "bool",
  help: "Also returns the ACL tokens, roles and policies to their earlier state, which revives revoked permissions.",
};

export const ENCRYPTED_FILE_NOTE =
  "The file is encrypted with the store's key. A cluster without that key needs -key-file to restore it. For plain text, add -plain";

/**
 * Returns the key for a snapshot that a command builds from data that `masters` decrypt, and tells
 * the user if there is one.
 */
export function chooseFileKey(
  flags: FlagSet,
  masters: readonly MasterKey[],
  terminal: Pick<Terminal, "error">,
): MasterKey | undefined {
  const master = flags.bool("plain") ? undefined : masters[0];
  if (master !== undefined) terminal.error(ENCRYPTED_FILE_NOTE);
  return master;
}

/** Reads a snapshot archive from its beginning, decrypting it if necessary. */
export type SnapshotArchiveOpener = () => AsyncIterable<Uint8Array>;

/**
 * Opens the snapshot named by the FILE argument and passes it to `run`. `isRereadable` is false if
 * the file is a pipe, and `openStored` does not decrypt it. If the file cannot be read, prints the
 * error and returns exit code 1.
 */
export async function withSnapshotFile(
  flags: FlagSet,
  terminal: Terminal,
  run: (
    openArchive: SnapshotArchiveOpener,
    isRereadable: boolean,
    openStored: SnapshotArchiveOpener,
  ) => Promise<number>,
  path = flags.rest[0] ?? "",
): Promise<number> {
  const keyFile = flags.string("key-file");
  let opening = keyFile;
  let file: FileHandle | undefined;
  try {
    const masters = keyFile === "" ? [] : await readMasterKeys({ read: readFile }, keyFile);
    opening = path;
    const opened = await open(path);
    file = opened;
    const isRereadable = (await opened.stat()).isFile();
    const openStored = (): AsyncIterable<Uint8Array> => readChunks(opened, isRereadable);
    return await run(() => decryptBackup(openStored(), masters), isRereadable, openStored);
  } catch (error) {
    if (error instanceof KvorumError)
      return failCommand(terminal, `Error verifying snapshot: ${error.message}`);
    if (!(error instanceof Error && "code" in error)) throw error;
    const { message } = toFileError(error, "open", opening);
    return failCommand(terminal, `Error opening snapshot file: ${message}`);
  } finally {
    await file?.close();
  }
}

const CHUNK_BYTES = 64 * 1024;

async function* readChunks(file: FileHandle, isSeekable: boolean): AsyncGenerator<Uint8Array> {
  for (let offset = 0; ; ) {
    const buffer = Buffer.allocUnsafe(CHUNK_BYTES);
    const { bytesRead } = await file.read(buffer, 0, CHUNK_BYTES, isSeekable ? offset : null);
    if (bytesRead === 0) return;
    offset += bytesRead;
    yield buffer.subarray(0, bytesRead);
  }
}
