import { createCipheriv, createDecipheriv, randomBytes } from "node:crypto";
import { join } from "node:path";
import type { FileSystem } from "../../../lib/platform/index.ts";
import { getErrorMessage } from "../../../lib/util/errors.ts";
import { CorruptError } from "../errors.ts";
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

const FILE = "encryption.json";
const NONCE_BYTES = 12;
const TAG_BYTES = 16;

/**
 * Reads the stored keys, or returns `undefined` if the directory is not encrypted. Rejects with
 * code `corrupt`.
 */
export async function readWrappedDataKeys(
  files: FileSystem,
  dataDir: string,
): Promise<WrappedDataKeys | undefined> {
  const path = join(dataDir, FILE);
  const content = await files.read(path);
  if (content === undefined) return undefined;
  try {
    return decode(JSON.parse(content.toString("utf8")));
  } catch (error) {
    throw new CorruptError(path, getErrorMessage(error), { cause: error });
  }
}

/** Writes the stored keys, or deletes the file if `stored` is `undefined`. */
export async function writeWrappedDataKeys(
  files: FileSystem,
  dataDir: string,
  stored: WrappedDataKeys | undefined,
): Promise<void> {
  const path = join(dataDir, FILE);
  if (stored === undefined) return files.remove(path);
  await files.replace(path, encodeWrappedDataKeys(stored));
}

export function encodeWrappedDataKeys(stored: WrappedDataKeys): Buffer {
  const keys = Object.fromEntries(
    [...stored.keys].map(([number, key]) => [number, key.toString("base64")]),
  );
  return Buffer.from(`${JSON.stringify({ ...stored, keys })}\n`);
}

export function wrapKey(master: MasterKey, number: number, key: Buffer): Buffer {
  const nonce = randomBytes(NONCE_BYTES);
  const cipher = createCipheriv("aes-256-gcm", master, nonce).setAAD(buildAad(number));
  return Buffer.concat([nonce, cipher.update(key), cipher.final(), cipher.getAuthTag()]);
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
  const { holder, current, complete, keys } = json as Readonly<Record<string, unknown>>;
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
