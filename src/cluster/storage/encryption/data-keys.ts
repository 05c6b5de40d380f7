import { createCipheriv, createDecipheriv, createSecretKey, hkdfSync, type KeyObject, randomBytes } from "node:crypto";
import { assert } from "../../../lib/util/assert.ts";

/*
 * A record:  ff "KV1" | number of the data key u32 | salt, 16 bytes | count u48 | ciphertext | tag, 16 bytes
 * A file:    ff "KV2" | number of the data key u32 | salt, 16 bytes | blocks, each ciphertext and tag; only the last is shorter than `FILE_BLOCK_BYTES`
 *
 * AES-256-GCM with a key of its own for each salt, derived from the data key (HKDF, RFC 5869). A salt is drawn at random for each process and each file, and
 * counts from 0: so no nonce comes twice, even when a copy of the data directory is written on. The place of a record, and the place and number of a block,
 * are authenticated with it.
 */

const RECORD = Buffer.from([0xff, 0x4b, 0x56, 0x31]);
const FILE = Buffer.from([0xff, 0x4b, 0x56, 0x32]);
const SALT_BYTES = 16;
const TAG_BYTES = 16;
const NONCE_BYTES = 12;
const COUNT_AT = 24;
const RECORD_HEADER_BYTES = 30;
export const FILE_HEADER_BYTES = 24;
export const FILE_BLOCK_BYTES = 64 * 1024;
export const STORED_BLOCK_BYTES = FILE_BLOCK_BYTES + TAG_BYTES;
/** Derived keys that are remembered: a salt for each start that wrote something of the log. */
const DERIVED_MAX = 256;

/** The number of the key that something was encrypted with; 0: it is plain text. */
export function keyNumberOf(bytes: Uint8Array): number {
  const start = Buffer.from(bytes.buffer, bytes.byteOffset, Math.min(bytes.length, FILE_HEADER_BYTES));
  const isEncrypted = start.length === FILE_HEADER_BYTES && (start.subarray(0, 4).equals(RECORD) || start.subarray(0, 4).equals(FILE));
  return isEncrypted ? start.readUInt32BE(4) : 0;
}

/** Searches for the start of an encrypted record: its marker and the high bytes of a key number. */
export function containsEncryptedRecord(bytes: Buffer): boolean {
  return bytes.includes(Buffer.concat([RECORD, Buffer.alloc(2)]));
}

/** Plain bytes in an encrypted file of this size. */
export function plainSizeOf(storedBytes: number): number {
  const body = storedBytes - FILE_HEADER_BYTES;
  return Math.max(0, body - TAG_BYTES * (1 + Math.floor((body - TAG_BYTES) / STORED_BLOCK_BYTES)));
}

/** Data keys by number, with which records and files are encrypted and decrypted. */
export class DataKeys {
  #keys: ReadonlyMap<number, Buffer> = new Map();
  readonly #derived = new Map<string, KeyObject>();
  #writing: { readonly number: number; readonly header: Buffer; readonly key: KeyObject } | undefined;
  #count = 0;

  /** The key that new records get; 0: they stay plain text. */
  get current(): number {
    return this.#writing?.number ?? 0;
  }

  get isEmpty(): boolean {
    return this.#keys.size === 0;
  }

  /** Takes over which keys there are, and which of them is for writing. */
  replace(keys: ReadonlyMap<number, Buffer>, writing: number): void {
    this.#keys = keys;
    if (writing === this.current) return;
    const header = headerOf(RECORD, writing);
    const key = writing === 0 ? undefined : this.#derive(header);
    assert(writing === 0 || key !== undefined, "the key for writing is among the keys");
    this.#writing = key && { number: writing, header, key };
    this.#count = 0;
  }

  /** Encrypts a record for its place; without a key for writing it stays as it is. */
  seal(place: string, bytes: Buffer): Buffer {
    if (this.#writing === undefined) return bytes;
    const { header, key } = this.#writing;
    const sealed = Buffer.allocUnsafe(RECORD_HEADER_BYTES + bytes.length + TAG_BYTES);
    sealed.set(header, 0);
    const count = this.#count++;
    sealed.writeUIntBE(count, COUNT_AT, 6);
    encrypt(key, { count, place, into: sealed.subarray(RECORD_HEADER_BYTES) }, bytes);
    return sealed;
  }

  /** Gives what `seal` was given, and plain text as it is. `undefined`: it was changed, belongs to another place, or its key is not here. */
  open(place: string, bytes: Buffer): Buffer | undefined {
    if (keyNumberOf(bytes) === 0 || !bytes.subarray(0, 4).equals(RECORD)) return bytes;
    if (bytes.length < RECORD_HEADER_BYTES + TAG_BYTES) return undefined;
    const key = this.#derive(bytes);
    return key && decrypt(key, { count: bytes.readUIntBE(COUNT_AT, 6), place }, bytes.subarray(RECORD_HEADER_BYTES));
  }

  /** Begins a file: its header, and what encrypts its blocks. `undefined`: it is written as plain text. */
  newFile(): { readonly header: Buffer; readonly seal: (place: string, bytes: Uint8Array) => Buffer } | undefined {
    const header = headerOf(FILE, this.current);
    const key = this.#derive(header);
    if (key === undefined) return undefined;
    let count = 0;
    const seal = (place: string, bytes: Uint8Array): Buffer => {
      const into = Buffer.allocUnsafe(bytes.length + TAG_BYTES);
      encrypt(key, { count: count++, place, into }, bytes);
      return into;
    };
    return { header, seal };
  }

  /** Decrypts a block of a file with this header; `undefined` as for `open`. */
  openBlock(header: Buffer, at: { readonly place: string; readonly number: number }, stored: Buffer): Buffer | undefined {
    const key = this.#derive(header);
    return key && decrypt(key, { count: at.number, place: at.place }, stored);
  }

  /** `undefined`: the data key is not here. */
  #derive(header: Buffer): KeyObject | undefined {
    const id = header.toString("latin1", 0, FILE_HEADER_BYTES);
    const known = this.#derived.get(id);
    if (known !== undefined) return known;
    const secret = this.#keys.get(header.readUInt32BE(4));
    if (secret === undefined) return undefined;
    const key = createSecretKey(Buffer.from(hkdfSync("sha256", secret, header.subarray(8, 8 + SALT_BYTES), header.subarray(0, 4), 32)));
    if (this.#derived.size >= DERIVED_MAX) this.#derived.clear();
    this.#derived.set(id, key);
    return key;
  }
}

interface Spot {
  readonly count: number;
  readonly place: string;
}

function headerOf(magic: Buffer, number: number): Buffer {
  const header = Buffer.concat([magic, Buffer.alloc(4), randomBytes(SALT_BYTES)]);
  header.writeUInt32BE(number, 4);
  return header;
}

function nonceOf(count: number): Buffer {
  const nonce = Buffer.alloc(NONCE_BYTES);
  nonce.writeUIntBE(count, NONCE_BYTES - 6, 6);
  return nonce;
}

function encrypt(key: KeyObject, { count, place, into }: Spot & { readonly into: Buffer }, bytes: Uint8Array): void {
  const cipher = createCipheriv("aes-256-gcm", key, nonceOf(count));
  cipher.setAAD(Buffer.from(place));
  into.set(cipher.update(bytes), 0);
  cipher.final();
  into.set(cipher.getAuthTag(), bytes.length);
}

function decrypt(key: KeyObject, { count, place }: Spot, stored: Buffer): Buffer | undefined {
  if (stored.length < TAG_BYTES) return undefined;
  const decipher = createDecipheriv("aes-256-gcm", key, nonceOf(count), { authTagLength: TAG_BYTES });
  decipher.setAAD(Buffer.from(place));
  decipher.setAuthTag(stored.subarray(stored.length - TAG_BYTES));
  const bytes = decipher.update(stored.subarray(0, stored.length - TAG_BYTES));
  try {
    decipher.final();
    return bytes;
  } catch {
    return undefined; // the tag does not fit
  }
}
