import { createCipheriv, createDecipheriv, randomBytes } from "node:crypto";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import type { FileSystem } from "../../../lib/platform/index.ts";
import { getErrorMessage, ignoreOperationalError } from "../../../lib/util/errors.ts";
import { CorruptError } from "../errors.ts";
import { FormatVersionFile } from "../format.ts";
import { readAroundBadBlocks, readWholeFile } from "../read-errors.ts";
import type { MasterKey } from "./master-key.ts";

/**
 * How the data keys are protected: by the key file or by the swarm's unlock key. `anybody` means
 * that they are unprotected, which is the case while the data directory is being decrypted.
 */
export type KeyProtection = "key-file" | "unlock-key" | "anybody";

/** The contents of `encryption.json`: the data keys, each wrapped with the master key. */
export interface WrappedDataKeys {
  readonly holder: KeyProtection;
  /** ID of the encryption key for new data, or 0 if new data is not encrypted. */
  readonly current: number;
  /** Whether all data uses the current key. If false, re-encryption is still pending. */
  readonly complete: boolean;
  /**
   * The wrapped data keys (nonce, ciphertext and tag), by key number. If `holder` is `anybody`, the
   * keys are stored in plaintext.
   */
  readonly keys: ReadonlyMap<number, Buffer>;
}

/** Both files have the same content. Earlier versions use only the first. */
export const KEY_FILES = ["encryption.json", "encryption-copy.json"] as const;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;

/**
 * Reads the stored keys, or returns `undefined` if the directory is not encrypted. Rejects with
 * code `corrupt` if neither file is intact.
 */
export async function readWrappedDataKeys(
  files: FileSystem,
  dataDir: string,
): Promise<WrappedDataKeys | undefined> {
  const readCopy = (): ReturnType<typeof readKeyFile> =>
    readKeyFile(files, join(dataDir, KEY_FILES[1]));
  const stored = await readKeyFile(files, join(dataDir, KEY_FILES[0])).catch(
    async (error: unknown) => {
      const copy = error instanceof CorruptError ? await readCopy() : undefined;
      if (copy === undefined) throw error;
      return copy;
    },
  );
  if (stored !== undefined) return stored;
  // An earlier version leaves the copy behind when it decrypts the directory.
  const format = await new FormatVersionFile(files, dataDir).read().catch(ignoreOperationalError);
  return format?.encrypted === false ? undefined : readCopy();
}

async function readKeyFile(files: FileSystem, path: string): Promise<WrappedDataKeys | undefined> {
  const content = await readWholeFile(files, path);
  if (content === undefined) return undefined;
  try {
    return decode(JSON.parse(content.toString("utf8")));
  } catch (error) {
    throw new CorruptError(path, getErrorMessage(error), { cause: error });
  }
}

/** Writes the stored keys, or deletes both files if `stored` is `undefined`. */
export async function writeWrappedDataKeys(
  files: FileSystem,
  dataDir: string,
  stored: WrappedDataKeys | undefined,
): Promise<void> {
  for (const name of KEY_FILES.toReversed()) {
    const path = join(dataDir, name);
    if (stored === undefined) await files.remove(path);
    else await files.replace(path, encodeWrappedDataKeys(stored));
  }
}

/**
 * Puts the data keys of a directory under another master key, without touching its data. Does
 * nothing if the directory has no keys that `previous` opens.
 */
export async function rewrapDataKeys(
  files: FileSystem,
  directory: string,
  previous: MasterKey | undefined,
  { holder, master }: { readonly holder: KeyProtection; readonly master: MasterKey },
): Promise<void> {
  const stored = await readWrappedDataKeys(files, directory);
  const plain = stored && unwrapKeys(stored, previous);
  if (stored === undefined || plain === undefined) return;
  const keys = new Map([...plain].map(([number, key]) => [number, wrapKey(master, number, key)]));
  await writeWrappedDataKeys(files, directory, { ...stored, holder, keys });
}

/** Reports whether both files hold exactly these keys. */
export async function areKeyFilesCurrent(
  files: FileSystem,
  dataDir: string,
  stored: WrappedDataKeys,
): Promise<boolean> {
  const expected = encodeWrappedDataKeys(stored);
  for (const name of KEY_FILES)
    if (!(await readAroundBadBlocks(files, join(dataDir, name)))?.equals(expected)) return false;
  return true;
}

function encodeWrappedDataKeys(stored: WrappedDataKeys): Buffer {
  const keys = Object.fromEntries(
    [...stored.keys].map(([number, key]) => [number, key.toString("base64")]),
  );
  const { holder, current, complete } = stored;
  const fields = { holder, current, complete, keys };
  return Buffer.from(`${JSON.stringify({ ...fields, checksum: crc32(JSON.stringify(fields)) })}\n`);
}

export function wrapKey(master: MasterKey, number: number, key: Buffer): Buffer {
  const nonce = randomBytes(NONCE_BYTES);
  const cipher = createCipheriv("aes-256-gcm", master, nonce).setAAD(buildAad(number));
  return Buffer.concat([nonce, cipher.update(key), cipher.final(), cipher.getAuthTag()]);
}

/** Unwraps the data keys. Returns `undefined` if they were wrapped with another master key. */
export function unwrapKeys(
  { holder, keys }: WrappedDataKeys,
  master: MasterKey | undefined,
): ReadonlyMap<number, Buffer> | undefined {
  if ((holder === "anybody") !== (master === undefined)) return undefined;
  const plain = new Map<number, Buffer>();
  for (const [number, key] of keys) {
    const opened = master === undefined ? key : unwrapKey(master, number, key);
    if (opened === undefined) return undefined;
    plain.set(number, opened);
  }
  return plain;
}

/** Unwraps a data key. Returns `undefined` if it was wrapped with another master key. */
export function unwrapKey(master: MasterKey, number: number, wrapped: Buffer): Buffer | undefined {
  const end = wrapped.length - TAG_BYTES;
  const decipher = createDecipheriv("aes-256-gcm", master, wrapped.subarray(0, NONCE_BYTES), {
    authTagLength: TAG_BYTES,
  });
  decipher.setAAD(buildAad(number)).setAuthTag(wrapped.subarray(end));
  try {
    return Buffer.concat([decipher.update(wrapped.subarray(NONCE_BYTES, end)), decipher.final()]);
  } catch {
    return undefined; // authentication failed
  }
}

function buildAad(number: number): Buffer {
  return Buffer.from(`data key ${number}`);
}

function decode(json: unknown): WrappedDataKeys {
  if (typeof json !== "object" || json === null) throw new Error("it is not an object");
  const { checksum, ...fields } = json as Readonly<Record<string, unknown>>;
  if (checksum !== undefined && checksum !== crc32(JSON.stringify(fields)))
    throw new Error("it fails its checksum");
  const { holder, current, complete, keys } = fields;
  if (holder !== "key-file" && holder !== "unlock-key" && holder !== "anybody")
    throw new Error("its key holder is missing or invalid");
  if (typeof current !== "number" || typeof keys !== "object" || keys === null)
    throw new Error("it holds no keys");
  const all = new Map<number, Buffer>();
  for (const [number, key] of Object.entries(keys)) {
    const bytes = Buffer.from(String(key), "base64");
    if (!/^[1-9]\d{0,8}$/.test(number) || bytes.length < NONCE_BYTES + TAG_BYTES)
      throw new Error(`key ${number} is malformed`);
    all.set(Number(number), bytes);
  }
  if (current !== 0 && !all.has(current)) throw new Error(`key ${current} is missing`);
  return { holder, current, complete: complete === true, keys: all };
}
