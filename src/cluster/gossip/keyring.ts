import { dirname } from "node:path";
import type { FileSystem } from "../../lib/platform/index.ts";
import { assertNever } from "../../lib/util/assert.ts";
import { decodeText } from "../../lib/util/encoding/text-file.ts";
import { BadRequestError, getErrorMessage, KvorumError, wrapError } from "../../lib/util/errors.ts";
import type { EncryptionSettings } from "./types.ts";
import { ENCRYPTION_OVERHEAD_BYTES, isValidGossipKey } from "./wire/encryption.ts";
import type { DecryptionParams, EncryptionParams } from "./wire/envelope.ts";

export type KeyringChangeKind = "install" | "use" | "remove";

/**
 * This node's gossip encryption keys, primary first. The primary key encrypts; any key may decrypt.
 */
export class Keyring {
  readonly #settings: EncryptionSettings | undefined;
  readonly #files: FileSystem;
  readonly #nonce: () => Uint8Array;
  #keys: readonly Uint8Array[];
  #writing: Promise<void> = Promise.resolve();

  constructor(
    settings: EncryptionSettings | undefined,
    deps: { readonly files: FileSystem; readonly nonce: () => Uint8Array },
  ) {
    if (settings !== undefined && settings.keys.length === 0)
      throw new BadRequestError("Cannot encrypt gossip: there is no key");
    for (const key of settings?.keys ?? []) validateGossipKey(key);
    this.#settings = settings;
    this.#files = deps.files;
    this.#nonce = deps.nonce;
    this.#keys = settings?.keys ?? [];
  }

  get encrypted(): boolean {
    return this.#keys.length > 0;
  }

  /** The keys in base64, primary first. */
  get list(): readonly string[] {
    return this.#keys.map((key) => Buffer.from(key).toString("base64"));
  }

  get decryption(): DecryptionParams {
    return { keys: this.#keys, verify: this.#settings?.verifyIncoming ?? true };
  }

  /** Encryption parameters for outgoing messages, or `undefined` to send plaintext. */
  get encryption(): EncryptionParams | undefined {
    const key = this.#keys[0];
    return key === undefined || this.#settings?.verifyOutgoing === false
      ? undefined
      : { key, nonce: this.#nonce };
  }

  /** Encryption overhead per datagram. */
  get reservedBytes(): number {
    return this.encryption === undefined ? 0 : ENCRYPTION_OVERHEAD_BYTES;
  }

  /**
   * Applies and persists a key change. Returns an error message matching Serf's, or `undefined` on
   * success.
   */
  async change(change: KeyringChangeKind, key: Uint8Array): Promise<string | undefined> {
    if (!this.encrypted) return "No keyring to modify (encryption not enabled)";
    if (!isValidGossipKey(key)) return "key size must be 16, 24 or 32 bytes";
    const existing = this.#keys.find((each) => same(each, key));
    const others = this.#keys.filter((each) => each !== existing);
    switch (change) {
      case "install":
        if (existing === undefined) this.#keys = [...this.#keys, key];
        break;
      case "use":
        if (existing === undefined) return "Requested key is not in the keyring";
        this.#keys = [existing, ...others];
        break;
      case "remove":
        if (existing !== undefined && existing === this.#keys[0])
          return "Removing the primary key is not allowed";
        this.#keys = others;
        break;
      default:
        assertNever(change);
    }
    return this.#commit();
  }

  /** See `GossipService.replaceOwnKeys`. */
  async replace(keys: readonly string[]): Promise<void> {
    if (!this.encrypted || keys.length === 0) return;
    this.#keys = keys.map(decodeGossipKey);
    const failure = await this.#commit();
    if (failure !== undefined) throw new KvorumError("disk", failure);
  }

  /** Announces and persists the changed keys. Returns an error message if the write fails. */
  async #commit(): Promise<string | undefined> {
    this.#settings?.onChange?.(this.#keys);
    const file = this.#settings?.file;
    if (file === undefined) return undefined;
    const content = Buffer.from(`${JSON.stringify(this.list, undefined, 2)}\n`);
    const writing = this.#writing.then(() => this.#files.replace(file, content));
    // Ignore a failure in this promise chain so that later writes still run. The code below returns
    // the error to the caller.
    this.#writing = writing.catch(() => {});
    try {
      await writing;
      return undefined;
    } catch (error) {
      return `Cannot write keyring file: ${getErrorMessage(error)}`;
    }
  }
}

/** Throws an error with code `bad-request` if the key has an invalid length. */
export function validateGossipKey(key: Uint8Array): void {
  if (!isValidGossipKey(key))
    throw new BadRequestError(
      `Cannot use gossip key: it has ${key.length} bytes, not 16, 24 or 32`,
    );
}

function same(a: Uint8Array, b: Uint8Array): boolean {
  return Buffer.from(a).equals(b);
}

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
    throw wrapError("config", `Cannot read keyring "${path}"`, error);
  }
}

export interface GossipKeySource {
  /** The keyring file, if the keys are persisted. */
  readonly path?: string | undefined;
  /** The `encrypt` setting, which applies until the file exists. */
  readonly encrypt?: string | undefined;
}

/** Returns the gossip keys, primary first, or `undefined` if encryption is off. */
export async function readGossipKeys(
  files: FileSystem,
  { path, encrypt }: GossipKeySource,
): Promise<readonly Uint8Array[] | undefined> {
  const stored = path === undefined ? undefined : await readKeyringFile(files, path);
  return stored ?? (encrypt ? [decodeGossipKey(encrypt)] : undefined);
}

/** Like `readGossipKeys`, and creates the keyring file if it does not exist. */
export async function loadInitialGossipKeys(
  files: FileSystem,
  source: GossipKeySource,
): Promise<readonly Uint8Array[] | undefined> {
  const { path, encrypt } = source;
  const keys = await readGossipKeys(files, source);
  if (keys === undefined || path === undefined || (await files.read(path)) !== undefined)
    return keys;
  await files.makeDirectory(dirname(path), { private: true });
  await files.replace(path, Buffer.from(`${JSON.stringify([encrypt])}\n`));
  return keys;
}

/** Decodes a base64 key. Throws an error with code `bad-request` if it is invalid. */
function decodeGossipKey(text: string): Uint8Array {
  const key = Uint8Array.from(Buffer.from(text, "base64"));
  validateGossipKey(key);
  return key;
}
