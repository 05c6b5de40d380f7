import { createCipheriv, createDecipheriv, randomBytes } from "node:crypto";
import { join } from "node:path";
import type { Files } from "../../../lib/platform/index.ts";
import { messageOf } from "../../../lib/util/errors.ts";
import { CorruptError } from "../errors.ts";
import type { MasterKey } from "./master-key.ts";

/**
 * Who can open the data keys: whoever has the key file or the swarm's unlock key, or `anybody`, while the data directory goes back to plain text.
 */
export type Holder = "key-file" | "unlock-key" | "anybody";

/** `encryption.json`: the data keys, each encrypted with the master key. */
export interface StoredKeys {
  readonly holder: Holder;
  /** The number of the key that new data get; 0: none, they are plain text. */
  readonly current: number;
  /** Whether all data have that key; otherwise some are still to be written anew. */
  readonly complete: boolean;
  /** By number: nonce, ciphertext and tag, or the key itself where `anybody` may have it. */
  readonly keys: ReadonlyMap<number, Buffer>;
}

const FILE = "encryption.json";
const NONCE_BYTES = 12;
const TAG_BYTES = 16;

/** `undefined`: nothing is encrypted. Rejects with `corrupt`. */
export async function readStoredKeys(files: Files, folder: string): Promise<StoredKeys | undefined> {
  const path = join(folder, FILE);
  const content = await files.read(path);
  if (content === undefined) return undefined;
  try {
    return decode(JSON.parse(content.toString("utf8")));
  } catch (error) {
    throw new CorruptError(path, messageOf(error), { cause: error });
  }
}

/** `undefined`: nothing is encrypted any more. */
export async function writeStoredKeys(files: Files, folder: string, stored: StoredKeys | undefined): Promise<void> {
  const path = join(folder, FILE);
  if (stored === undefined) return files.remove(path);
  const keys = Object.fromEntries([...stored.keys].map(([number, key]) => [number, key.toString("base64")]));
  await files.replace(path, Buffer.from(`${JSON.stringify({ ...stored, keys })}\n`));
}

export function wrapKey(master: MasterKey, number: number, key: Buffer): Buffer {
  const nonce = randomBytes(NONCE_BYTES);
  const cipher = createCipheriv("aes-256-gcm", master, nonce).setAAD(placeOf(number));
  return Buffer.concat([nonce, cipher.update(key), cipher.final(), cipher.getAuthTag()]);
}

/** `undefined`: it was encrypted with another master key. */
export function unwrapKey(master: MasterKey, number: number, wrapped: Buffer): Buffer | undefined {
  const end = wrapped.length - TAG_BYTES;
  const decipher = createDecipheriv("aes-256-gcm", master, wrapped.subarray(0, NONCE_BYTES), { authTagLength: TAG_BYTES });
  decipher.setAAD(placeOf(number)).setAuthTag(wrapped.subarray(end));
  try {
    return Buffer.concat([decipher.update(wrapped.subarray(NONCE_BYTES, end)), decipher.final()]);
  } catch {
    return undefined; // the tag does not fit
  }
}

function placeOf(number: number): Buffer {
  return Buffer.from(`data key ${number}`);
}

function decode(json: unknown): StoredKeys {
  if (typeof json !== "object" || json === null) throw new Error("it is not an object");
  const { holder, current, complete, keys } = json as Readonly<Record<string, unknown>>;
  if (holder !== "key-file" && holder !== "unlock-key" && holder !== "anybody") throw new Error("it does not say who can open the keys");
  if (typeof current !== "number" || typeof keys !== "object" || keys === null) throw new Error("it holds no keys");
  const all = new Map<number, Buffer>();
  for (const [number, key] of Object.entries(keys)) {
    const bytes = Buffer.from(String(key), "base64");
    if (!/^[1-9]\d{0,8}$/.test(number) || bytes.length < NONCE_BYTES + TAG_BYTES) throw new Error(`key ${number} is none`);
    all.set(Number(number), bytes);
  }
  if (current !== 0 && !all.has(current)) throw new Error(`key ${current} is missing`);
  return { holder, current, complete: complete === true, keys: all };
}
