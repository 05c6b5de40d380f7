// Encrypts files that were set aside as damaged. They may hold the only copy of some writes, so they
// are neither deleted nor repaired: a damaged bit stays the same bit of the plaintext.
import { randomBytes } from "node:crypto";
import { dirname, join } from "node:path";
import { DiskSpaceGuard, type FileSystem } from "../../../lib/platform/index.ts";
import { readRangeAroundBadBlocks } from "../read-errors.ts";
import {
  CIPHERTEXT_BLOCK_BYTES,
  DataKeyring,
  ENCRYPTED_FILE_HEADER_BYTES,
  PLAINTEXT_BLOCK_BYTES,
  readEncryptionKeyId,
} from "./data-keys.ts";
import { EncryptingWriter } from "./encrypting-writer.ts";
import type { MasterKey } from "./master-key.ts";
import {
  type KeyProtection,
  readWrappedDataKeys,
  unwrapKeys,
  wrapKey,
  writeWrappedDataKeys,
} from "./stored-keys.ts";

/** These files are read without authentication, so their location does not matter. */
const LOCATION = "damaged";
const READ_BYTES = 16 * PLAINTEXT_BLOCK_BYTES;

/** Returns the plaintext from `start` up to `end` or the end of the file. */
export type RangeReader = (start: number, end: number) => Promise<Buffer>;

/**
 * Returns a reader of the file's plaintext. It decrypts without authentication, so a damaged bit of
 * ciphertext changes only the same bit of plaintext.
 */
export async function openDamagedFile(
  files: FileSystem,
  path: string,
  keys: DataKeyring,
): Promise<RangeReader> {
  const readStored: RangeReader = (start, end) => readRangeAroundBadBlocks(files, path, start, end);
  const header = await readStored(0, ENCRYPTED_FILE_HEADER_BYTES);
  if (readEncryptionKeyId(header) === 0) return readStored;
  const locate = (number: number): number => header.length + number * CIPHERTEXT_BLOCK_BYTES;
  return async (start, end) => {
    const first = Math.floor(start / PLAINTEXT_BLOCK_BYTES);
    const stored = await readStored(locate(first), locate(Math.ceil(end / PLAINTEXT_BLOCK_BYTES)));
    const parts: Buffer[] = [];
    for (let at = 0; at < stored.length; at += CIPHERTEXT_BLOCK_BYTES) {
      const block = stored.subarray(at, at + CIPHERTEXT_BLOCK_BYTES);
      parts.push(keys.openDamagedBlock(header, first + parts.length, block) ?? Buffer.alloc(0));
    }
    const offset = first * PLAINTEXT_BLOCK_BYTES;
    return Buffer.concat(parts).subarray(start - offset, end - offset);
  };
}

/** Rewrites a file with the keyring's current key, or as plain text if it has none. */
export async function reencryptDamagedFile(
  files: FileSystem,
  path: string,
  keys: DataKeyring,
): Promise<void> {
  const read = await openDamagedFile(files, path, keys);
  const temporary = `${path}.new`;
  const cipher = keys.newFile();
  const guard = new DiskSpaceGuard({ files, directory: dirname(path) });
  const file = guard.wrap(await files.create(temporary));
  try {
    const writer = cipher
      ? new EncryptingWriter(file, (bytes) => cipher.seal(LOCATION, bytes))
      : file;
    try {
      if (cipher !== undefined) await file.write(cipher.header);
      for (let at = 0, isLast = false; !isLast; at += READ_BYTES) {
        const bytes = await read(at, at + READ_BYTES);
        await writer.write(bytes);
        isLast = bytes.length < READ_BYTES;
      }
      await writer.sync();
    } finally {
      await writer.close();
    }
    await files.rename(temporary, path);
  } finally {
    await files.remove(temporary);
  }
}

/**
 * Encrypts the plain files of a set in `raft/damaged`, with a data key of its own. Returns false if
 * the set has keys that `master` does not open.
 */
export async function encryptSetAside(
  files: FileSystem,
  setPath: string,
  { holder, master }: { readonly holder: KeyProtection; readonly master: MasterKey },
): Promise<boolean> {
  const stored = await readWrappedDataKeys(files, setPath);
  const plain = new Map(stored && unwrapKeys(stored, master));
  if (stored !== undefined && plain.size === 0) return false;
  if (stored?.complete === true && stored.current !== 0) return true;
  const current = stored?.current || Math.max(0, ...plain.keys()) + 1;
  if (!plain.has(current)) plain.set(current, randomBytes(32));
  const wrapped = new Map(
    [...plain].map(([number, key]) => [number, wrapKey(master, number, key)]),
  );
  const saveKeys = (complete: boolean): Promise<void> =>
    writeWrappedDataKeys(files, setPath, { holder, current, complete, keys: wrapped });
  await saveKeys(false);
  const keys = new DataKeyring();
  keys.replace(plain, current);
  for (const path of await listDataFiles(files, join(setPath, "raft"))) {
    const header = await readRangeAroundBadBlocks(files, path, 0, ENCRYPTED_FILE_HEADER_BYTES);
    if (readEncryptionKeyId(header) === 0) await reencryptDamagedFile(files, path, keys);
  }
  await saveKeys(true);
  return true;
}

/** Lists the files of the log and the snapshots, without the copies of an interrupted rewrite. */
async function listDataFiles(files: FileSystem, raftDir: string): Promise<string[]> {
  const list = async (directory: string): Promise<string[]> =>
    (await files.list(directory)).map((name) => join(directory, name));
  const snapshots = await list(join(raftDir, "snapshots"));
  const directories = [join(raftDir, "log"), join(raftDir, "log.new"), ...snapshots];
  const torn = (await files.list(raftDir)).filter((name) => name.startsWith("torn-"));
  const paths = (await Promise.all(directories.map(list))).flat();
  return [...paths, ...torn.map((name) => join(raftDir, name))].filter(
    (path) => !path.endsWith(".new"),
  );
}
