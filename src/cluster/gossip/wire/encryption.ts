import { createCipheriv, createDecipheriv } from "node:crypto";
import { WireError } from "./error.ts";

const NONCE_BYTES = 12;
const TAG_BYTES = 16;
const BLOCK = 16;
/** Size of the version byte, nonce and tag in a version 1 encrypted message. */
export const ENCRYPTION_OVERHEAD_BYTES = 1 + NONCE_BYTES + TAG_BYTES;

/** Returns whether the key has a valid length for AES-128, AES-192 or AES-256. */
export function isValidGossipKey(key: Uint8Array): boolean {
  return key.length === 16 || key.length === 24 || key.length === 32;
}

export interface EncryptPayloadOptions {
  readonly key: Uint8Array;
  /** 12 bytes. Must never be reused with the same key. */
  readonly nonce: Uint8Array;
  /** Version 0 adds block padding and is needed only for memberlist protocol 1. */
  readonly version: 0 | 1;
  /** Additional authenticated data: the stream header, or empty for a datagram. */
  readonly associated: Uint8Array;
}

/** Encrypts with AES-GCM. The output is the version, nonce, ciphertext and tag. */
export function encryptPayload(plain: Uint8Array, options: EncryptPayloadOptions): Buffer {
  const cipher = createCipheriv(algorithm(options.key), options.key, options.nonce);
  cipher.setAAD(options.associated);
  const padding = options.version === 0 ? BLOCK - (plain.length % BLOCK) : 0;
  const body = [
    cipher.update(plain),
    cipher.update(new Uint8Array(padding).fill(padding)),
    cipher.final(),
  ];
  return Buffer.concat([
    Uint8Array.of(options.version),
    options.nonce,
    ...body,
    cipher.getAuthTag(),
  ]);
}

/**
 * Decrypts with the first key that works. Returns `undefined` if none does or the message is
 * malformed.
 */
export function decryptPayload(
  sealed: Uint8Array,
  keys: readonly Uint8Array[],
  associated: Uint8Array,
): Buffer | undefined {
  const version = sealed[0];
  if ((version !== 0 && version !== 1) || sealed.length < ENCRYPTION_OVERHEAD_BYTES)
    return undefined;
  for (const key of keys) {
    const plain = tryDecrypt(sealed, key, associated);
    if (plain !== undefined) return version === 0 ? unpad(plain) : plain;
  }
  return undefined;
}

function tryDecrypt(
  sealed: Uint8Array,
  key: Uint8Array,
  associated: Uint8Array,
): Buffer | undefined {
  const decipher = createDecipheriv(algorithm(key), key, sealed.subarray(1, 1 + NONCE_BYTES));
  decipher.setAAD(associated);
  decipher.setAuthTag(sealed.subarray(sealed.length - TAG_BYTES));
  try {
    return Buffer.concat([
      decipher.update(sealed.subarray(1 + NONCE_BYTES, sealed.length - TAG_BYTES)),
      decipher.final(),
    ]);
  } catch {
    return undefined; // authentication failed: wrong key or forged message
  }
}

function unpad(plain: Buffer): Buffer | undefined {
  const padding = plain.at(-1) ?? 0;
  return padding === 0 || padding > BLOCK || padding > plain.length
    ? undefined
    : plain.subarray(0, plain.length - padding);
}

function algorithm(key: Uint8Array): "aes-128-gcm" | "aes-192-gcm" | "aes-256-gcm" {
  if (key.length === 16) return "aes-128-gcm";
  if (key.length === 24) return "aes-192-gcm";
  if (key.length === 32) return "aes-256-gcm";
  throw new WireError(`Cannot use gossip key: ${key.length} bytes are not 16, 24 or 32`);
}
