import { randomBytes } from "node:crypto";
import { join } from "node:path";
import type { Files, Logger, Platform } from "../../../lib/platform/index.ts";
import { passBugs } from "../../../lib/util/assert.ts";
import { KvorumError, messageOf } from "../../../lib/util/errors.ts";
import { DeferredChanges } from "../deferred-changes.ts";
import { FormatFile } from "../format.ts";
import { DataKeys } from "./data-keys.ts";
import { EncryptedFiles } from "./encrypted-files.ts";
import { type MasterKey, parseMasterKey, readMasterKeys } from "./master-key.ts";
import { checkNothingEncrypted } from "./missing-keys.ts";
import { type Holder, readStoredKeys, type StoredKeys, unwrapKey, wrapKey, writeStoredKeys } from "./stored-keys.ts";

export interface DataEncryptionOptions {
  readonly platform: Pick<Platform, "files" | "log">;
  /** The data directory. */
  readonly folder: string;
  /** `data_key_file`; empty: there is none. */
  readonly keyFile: string;
  /** The key file only opens what is encrypted; it changes nothing. */
  readonly keepsKeys?: boolean;
}

/** A log that can write its records anew with the key that is current. */
export interface EncryptedLog {
  encryptAnew(signal: AbortSignal): Promise<void>;
}

/**
 * Encryption of one data directory, by choice. Data keys encrypt log, snapshots and secret files; a master key, which is kept elsewhere, encrypts the data
 * keys. Another master key brings another data key. What is there already is written anew behind everyone's back, and can be read all the while.
 */
export class DataEncryption {
  /** The machine's files. Those in the data directory are encrypted. */
  readonly files: Files;
  readonly format: FormatFile;
  readonly keys = new DataKeys();
  /** Changes to the data directory that wait for a successful start. */
  readonly changes = new DeferredChanges();
  readonly #options: DataEncryptionOptions;
  readonly #logger: Logger;
  readonly #encryptedFiles: EncryptedFiles;
  /** As `encryption.json` says. */
  #stored: StoredKeys | undefined;
  /** The data keys themselves; `undefined` while they are locked. */
  #plain: ReadonlyMap<number, Buffer> | undefined;
  #master: MasterKey | undefined;
  #configured: MasterKey | undefined;
  #unlockKey: MasterKey | undefined;
  #owned = false;
  #log: EncryptedLog | undefined;
  #turn: Promise<void> = Promise.resolve();
  #changed: () => void = () => undefined;

  private constructor(options: DataEncryptionOptions, stored: StoredKeys | undefined) {
    this.#options = options;
    this.#logger = options.platform.log.logger.named("storage");
    this.format = new FormatFile(options.platform.files, options.folder);
    const { folder, platform } = options;
    this.#encryptedFiles = new EncryptedFiles({ files: platform.files, folder, keys: this.keys, format: this.format, logger: this.#logger });
    this.files = this.#encryptedFiles;
    this.#stored = stored;
  }

  /** Reads which keys there are and opens them if it can. Changes nothing. Rejects with `config` when the key file is missing or wrong, and with `corrupt`. */
  static async open(options: DataEncryptionOptions): Promise<DataEncryption> {
    const { platform, folder, keyFile } = options;
    const stored = await readStoredKeys(platform.files, folder);
    const encryption = new DataEncryption(options, stored);
    if (stored === undefined && (await encryption.format.read())?.encrypted === true) await checkNothingEncrypted(platform.files, folder);
    const masters = keyFile === "" ? [] : await readMasterKeys(platform.files, keyFile);
    encryption.#configured = masters[0];
    if (stored === undefined) encryption.#plain = new Map();
    else if (!masters.some((master) => encryption.#open(master)) && !encryption.#open(undefined) && stored.holder === "key-file") {
      const missing = `it is encrypted. Set data_key_file to the file with its key`;
      throw new KvorumError("config", `Cannot open data directory "${folder}": ${keyFile === "" ? missing : `no key in "${keyFile}" fits it`}`);
    }
    return encryption;
  }

  /** Whether the data can only be read after `unlock`. */
  get locked(): boolean {
    return this.#plain === undefined;
  }

  /** Opens the data keys by the unlock key of a swarm. False: it is another one. Throws `bad-request` when it is no key at all. */
  unlock(text: string): boolean {
    const master = text.startsWith("SWMKEY-1-") ? parseMasterKey(text) : undefined;
    if (master === undefined) throw new KvorumError("bad-request", "invalid key string");
    return this.#open(master);
  }

  /** Reads a key file; what it gives makes its first key count. Rejects with `config`, and changes nothing then. */
  async prepare(keyFile: string): Promise<() => Promise<void>> {
    const [master] = keyFile === "" ? [] : await readMasterKeys(this.#options.platform.files, keyFile);
    return () => {
      this.#configured = master;
      return this.#protect();
    };
  }

  /** Protects the data keys with the swarm's unlock key, or stops doing so if `key` is empty. */
  async autolock(key: string): Promise<void> {
    this.#unlockKey = key === "" ? undefined : parseMasterKey(key);
    await this.#protect();
  }

  /**
   * Allows key changes and background re-encryption until the result is disposed. They wait for
   * `changes`, except that a new directory is encrypted before its first write. Rejects with
   * `config` while the directory is locked.
   */
  async own({ isNew = false }: { readonly isNew?: boolean } = {}): Promise<AsyncDisposable> {
    if (this.locked) throw new KvorumError("config", `Cannot open data directory "${this.#options.folder}": it is locked. Use \`kvorum swarm unlock\``);
    const ending = new AbortController();
    let working: Promise<void> | undefined;
    const begin = async (): Promise<void> => {
      if (ending.signal.aborted || this.#options.keepsKeys === true) return;
      this.#owned = true;
      await this.#protect();
      working = this.#keepEncrypted(ending.signal);
    };
    await (isNew ? begin() : this.changes.apply(begin));
    return {
      [Symbol.asyncDispose]: async () => {
        this.#owned = false;
        ending.abort();
        this.#changed();
        await working;
        await this.#turn;
      },
    };
  }

  /** The log has been read, and can be written anew until the result is disposed. */
  attach(log: EncryptedLog): Disposable {
    this.#log = log;
    this.#changed();
    return {
      [Symbol.dispose]: () => {
        this.#log = undefined;
      },
    };
  }

  /** Gives up what nobody can read without the keys, and the keys. */
  async forget(): Promise<void> {
    await this.#encryptedFiles.removeEncrypted();
    await writeStoredKeys(this.#options.platform.files, this.#options.folder, undefined);
    await this.format.update({ encrypted: false });
    this.#stored = undefined;
    this.#master = undefined;
    this.#unlockKey = undefined;
    this.#plain = new Map();
    this.keys.replace(this.#plain, 0);
  }

  #open(master: MasterKey | undefined): boolean {
    const { holder = "anybody", current = 0, keys = new Map<number, Buffer>() } = this.#stored ?? {};
    if ((holder === "anybody") !== (master === undefined)) return false;
    const plain = new Map<number, Buffer>();
    for (const [number, key] of keys) {
      const opened = master === undefined ? key : unwrapKey(master, number, key);
      if (opened === undefined) return false;
      plain.set(number, opened);
    }
    this.#plain = plain;
    this.#master = master;
    if (holder === "unlock-key") this.#unlockKey = master;
    this.keys.replace(plain, current);
    return true;
  }

  /** Makes the key count that should, one change after the other. It is on disk before anything is encrypted with it. */
  #protect(): Promise<void> {
    const done = this.#turn.then(async () => {
      const holder: Holder = this.#unlockKey !== undefined ? "unlock-key" : this.#configured !== undefined ? "key-file" : "anybody";
      const master = this.#unlockKey ?? this.#configured;
      if (!this.#owned || this.#plain === undefined) return;
      if (isSame(master, this.#master) && holder === (this.#stored?.holder ?? "anybody")) return;
      const plain = new Map(this.#plain);
      if (master !== undefined) plain.set(Math.max(0, ...plain.keys()) + 1, randomBytes(32));
      await this.#store(plain, { holder, master, complete: false });
      this.#logger.info(master === undefined ? "Writing the data directory as plain text" : "Encrypting the data directory with a new key", {
        folder: this.#options.folder,
      });
      this.#changed();
    });
    this.#turn = done.catch(() => undefined); // whoever asked for it hears of it
    return done;
  }

  /** With a master key the newest data key is the current one. */
  async #store(plain: ReadonlyMap<number, Buffer>, by: Protection): Promise<void> {
    const { holder, master, complete } = by;
    const { folder } = this.#options;
    const { files } = this.#options.platform;
    const current = master === undefined ? 0 : Math.max(...plain.keys());
    const isPlain = current === 0 && plain.size === 0;
    const wrapped = new Map([...plain].map(([number, key]) => [number, master === undefined ? key : wrapKey(master, number, key)]));
    if (this.#stored === undefined) await this.format.update({ encrypted: true });
    const stored = isPlain ? undefined : { holder, current, complete, keys: wrapped };
    await writeStoredKeys(files, folder, stored);
    if (isPlain) await this.format.update({ encrypted: false });
    this.#stored = stored;
    this.#plain = plain;
    this.#master = master;
    this.keys.replace(plain, current);
  }

  async #keepEncrypted(signal: AbortSignal): Promise<void> {
    for (let isFirst = true; !signal.aborted; isFirst = false) {
      const change = new Promise<void>((resolve) => {
        this.#changed = resolve;
      });
      try {
        if (this.#stored?.complete === false) await this.#encryptAnew(signal);
        // Earlier versions left some kinds of files in plain text.
        else if (isFirst && this.#stored !== undefined) await this.#encryptedFiles.encryptAnew(signal);
      } catch (error) {
        passBugs(error);
        if (!signal.aborted) this.#logger.warn("Cannot encrypt the data directory anew; trying again at the next start", { error: messageOf(error) });
      }
      if (!signal.aborted) await change;
    }
  }

  /** Writes everything with the current key, and forgets the others. */
  async #encryptAnew(signal: AbortSignal): Promise<void> {
    const { folder, platform } = this.#options;
    const { current } = this.keys;
    const begunWith = this.#stored;
    await this.#encryptedFiles.encryptAnew(signal);
    if (this.#log !== undefined) await this.#log.encryptAnew(signal);
    else if ((await platform.files.list(join(folder, "raft", "log"))).length > 0) return; // it is about to be read
    const done = this.#turn.then(async () => {
      // Not by the number: plain text is 0 again after a key in between, with which something may have been written.
      if (signal.aborted || this.#stored !== begunWith) return;
      const key = this.#plain?.get(current);
      await this.#store(new Map(key === undefined ? [] : [[current, key]]), {
        holder: this.#stored?.holder ?? "anybody",
        master: this.#master,
        complete: true,
      });
      this.#logger.info(current === 0 ? "The data directory is plain text again" : "The data directory is encrypted", { folder });
    });
    this.#turn = done.catch(() => undefined); // told by who waits for it
    await done;
  }
}

interface Protection {
  readonly holder: Holder;
  readonly master: MasterKey | undefined;
  readonly complete: boolean;
}

function isSame(a: MasterKey | undefined, b: MasterKey | undefined): boolean {
  return a === undefined || b === undefined ? a === b : a.equals(b);
}
