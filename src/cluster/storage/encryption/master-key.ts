import { createHmac, createSecretKey, type KeyObject } from "node:crypto";
import type { FileSystem } from "../../../lib/platform/index.ts";
import { decodeText } from "../../../lib/util/encoding/text-file.ts";
import { KvorumError } from "../../../lib/util/errors.ts";

/** The operator's key, which is used only to wrap data keys. */
export type MasterKey = KeyObject;

const KEY_BYTES = 32;
const UNLOCK_PREFIX = "SWMKEY-1-";

/**
 * Parses a `kvorum keygen` key or a swarm unlock key. Returns `undefined` if the text is neither.
 */
export function parseMasterKey(text: string): MasterKey | undefined {
  const base64 = text.startsWith(UNLOCK_PREFIX) ? text.slice(UNLOCK_PREFIX.length) : text;
  const bytes = /^[A-Za-z0-9+/]{43}=?$/.test(base64) ? Buffer.from(base64, "base64") : undefined;
  return bytes?.length === KEY_BYTES ? createSecretKey(bytes) : undefined;
}

/** Returns text that is equal for equal keys, and from which the key cannot be derived. */
export function getKeyFingerprint(key: MasterKey): string {
  return createHmac("sha256", key).update("kvorum key fingerprint").digest("base64");
}

/**
 * Reads a key file with one key per line. The first key is used for encryption, and the others only
 * for decryption. Rejects with code `config`; errors never include the file's contents.
 */
export async function readMasterKeys(
  files: Pick<FileSystem, "read">,
  path: string,
): Promise<readonly MasterKey[]> {
  const content = await files.read(path);
  if (content === undefined)
    throw new KvorumError("config", `Cannot read data_key_file "${path}": there is no such file`);
  const keys: MasterKey[] = [];
  for (const [at, line] of decodeText(content, path, { lossy: true }).split("\n").entries()) {
    const text = line.trim();
    if (text === "" || text.startsWith("#")) continue;
    const key = parseMasterKey(text);
    if (key === undefined)
      throw new KvorumError(
        "config",
        `Cannot use data_key_file "${path}": line ${at + 1} is not a valid key; \`kvorum keygen\` prints one`,
      );
    keys.push(key);
  }
  if (keys.length === 0)
    throw new KvorumError(
      "config",
      `Cannot use data_key_file "${path}": it holds no key; \`kvorum keygen\` prints one`,
    );
  return keys;
}
