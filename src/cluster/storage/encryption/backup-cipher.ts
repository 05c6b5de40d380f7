import { createCipheriv, createDecipheriv, type DecipherGCM, randomBytes } from "node:crypto";
import { KvorumError } from "../../../lib/util/errors.ts";
import type { MasterKey } from "./master-key.ts";
import { unwrapKey, wrapKey } from "./stored-keys.ts";

// An encrypted backup has four parts: a magic string, a random file key wrapped with the master
// key, the archive encrypted with AES-256-GCM, and the authentication tag. Only the master key is
// needed to decrypt a backup, so it can be restored on any machine.
const MAGIC = Buffer.from("KVORUM-BACKUP-1\n");
const KEY_BYTES = 32;
const TAG_BYTES = 16;
/** A file key encrypts only one message, so the nonce can be constant. */
const NONCE = Buffer.alloc(12);
const HEADER_BYTES = MAGIC.length + NONCE.length + KEY_BYTES + TAG_BYTES;
/**
 * The key number used when wrapping a backup's file key. Data keys are numbered from 1, so using 0
 * ensures that a file key cannot be mistaken for a data key.
 */
const FILE_KEY_NUMBER = 0;

type Chunks = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

/**
 * Returns a new file key, followed by its wrapped form. Its holder can write one backup that
 * `master` decrypts, without knowing `master`.
 */
export function createFileKey(master: MasterKey): Buffer {
  const key = randomBytes(KEY_BYTES);
  return Buffer.concat([key, wrapKey(master, FILE_KEY_NUMBER, key)]);
}

export function encryptBackup(chunks: Chunks, master: MasterKey): AsyncGenerator<Uint8Array> {
  return encryptWithFileKey(chunks, createFileKey(master));
}

export async function* encryptWithFileKey(
  chunks: Chunks,
  fileKey: Buffer,
): AsyncGenerator<Uint8Array> {
  const cipher = createCipheriv("aes-256-gcm", fileKey.subarray(0, KEY_BYTES), NONCE);
  let header = Buffer.concat([MAGIC, fileKey.subarray(KEY_BYTES)]);
  // Yield the header inside the loop, together with the first chunk. If the caller stopped
  // iterating before the loop had started, the `chunks` iterator would never be closed.
  for await (const chunk of chunks) {
    yield Buffer.concat([header, cipher.update(chunk)]);
    header = Buffer.alloc(0);
  }
  yield Buffer.concat([header, cipher.final(), cipher.getAuthTag()]);
}

/**
 * Decrypts a backup. An unencrypted backup is passed through unchanged. The output is not
 * authenticated until the stream has ended. Throws an error with code `config` if no key can
 * decrypt the backup, or `corrupt` if the backup is damaged.
 */
export function decryptBackup(
  chunks: Chunks,
  masters: readonly MasterKey[],
): AsyncGenerator<Uint8Array> {
  return decrypt(chunks, (wrapped) => unwrapFileKey(wrapped, masters));
}

/** Like `decryptBackup`, for the writer of a backup, which knows its file key. */
export function decryptWithFileKey(chunks: Chunks, fileKey: Buffer): AsyncGenerator<Uint8Array> {
  return decrypt(chunks, () => fileKey.subarray(0, KEY_BYTES));
}

async function* decrypt(
  chunks: Chunks,
  getKey: (wrapped: Buffer) => Buffer,
): AsyncGenerator<Uint8Array> {
  let pending = Buffer.alloc(0);
  let decipher: DecipherGCM | undefined;
  let isPlain = false;
  for await (const chunk of chunks) {
    pending = Buffer.concat([pending, chunk]);
    if (decipher === undefined && !isPlain) {
      if (pending.length < HEADER_BYTES) continue;
      isPlain = !pending.subarray(0, MAGIC.length).equals(MAGIC);
      if (!isPlain) {
        const key = getKey(pending.subarray(MAGIC.length, HEADER_BYTES));
        decipher = createDecipheriv("aes-256-gcm", key, NONCE, { authTagLength: TAG_BYTES });
        pending = pending.subarray(HEADER_BYTES);
      }
    }
    const end = isPlain ? pending.length : Math.max(0, pending.length - TAG_BYTES);
    yield decipher?.update(pending.subarray(0, end)) ?? pending;
    pending = pending.subarray(end);
  }
  try {
    yield decipher?.setAuthTag(pending).final() ?? pending;
  } catch (cause) {
    throw new KvorumError("corrupt", "the encrypted backup is damaged or incomplete", { cause });
  }
}

function unwrapFileKey(wrapped: Buffer, masters: readonly MasterKey[]): Buffer {
  const key = masters
    .map((master) => unwrapKey(master, FILE_KEY_NUMBER, wrapped))
    .find((unwrapped) => unwrapped !== undefined);
  if (key !== undefined) return key;
  const remedy =
    masters.length === 0
      ? "specify -key-file with the data_key_file or unlock key that the cluster had"
      : "no key in the key file can decrypt it. Specify -key-file with the key that the cluster had";
  throw new KvorumError("config", `the backup is encrypted: ${remedy}`);
}
