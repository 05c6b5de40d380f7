import { createSecretKey, type KeyObject } from "node:crypto";
import type { Files } from "../../../lib/platform/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { decodeAsciiText } from "../../../lib/util/text-file.ts";

/** The key that an operator holds. It encrypts data keys and nothing else. */
export type MasterKey = KeyObject;

const KEY_BYTES = 32;
const UNLOCK_PREFIX = "SWMKEY-1-";

/** Reads a key as `kvorum keygen` prints it, or an unlock key of a swarm. `undefined`: it is neither. */
export function parseMasterKey(text: string): MasterKey | undefined {
  const base64 = text.startsWith(UNLOCK_PREFIX) ? text.slice(UNLOCK_PREFIX.length) : text;
  const bytes = /^[A-Za-z0-9+/]{43}=?$/.test(base64) ? Buffer.from(base64, "base64") : undefined;
  return bytes?.length === KEY_BYTES ? createSecretKey(bytes) : undefined;
}

/**
 * The keys in a file, one a line: the first encrypts, the others may only open what they once encrypted. Rejects with `config`, and never shows a line.
 */
export async function readMasterKeys(files: Pick<Files, "read">, path: string): Promise<readonly MasterKey[]> {
  const content = await files.read(path);
  if (content === undefined) throw new KvorumError("config", `Cannot read data_key_file "${path}": there is no such file`);
  const keys: MasterKey[] = [];
  for (const [at, line] of decodeAsciiText(content, path)
    .split(/\r\n|\r|\n/)
    .entries()) {
    const text = line.trim();
    if (text === "" || text.startsWith("#")) continue;
    const key = parseMasterKey(text);
    if (key === undefined) throw new KvorumError("config", `Cannot use data_key_file "${path}": line ${at + 1} is no key; \`kvorum keygen\` prints one`);
    keys.push(key);
  }
  if (keys.length === 0) throw new KvorumError("config", `Cannot use data_key_file "${path}": it holds no key; \`kvorum keygen\` prints one`);
  return keys;
}
