import { isAbsolute, join, relative } from "node:path";
import {
  type DiskSpace,
  DiskSpaceGuard,
  type FileSystem,
  type FileWriter,
  type Logger,
} from "../../../lib/platform/index.ts";
import { CorruptError } from "../errors.ts";
import { reencryptDamagedFile } from "./damaged-files.ts";
import {
  CIPHERTEXT_BLOCK_BYTES,
  type DataKeyring,
  ENCRYPTED_FILE_HEADER_BYTES,
  getPlaintextSize,
  PLAINTEXT_BLOCK_BYTES,
  readEncryptionKeyId,
} from "./data-keys.ts";
import { CloseNotifyingWriter, EncryptingWriter } from "./encrypting-writer.ts";
import {
  isAgentFile,
  isEncryptable,
  isQuarantinedFile,
  isStaleTempFile,
  listEncryptableFiles,
} from "./layout.ts";

const SNAPSHOTS = "raft/snapshots";

export interface EncryptedFileSystemOptions {
  readonly files: FileSystem;
  readonly directory: string;
  readonly keys: DataKeyring;
  readonly logger: Logger;
}

interface OpenFile {
  readonly path: string;
  readonly keyNumber: number;
  readonly closed: Promise<void>;
}

/**
 * A file system wrapper that encrypts everything in the data directory unless `layout.ts` exempts
 * it. Plaintext files remain readable.
 */
export class EncryptedFileSystem implements FileSystem {
  readonly #files: FileSystem;
  readonly #dataDir: string;
  readonly #keys: DataKeyring;
  readonly #logger: Logger;
  readonly #open = new Set<OpenFile>();
  /**
   * Queues that keep file writes from overlapping with re-encryption. Snapshots have a separate
   * queue because they are slow to process.
   */
  readonly #queues = { snapshots: Promise.resolve(), others: Promise.resolve() };
  /**
   * Settles when the latest re-encrypted copy of a file has replaced the original. Each replacement
   * creates a new promise, so readers can detect a concurrent replacement.
   */
  #lastSwap: Promise<unknown> = Promise.resolve();

  constructor({ files, directory, keys, logger }: EncryptedFileSystemOptions) {
    this.#files = files;
    this.#dataDir = directory;
    this.#keys = keys;
    this.#logger = logger;
  }

  read(path: string): Promise<Buffer | undefined> {
    return this.#readOneVersion(async () => {
      const stored = await this.#files.read(path);
      if (stored === undefined || !this.#isSecret(path) || readEncryptionKeyId(stored) === 0)
        return stored;
      const header = stored.subarray(0, ENCRYPTED_FILE_HEADER_BYTES);
      const ciphertext = stored.subarray(ENCRYPTED_FILE_HEADER_BYTES);
      return this.#decrypt(path, { header, storedBytes: stored.length, from: 0 }, ciphertext);
    });
  }

  readAt(path: string, offset: number, length: number): Promise<Buffer> {
    return this.#readOneVersion(async () => {
      const header = await this.#readHeader(path);
      if (header === undefined) return this.#files.readAt(path, offset, length);
      const storedBytes = (await this.#files.size(path)) ?? 0;
      const first = Math.floor(offset / PLAINTEXT_BLOCK_BYTES);
      const blocks = Math.ceil((offset + length) / PLAINTEXT_BLOCK_BYTES) - first;
      const stored = await this.#files.readAt(
        path,
        ENCRYPTED_FILE_HEADER_BYTES + first * CIPHERTEXT_BLOCK_BYTES,
        blocks * CIPHERTEXT_BLOCK_BYTES,
      );
      const plain = this.#decrypt(path, { header, storedBytes, from: first }, stored);
      const start = offset - first * PLAINTEXT_BLOCK_BYTES;
      return plain.subarray(start, start + length);
    });
  }

  size(path: string): Promise<number | undefined> {
    return this.#readOneVersion(async () => {
      const storedBytes = await this.#files.size(path);
      return storedBytes !== undefined && (await this.#readHeader(path)) !== undefined
        ? getPlaintextSize(storedBytes)
        : storedBytes;
    });
  }

  space(path: string): Promise<DiskSpace | undefined> {
    return this.#files.space(path);
  }

  async create(path: string): Promise<FileWriter> {
    if (!this.#isSecret(path)) return this.#files.create(path);
    let onClosed = (): void => undefined;
    const closed = new Promise<void>((resolve) => {
      onClosed = resolve;
    });
    const open: OpenFile = { path, keyNumber: this.#keys.current, closed };
    this.#open.add(open);
    void closed.then(() => this.#open.delete(open));
    try {
      return new CloseNotifyingWriter(await this.#newFile(path, path), onClosed);
    } catch (error) {
      onClosed();
      throw error;
    }
  }

  replace(path: string, content: Uint8Array): Promise<void> {
    return this.#runSerialized(path, () => this.#files.replace(path, this.#encrypt(path, content)));
  }

  rename(from: string, to: string): Promise<void> {
    return this.#runSerialized(from, () => this.#files.rename(from, to));
  }

  remove(path: string): Promise<void> {
    return this.#runSerialized(path, () => this.#files.remove(path));
  }

  makeDirectory(path: string, options?: { readonly private?: boolean }): Promise<void> {
    return this.#files.makeDirectory(path, options);
  }

  list(path: string): Promise<readonly string[]> {
    return this.#files.list(path);
  }

  lock(path: string): Promise<AsyncDisposable> {
    return this.#files.lock(path);
  }

  /**
   * Re-encrypts every file that is not encrypted with the current key. Stops early if `signal`
   * aborts.
   */
  async reencrypt(signal: AbortSignal): Promise<void> {
    for (let left = true; left && !signal.aborted; ) {
      const current = this.#keys.current;
      await Promise.all(
        [...this.#open]
          .filter(({ keyNumber }) => keyNumber !== current)
          .map(({ closed }) => closed),
      );
      left = false;
      for (const name of await listEncryptableFiles(this.#dataDir)) {
        if (signal.aborted) return;
        if (await this.#runSerialized(join(this.#dataDir, name), () => this.#convert(name)))
          left = true;
      }
    }
  }

  /** Deletes the agent's encrypted files. */
  async removeEncrypted(): Promise<void> {
    for (const name of (await listEncryptableFiles(this.#dataDir)).filter(isAgentFile)) {
      const path = join(this.#dataDir, name);
      if (readEncryptionKeyId(await this.#files.readAt(path, 0, ENCRYPTED_FILE_HEADER_BYTES)) !== 0)
        await this.remove(path);
    }
  }

  /**
   * Runs `read`, and retries it if re-encryption replaced a file in the meantime. A read opens the
   * file several times, so it could otherwise combine the old file's header with the new file's
   * content.
   */
  async #readOneVersion<T>(read: () => Promise<T>): Promise<T> {
    for (;;) {
      const swap = this.#lastSwap;
      await swap;
      try {
        const result = await read();
        if (swap === this.#lastSwap) return result;
      } catch (error) {
        if (swap === this.#lastSwap) throw error;
      }
    }
  }

  /** Re-encrypts one file with the current key. Returns whether it was rewritten. */
  async #convert(name: string): Promise<boolean> {
    const path = join(this.#dataDir, name);
    if ([...this.#open].some((file) => file.path === path)) return false;
    if (isStaleTempFile(name)) {
      await this.#files.remove(path);
      return false;
    }
    const keyNumber = await this.#findKeyNumber(name);
    if (keyNumber === undefined || keyNumber === this.#keys.current) return false;
    if (isQuarantinedFile(name)) {
      // Damage to the header can name an unknown key. A rewrite would then lose the content.
      if (keyNumber !== 0 && !this.#keys.has(keyNumber)) return false;
      await reencryptDamagedFile(this.#files, path, this.#keys);
      return true;
    }
    try {
      await this.#rewrite(path);
      return true;
    } catch (error) {
      await this.#files.remove(`${path}.new`);
      if (!(error instanceof CorruptError)) throw error;
      this.#logger.warn(
        "Skipping a file that cannot be decrypted; it is damaged or a copy of another file",
        { file: path },
      );
      return false;
    }
  }

  /**
   * Returns the number of the key that encrypted a file, or `undefined` if the file no longer
   * exists or is a plaintext file that the agent did not create.
   */
  async #findKeyNumber(name: string): Promise<number | undefined> {
    const path = join(this.#dataDir, name);
    try {
      const keyNumber = readEncryptionKeyId(
        await this.#files.readAt(path, 0, ENCRYPTED_FILE_HEADER_BYTES),
      );
      return keyNumber !== 0 || isAgentFile(name) ? keyNumber : undefined;
    } catch (error) {
      if (isAgentFile(name) && (await this.#files.size(path)) !== undefined) throw error;
      return undefined;
    }
  }

  async #rewrite(path: string): Promise<void> {
    const sizeBytes = (await this.size(path)) ?? 0;
    const temporary = `${path}.new`;
    const guard = this.#toRelativeName(path).startsWith(SNAPSHOTS)
      ? new DiskSpaceGuard({ files: this.#files, directory: this.#dataDir })
      : undefined;
    const writer = await this.#newFile(temporary, path);
    try {
      for (let at = 0; at < sizeBytes; at += 4 * PLAINTEXT_BLOCK_BYTES) {
        const bytes = await this.readAt(path, at, 4 * PLAINTEXT_BLOCK_BYTES);
        await guard?.claim(bytes.length);
        await writer.write(bytes);
      }
      await writer.sync();
    } finally {
      await writer.close();
    }
    const swapped = this.#files.rename(temporary, path);
    this.#lastSwap = Promise.allSettled([this.#lastSwap, swapped]).then(() => undefined);
    await swapped;
  }

  /**
   * Creates a file at `path`. Uses `finalPath` as additional authenticated data, so that the file
   * can be decrypted after it is renamed.
   */
  async #newFile(path: string, finalPath: string): Promise<FileWriter> {
    const file = this.#keys.newFile();
    const writer = await this.#files.create(path);
    if (file === undefined) return writer;
    await writer.write(file.header);
    return new EncryptingWriter(writer, (bytes, isLast) =>
      file.seal(this.#getLocation(finalPath, isLast), bytes),
    );
  }

  async #readHeader(path: string): Promise<Buffer | undefined> {
    if (this.#keys.isEmpty || !this.#isSecret(path)) return undefined;
    const header = await this.#files.readAt(path, 0, ENCRYPTED_FILE_HEADER_BYTES);
    return readEncryptionKeyId(header) === 0 ? undefined : header;
  }

  #encrypt(path: string, content: Uint8Array): Uint8Array {
    const file = this.#isSecret(path) ? this.#keys.newFile() : undefined;
    if (file === undefined) return content;
    const parts = [file.header];
    let at = 0;
    for (; content.length - at >= PLAINTEXT_BLOCK_BYTES; at += PLAINTEXT_BLOCK_BYTES)
      parts.push(
        file.seal(this.#getLocation(path, false), content.subarray(at, at + PLAINTEXT_BLOCK_BYTES)),
      );
    parts.push(file.seal(this.#getLocation(path, true), content.subarray(at)));
    return Buffer.concat(parts);
  }

  /** Decrypts complete blocks, starting at block number `from`. */
  #decrypt(
    path: string,
    {
      header,
      storedBytes,
      from,
    }: { readonly header: Buffer; readonly storedBytes: number; readonly from: number },
    stored: Buffer,
  ): Buffer {
    const parts: Buffer[] = [];
    for (let at = 0, number = from; at < stored.length; at += CIPHERTEXT_BLOCK_BYTES, number++) {
      const block = stored.subarray(at, at + CIPHERTEXT_BLOCK_BYTES);
      const isLast =
        ENCRYPTED_FILE_HEADER_BYTES + number * CIPHERTEXT_BLOCK_BYTES + block.length ===
        storedBytes;
      const plain = this.#keys.openBlock(
        header,
        { location: this.#getLocation(path, isLast), number },
        block,
      );
      if (plain === undefined)
        throw new CorruptError(
          path,
          "it was modified after it was encrypted, or was copied from another path",
        );
      parts.push(plain);
    }
    return parts.length === 1 && parts[0] !== undefined ? parts[0] : Buffer.concat(parts);
  }

  #isSecret(path: string): boolean {
    return isEncryptable(this.#toRelativeName(path));
  }

  /**
   * Returns the location string used as additional authenticated data for a block. The `tmp-`
   * prefix of an unfinished snapshot directory is removed, so that the string stays valid after the
   * rename.
   */
  #getLocation(path: string, isLast: boolean): string {
    return `${this.#toRelativeName(path).replace("/tmp-", "/")}${isLast ? " end" : ""}`;
  }

  #toRelativeName(path: string): string {
    const name = relative(this.#dataDir, path);
    return isAbsolute(name) || name.startsWith("..") ? "" : name.replaceAll("\\", "/");
  }

  #runSerialized<T>(path: string, work: () => Promise<T>): Promise<T> {
    const name = this.#toRelativeName(path);
    if (name === "") return work();
    const kind = name.startsWith(SNAPSHOTS) ? "snapshots" : "others";
    const result = this.#queues[kind].then(work);
    this.#queues[kind] = result.then(
      () => undefined,
      () => undefined, // the caller receives the error
    );
    return result;
  }
}
