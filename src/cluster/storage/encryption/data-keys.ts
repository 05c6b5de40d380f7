import {
  createCipheriv,
  createDecipheriv,
  createSecretKey,
  hkdfSync,
  type KeyObject,
  randomBytes,
} from "node:crypto";
import { assert } from "../../../lib/util/assert.ts";

/*
 * Record: ff "KV1" | key number u32 | salt (16 bytes) | counter u48 | ciphertext | tag (16 bytes)
 *
 * File: ff "KV2" | key number u32 | salt (16 bytes) | blocks, each ciphertext and tag. Only the
 * last block is shorter than `PLAINTEXT_BLOCK_BYTES`.
 *
 * The cipher is AES-256-GCM, with a key derived from the data key and the salt (HKDF, RFC 5869).
 * Each process and each file gets a random salt and a counter that starts at 0, so a nonce is never
 * reused, even if a copy of the data directory is written to. A record's location, and a block's
 * location and number, are authenticated.
 */

const RECORD_MAGIC = Buffer.from([0xff, 0x4b, 0x56, 0x31]);
/** The magic bytes, followed by the high bytes of the key number. */
const RECORD_START = Buffer.concat([RECORD_MAGIC, Buffer.alloc(2)]);
const FILE_MAGIC = Buffer.from([0xff, 0x4b, 0x56, 0x32]);
const SALT_BYTES = 16;
const TAG_BYTES = 16;
const NONCE_BYTES = 12;
const COUNTER_OFFSET = 24;
const RECORD_HEADER_BYTES = 30;
export const ENCRYPTED_FILE_HEADER_BYTES = 24;
export const PLAINTEXT_BLOCK_BYTES = 64 * 1024;
export const CIPHERTEXT_BLOCK_BYTES = PLAINTEXT_BLOCK_BYTES + TAG_BYTES;
/**
 * Maximum number of cached derived keys. Reading the log requires one derived key for each process
 * run that wrote to the log.
 */
const MAX_DERIVED_KEYS = 256;

/** Returns the number of the key that encrypted the bytes, or 0 for plaintext. */
export function readEncryptionKeyId(bytes: Uint8Array): number {
  const headerBytes = Math.min(bytes.length, ENCRYPTED_FILE_HEADER_BYTES);
  const start = Buffer.from(bytes.buffer, bytes.byteOffset, headerBytes);
  const isEncrypted =
    start.length === ENCRYPTED_FILE_HEADER_BYTES &&
    (start.subarray(0, 4).equals(RECORD_MAGIC) || start.subarray(0, 4).equals(FILE_MAGIC));
  return isEncrypted ? start.readUInt32BE(4) : 0;
}

/** Returns whether the bytes contain the header of an encrypted record. */
export function containsEncryptedRecord(bytes: Buffer): boolean {
  return bytes.includes(RECORD_START);
}

/** Returns the plaintext size of an encrypted file of this size. */
export function getPlaintextSize(storedBytes: number): number {
  const body = storedBytes - ENCRYPTED_FILE_HEADER_BYTES;
  return Math.max(
    0,
    body - TAG_BYTES * (1 + Math.floor((body - TAG_BYTES) / CIPHERTEXT_BLOCK_BYTES)),
  );
}

/** Encrypts and decrypts records and files with a set of numbered data keys. */
export class DataKeyring {
  #keys: ReadonlyMap<number, Buffer> = new Map();
  readonly #derived = new Map<string, KeyObject>();
  #writing:
    | { readonly number: number; readonly header: Buffer; readonly key: KeyObject }
    | undefined;
  #count = 0;

  /** ID of the key that encrypts new records, or 0 if new records are not encrypted. */
  get current(): number {
    return this.#writing?.number ?? 0;
  }

  get isEmpty(): boolean {
    return this.#keys.size === 0;
  }

  has(number: number): boolean {
    return this.#keys.has(number);
  }

  /** Replaces the key set and selects the key for writing. */
  replace(keys: ReadonlyMap<number, Buffer>, writing: number): void {
    this.#keys = keys;
    if (writing === this.current) return;
    const header = buildHeader(RECORD_MAGIC, writing);
    const key = writing === 0 ? undefined : this.#derive(header);
    assert(writing === 0 || key !== undefined, "the write key is in the key set");
    this.#writing = key && { number: writing, header, key };
    this.#count = 0;
  }

  /**
   * Encrypts a record, binding it to its location. Returns it unchanged if there is no write key.
   */
  seal(location: string, bytes: Buffer): Buffer {
    if (this.#writing === undefined) return bytes;
    const { header, key } = this.#writing;
    const sealed = Buffer.allocUnsafe(RECORD_HEADER_BYTES + bytes.length + TAG_BYTES);
    sealed.set(header, 0);
    const count = this.#count++;
    sealed.writeUIntBE(count, COUNTER_OFFSET, 6);
    encrypt(key, { count, location, into: sealed.subarray(RECORD_HEADER_BYTES) }, bytes);
    return sealed;
  }

  /**
   * Decrypts a record, or returns plaintext unchanged. Returns `undefined` if the record was
   * modified, belongs to another location or needs an unknown key.
   */
  open(location: string, bytes: Buffer): Buffer | undefined {
    if (readEncryptionKeyId(bytes) === 0 || !bytes.subarray(0, 4).equals(RECORD_MAGIC))
      return bytes;
    if (bytes.length < RECORD_HEADER_BYTES + TAG_BYTES) return undefined;
    const key = this.#derive(bytes);
    return (
      key &&
      decrypt(
        key,
        { count: bytes.readUIntBE(COUNTER_OFFSET, 6), location },
        bytes.subarray(RECORD_HEADER_BYTES),
      )
    );
  }

  /**
   * Returns the header and block encryptor for a new file, or `undefined` if it is to be plaintext.
   */
  newFile():
    | { readonly header: Buffer; readonly seal: (location: string, bytes: Uint8Array) => Buffer }
    | undefined {
    const header = buildHeader(FILE_MAGIC, this.current);
    const key = this.#derive(header);
    if (key === undefined) return undefined;
    let count = 0;
    const seal = (location: string, bytes: Uint8Array): Buffer => {
      const into = Buffer.allocUnsafe(bytes.length + TAG_BYTES);
      encrypt(key, { count: count++, location, into }, bytes);
      return into;
    };
    return { header, seal };
  }

  /**
   * Decrypts one block of an encrypted file. Returns `undefined` if the block was modified, belongs
   * to another location or needs an unknown key.
   */
  openBlock(
    header: Buffer,
    at: { readonly location: string; readonly number: number },
    stored: Buffer,
  ): Buffer | undefined {
    const key = this.#derive(header);
    return key && decrypt(key, { count: at.number, location: at.location }, stored);
  }

  /** Decrypts a block without authenticating it. The caller must verify the result. */
  openDamagedBlock(header: Buffer, number: number, stored: Buffer): Buffer | undefined {
    const key = this.#derive(header);
    const ciphertext = stored.subarray(0, -TAG_BYTES);
    return key && createDecipheriv("aes-256-gcm", key, buildNonce(number)).update(ciphertext);
  }

  /**
   * Decrypts every record that starts in these bytes, without authenticating it. Each result runs on
   * to the next record, and so ends with garbage.
   */
  *openDamagedRecords(bytes: Buffer): Generator<Buffer> {
    for (let at = bytes.indexOf(RECORD_START); at >= 0; ) {
      const next = bytes.indexOf(RECORD_START, at + 1);
      const record = bytes.subarray(at, next < 0 ? undefined : next);
      at = next;
      if (record.length < RECORD_HEADER_BYTES) continue;
      const count = record.readUIntBE(COUNTER_OFFSET, 6);
      const plain = this.openDamagedBlock(record, count, record.subarray(RECORD_HEADER_BYTES));
      if (plain !== undefined) yield plain;
    }
  }

  /** Derives the key for a header, or returns `undefined` if its data key is unknown. */
  #derive(header: Buffer): KeyObject | undefined {
    const id = header.toString("latin1", 0, ENCRYPTED_FILE_HEADER_BYTES);
    const cached = this.#derived.get(id);
    if (cached !== undefined) return cached;
    const secret = this.#keys.get(header.readUInt32BE(4));
    if (secret === undefined) return undefined;
    const key = createSecretKey(
      Buffer.from(
        hkdfSync("sha256", secret, header.subarray(8, 8 + SALT_BYTES), header.subarray(0, 4), 32),
      ),
    );
    if (this.#derived.size >= MAX_DERIVED_KEYS) this.#derived.clear();
    this.#derived.set(id, key);
    return key;
  }
}

interface CipherPosition {
  readonly count: number;
  readonly location: string;
}

function buildHeader(magic: Buffer, number: number): Buffer {
  const header = Buffer.concat([magic, Buffer.alloc(4), randomBytes(SALT_BYTES)]);
  header.writeUInt32BE(number, 4);
  return header;
}

function buildNonce(count: number): Buffer {
  const nonce = Buffer.alloc(NONCE_BYTES);
  nonce.writeUIntBE(count, NONCE_BYTES - 6, 6);
  return nonce;
}

function encrypt(
  key: KeyObject,
  { count, location, into }: CipherPosition & { readonly into: Buffer },
  bytes: Uint8Array,
): void {
  const cipher = createCipheriv("aes-256-gcm", key, buildNonce(count));
  cipher.setAAD(Buffer.from(location));
  into.set(cipher.update(bytes), 0);
  cipher.final();
  into.set(cipher.getAuthTag(), bytes.length);
}

function decrypt(
  key: KeyObject,
  { count, location }: CipherPosition,
  stored: Buffer,
): Buffer | undefined {
  if (stored.length < TAG_BYTES) return undefined;
  const decipher = createDecipheriv("aes-256-gcm", key, buildNonce(count), {
    authTagLength: TAG_BYTES,
  });
  decipher.setAAD(Buffer.from(location));
  decipher.setAuthTag(stored.subarray(stored.length - TAG_BYTES));
  const bytes = decipher.update(stored.subarray(0, stored.length - TAG_BYTES));
  try {
    decipher.final();
    return bytes;
  } catch {
    return undefined; // authentication failed
  }
}
