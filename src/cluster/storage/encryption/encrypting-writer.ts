import type { FileWriter } from "../../../lib/platform/index.ts";
import { PLAINTEXT_BLOCK_BYTES } from "./data-keys.ts";

/**
 * Encrypts a file block by block. The final block is written on close, and synced if `sync` was
 * ever called.
 */
export class EncryptingWriter implements FileWriter {
  readonly #writer: FileWriter;
  readonly #seal: (bytes: Uint8Array, isLast: boolean) => Buffer;
  #pending: Buffer = Buffer.alloc(0);
  #synced = false;
  #closed = false;

  constructor(writer: FileWriter, seal: (bytes: Uint8Array, isLast: boolean) => Buffer) {
    this.#writer = writer;
    this.#seal = seal;
  }

  async write(bytes: Uint8Array): Promise<void> {
    const all = Buffer.concat([this.#pending, bytes]);
    const parts: Buffer[] = [];
    let at = 0;
    for (; all.length - at >= PLAINTEXT_BLOCK_BYTES; at += PLAINTEXT_BLOCK_BYTES)
      parts.push(this.#seal(all.subarray(at, at + PLAINTEXT_BLOCK_BYTES), false));
    this.#pending = all.subarray(at);
    if (parts.length > 0) await this.#writer.write(Buffer.concat(parts));
  }

  async sync(): Promise<void> {
    this.#synced = true;
    await this.#writer.sync();
  }

  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    try {
      await this.#writer.write(this.#seal(this.#pending, true));
      if (this.#synced) await this.#writer.sync();
    } finally {
      await this.#writer.close();
    }
  }
}

/** Wraps a writer to call `onClosed` when it is closed. */
export class CloseNotifyingWriter implements FileWriter {
  readonly #writer: FileWriter;
  readonly #onClosed: () => void;

  constructor(writer: FileWriter, onClosed: () => void) {
    this.#writer = writer;
    this.#onClosed = onClosed;
  }

  write(bytes: Uint8Array): Promise<void> {
    return this.#writer.write(bytes);
  }

  sync(): Promise<void> {
    return this.#writer.sync();
  }

  async close(): Promise<void> {
    try {
      await this.#writer.close();
    } finally {
      this.#onClosed();
    }
  }
}
