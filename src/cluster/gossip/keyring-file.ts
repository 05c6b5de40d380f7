import { dirname } from "node:path";
import type { FileSystem } from "../../lib/platform/index.ts";
import { decodeText } from "../../lib/util/encoding/text-file.ts";
import { getErrorMessage, KvorumError } from "../../lib/util/errors.ts";
import { validateGossipKey } from "./keyring.ts";

/**
 * Reads a keyring file, primary key first. Returns `undefined` if it does not exist, and rejects
 * with code `config` if it is invalid.
 */
export async function readKeyringFile(
  files: FileSystem,
  path: string,
): Promise<readonly Uint8Array[] | undefined> {
  const content = await files.read(path);
  if (content === undefined) return undefined;
  try {
    const list: unknown = JSON.parse(decodeText(content, path));
    if (
      !Array.isArray(list) ||
      list.length === 0 ||
      !list.every((each) => typeof each === "string")
    )
      throw new TypeError("it is not a list of keys");
    return list.map(decodeGossipKey);
  } catch (error) {
    throw new KvorumError("config", `Cannot read keyring "${path}": ${getErrorMessage(error)}`, {
      cause: error,
    });
  }
}

/**
 * Loads the gossip keys from the keyring file. If the file does not exist, creates it from the key
 * in the `encrypt` setting. Returns `undefined` if encryption is off.
 */
export async function loadInitialGossipKeys(
  files: FileSystem,
  options: { readonly path?: string | undefined; readonly encrypt?: string | undefined },
): Promise<readonly Uint8Array[] | undefined> {
  const { path, encrypt } = options;
  const stored = path === undefined ? undefined : await readKeyringFile(files, path);
  if (stored !== undefined || encrypt === undefined || encrypt === "") return stored;
  const key = decodeGossipKey(encrypt);
  if (path === undefined) return [key];
  await files.makeDirectory(dirname(path), { private: true });
  await files.replace(path, Buffer.from(`${JSON.stringify([encrypt])}\n`));
  return [key];
}

/** Decodes a base64 key. Throws an error with code `bad-request` if it is invalid. */
function decodeGossipKey(text: string): Uint8Array {
  const key = Uint8Array.from(Buffer.from(text, "base64"));
  validateGossipKey(key);
  return key;
}
