import { isDeepStrictEqual } from "node:util";
import { type Client, isRefusal, isTransient } from "../../api/client/index.ts";
import { coalesceConcurrentCalls } from "../../lib/util/async/coalesce-runs.ts";
import { BadRequestError, KvorumError } from "../../lib/util/errors.ts";
import { LIST_STYLES, type ListStyle } from "../../lib/util/nest-keys.ts";
import { runCallback } from "../callbacks.ts";
import { type Mirror, type MirrorOptions, openMirrorCache, startMirror } from "../mirror.ts";
import type { MirrorCache, MirrorCopy } from "../mirror-cache.ts";
import { createErrorReporter } from "../watch.ts";
import { createDocumentLayout } from "./document.ts";
import { createFolderLayout, refuseDocument } from "./folder.ts";
import type { SettingsLayout } from "./layout.ts";
import { isSettingsSchema, type SettingsSchema } from "./schema.ts";

export interface SettingsOptions<T>
  extends Pick<MirrorOptions, "datacenter" | "stale" | "stream" | "signal"> {
  /**
   * Defaults to true, which reads the one key that `kv apply -document` wrote. False reads the keys
   * of a folder, and gives each value to the schema as text.
   */
  readonly document?: boolean | undefined;
  /** The value of `-lists` with which a folder was applied. By default, a list is text. */
  readonly lists?: ListStyle | undefined;
  /** Saves the last valid settings, for a start while the stored ones are unreadable or invalid. */
  readonly cacheFile?: string | undefined;
  /** Receives the settings after each valid change. */
  readonly onChange?: (value: T) => void;
  /** Receives each error. Without it, invalid settings and refusals are process warnings. */
  readonly onError?: (error: KvorumError) => void;
}

/** Validated settings, which are kept current until they are disposed of. */
export interface SettingsMirror<T> extends AsyncDisposable {
  /** The last valid settings. */
  readonly value: T;
  /** Why `value` may be out of date. The code is `config` if the stored settings are invalid. */
  readonly error: KvorumError | undefined;
}

/** Starts to follow the settings in a key or a folder. Rejects if it finds no valid ones. */
export async function mirrorSettings<T>(
  client: Client,
  prefix: string,
  schema: SettingsSchema<T>,
  options: SettingsOptions<T>,
): Promise<SettingsMirror<T>> {
  if (!isSettingsSchema(schema))
    throw new BadRequestError("The schema of settings must be a function or a Standard Schema");
  if (!LIST_STYLES.includes(options.lists ?? "json"))
    throw new BadRequestError(`lists must be json, numbered or brackets, not "${options.lists}"`);
  const { document = true, lists } = options;
  if (typeof document !== "boolean") throw new BadRequestError("document must be true or false");
  if (document && lists !== undefined)
    throw new BadRequestError('lists applies only to a folder, so it needs "document: false"');
  const layout = document
    ? createDocumentLayout(prefix)
    : createFolderLayout(prefix, lists ?? "json");
  const settings = new ValidatedMirror(layout, schema, options);
  try {
    await settings.connect(client);
  } catch (error) {
    await settings[Symbol.asyncDispose]();
    throw error;
  }
  return settings;
}

class ValidatedMirror<T> implements SettingsMirror<T> {
  readonly #layout: SettingsLayout;
  readonly #schema: SettingsSchema<T>;
  readonly #options: SettingsOptions<T>;
  /** Runs one validation at a time, so that a slow one cannot replace a newer result. */
  readonly #refresh = coalesceConcurrentCalls(() => this.#readMirror());
  #mirror: Mirror | undefined;
  #cache: MirrorCache | undefined;
  #valid: { readonly stored: ReadonlyMap<string, Buffer>; readonly value: T } | undefined;
  #invalid: KvorumError | undefined;
  /** Set from the end of the start until the disposal. */
  #report: ((error: KvorumError) => void) | undefined;

  constructor(layout: SettingsLayout, schema: SettingsSchema<T>, options: SettingsOptions<T>) {
    this.#layout = layout;
    this.#schema = schema;
    this.#options = options;
  }

  get value(): T {
    if (this.#valid === undefined) throw this.error;
    return this.#valid.value;
  }

  get error(): KvorumError | undefined {
    return this.#mirror?.error ?? this.#invalid;
  }

  async connect(client: Client): Promise<void> {
    const { lists: _lists, document = true, ...options } = this.#options;
    const cache = openMirrorCache(client, this.#layout.prefix, options);
    const saved = await cache?.load();
    if (saved !== undefined) await this.#accept(saved);
    this.#cache = cache;
    const refresh = (): void => void this.#refresh();
    const onError = (error: KvorumError): void => this.#report?.(error);
    const mirrorOptions = { ...options, onChange: refresh, onReset: refresh, onError };
    this.#mirror = await startMirror(client, this.#layout.prefix, mirrorOptions, {
      saved: this.#valid === undefined ? undefined : saved,
      getRequiredKeys: () => [...this.#layout.requiredKeys, ...(this.#valid?.stored.keys() ?? [])],
      isOutage: (error) => isTransient(error) || isRefusal(error),
    });
    // A denied start has an empty copy, which says nothing about the stored settings.
    if (this.#mirror.error === undefined) {
      if (!document) await refuseDocument(client, this.#layout.prefix, options);
      await this.#refresh();
    }
    const { error } = this;
    if (this.#valid === undefined) throw error;
    this.#report = createErrorReporter(this.#layout.prefix, options.onError);
    if (error !== undefined) this.#report(error);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await using _cache = this.#cache;
    await using _mirror = this.#mirror;
    this.#cache = undefined;
    this.#report = undefined;
  }

  async #readMirror(): Promise<void> {
    if (this.#mirror === undefined) return;
    const { index, epoch } = this.#mirror;
    const before = { valid: this.#valid, message: this.#invalid?.message };
    await this.#accept({ index, epoch, entries: this.#mirror.list() });
    if (this.#report === undefined) return;
    // A reporter warns only once, and the next error is a new one.
    this.#report = createErrorReporter(this.#layout.prefix, this.#options.onError);
    if (this.#valid !== before.valid) runCallback(this.#options.onChange, this.value);
    if (this.#invalid && this.#invalid.message !== before.message) this.#report(this.#invalid);
  }

  /** Makes a copy the current settings and saves it, or records why it is invalid. */
  async #accept(copy: MirrorCopy): Promise<void> {
    const entries = copy.entries.filter(this.#layout.includes);
    const stored = new Map(entries.map(({ key, value }) => [key, value]));
    if (!isDeepStrictEqual(stored, this.#valid?.stored)) {
      const result = await this.#layout.validate(stored, this.#schema);
      if ("issues" in result) {
        const reasons = result.issues.map(
          ({ path, message }) => `${this.#layout.locate(path)}: ${message}`,
        );
        this.#invalid = new KvorumError(
          "config",
          `Invalid settings: ${reasons.join("; ")}`,
          result,
        );
        return;
      }
      this.#valid = { stored, value: result.value };
      this.#cache?.saveSoon(() => ({ ...copy, entries }));
    }
    this.#invalid = undefined;
  }
}
