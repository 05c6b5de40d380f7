import type { FileSystem } from "../../lib/platform/index.ts";
import { assertNever } from "../../lib/util/assert.ts";
import { BadRequestError, getErrorMessage } from "../../lib/util/errors.ts";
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
    return this.#write();
  }

  async #write(): Promise<string | undefined> {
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
