import { isDeepStrictEqual } from "node:util";
import { describeOwnProcess } from "../../../lib/platform/dial/index.ts";
import { coalesceConcurrentCalls } from "../../../lib/util/async/coalesce-runs.ts";
import { dropSpelling } from "../../../lib/util/encoding/spelled-json.ts";
import { BadRequestError, KvorumError } from "../../../lib/util/errors.ts";
import { LIST_STYLES, type ListStyle, toFolderPrefix } from "../../../lib/util/nest-keys.ts";
import { type Client, type KvPair, rejectUnknownFields } from "../../client/index.ts";
import { runCallback } from "../callbacks.ts";
import {
  ConsumerReporter,
  type ConsumerStatus,
  type InputVersion,
  listConsumerInputs,
  toReadProblem,
} from "../consumer-reporter.ts";
import { KeySnapshot, trimLeadingSlashes } from "../key-snapshot.ts";
import { type KeyView, watchKeys } from "../key-view.ts";
import { type MirrorOptions, openMirrorCache } from "../mirror.ts";
import type { MirrorCache } from "../mirror-cache.ts";
import { createErrorReporter } from "../watch.ts";
import { refuseDocument } from "./folder.ts";
import { createSettingsError } from "./invalid-settings.ts";
import {
  formatLocation,
  type Layer,
  listLayerEntries,
  parseLayers,
  selectLayerKeys,
} from "./layers.ts";
import { findOrigin, type MergedSettings, mergeLayers } from "./merge.ts";
import {
  isSettingsSchema,
  runSchema,
  type SettingsDocument,
  type SettingsSchema,
} from "./schema.ts";

export interface SettingsOptions<T>
  extends Pick<MirrorOptions, "datacenter" | "stale" | "stream" | "signal"> {
  /**
   * Defaults to true, which reads the one key that `kv apply -document` wrote. False reads the keys
   * of a folder, and gives each value to the schema as text. In a list of layers, a final slash
   * marks a folder instead.
   */
  readonly document?: boolean | undefined;
  /** The value of `-lists` with which a folder was applied. By default, a list is text. */
  readonly lists?: ListStyle | undefined;
  /** Accepts a folder of which ACLs hide a part. By default, such settings are unreadable. */
  readonly allowIncomplete?: boolean | undefined;
  /** Saves the last valid settings, for a start while the stored ones are unreadable or invalid. */
  readonly cacheFile?: string | undefined;
  /** The program's name in `kvorum kv watchers`. Defaults to the name of its main file. */
  readonly name?: string | undefined;
  /** Receives the settings after each valid change. */
  readonly onChange?: (value: T) => void;
  /** Receives each error. Without it, invalid settings and refusals are process warnings. */
  readonly onError?: (error: KvorumError) => void;
}

interface LayerOptions<T> extends Omit<SettingsOptions<T>, "document" | "lists" | "name"> {
  /** Runs whenever the value, the versions or the error may have changed. */
  readonly onStatus?: () => void;
  /** Tells the user how to set `allowIncomplete`. */
  readonly incompleteRemedy?: string;
  /** Runs when the settings are current and valid again after an error. */
  readonly onRecovery?: () => void;
  /** Receives the function that saves new settings in `cacheFile`, which otherwise happens at once. */
  readonly deferSave?: (value: T, save: () => Promise<void>) => void;
}

/** Validated settings, which are kept current until they are disposed of. */
export interface SettingsMirror<T> extends AsyncDisposable {
  /** The last valid settings. */
  readonly value: T;
  /** Why `value` may be out of date. The code is `config` if the stored settings are invalid. */
  readonly error: KvorumError | undefined;
}

/** Adds what a consumer needs for its reports. */
interface LayersMirror<T> extends SettingsMirror<T> {
  /** The versions of `value`, and the newest ones, which may be invalid. */
  readonly versions: {
    readonly valid: readonly InputVersion[];
    readonly seen: readonly InputVersion[];
  };
  /** The valid settings that `cacheFile` had at the start. */
  readonly saved: T | undefined;
}

/** Turns merged settings into a program's. Throws `KvorumError` if they are invalid. */
type SettingsDecoder<T> = (settings: MergedSettings) => T | Promise<T>;

const OPTIONS = [
  ...["document", "lists", "allowIncomplete", "name", "cacheFile", "onChange", "onError"],
  ...["datacenter", "stale", "stream", "signal"],
];

/** Starts to follow the settings in a key, a folder or layers. Rejects if it finds no valid ones. */
export async function mirrorSettings<T>(
  client: Client,
  source: string | readonly string[],
  schema: SettingsSchema<T>,
  options: SettingsOptions<T>,
): Promise<SettingsMirror<T>> {
  if (!isSettingsSchema(schema))
    throw new BadRequestError("The schema of settings must be a function or a Standard Schema");
  rejectUnknownFields("mirrorSettings", options, OPTIONS);
  const { document, lists } = options;
  if (!LIST_STYLES.includes(lists ?? "json"))
    throw new BadRequestError(`lists must be json, numbered or brackets, not "${lists}"`);
  if (typeof source !== "string" && document !== undefined)
    throw new BadRequestError("Layers do not take document. End the name of a folder with a slash");
  const layers =
    typeof source === "string" ? [createOnlyLayer(source, options)] : parseLayers(source, lists);
  if (lists !== undefined && layers.every(({ kind }) => kind === "document"))
    throw new BadRequestError(
      'lists applies only to a folder, so it needs "document: false" or a layer that ends in a slash',
    );
  let reporter: ConsumerReporter | undefined;
  const mirror = await mirrorLayers(
    client,
    layers,
    (merged) => applySchema(schema, layers, merged),
    {
      ...options,
      onStatus: () => reporter?.update(),
    },
  );
  reporter = new ConsumerReporter(client, {
    kind: "library",
    name: options.name ?? describeOwnProcess().name,
    datacenter: options.datacenter,
    getStatus: () => describeMirror(mirror),
  });
  return {
    get value() {
      return mirror.value;
    },
    get error() {
      return mirror.error;
    },
    async [Symbol.asyncDispose]() {
      await using _reporter = reporter;
      await mirror[Symbol.asyncDispose]();
    },
  };
}

function describeMirror({ versions, error }: LayersMirror<unknown>): ConsumerStatus {
  const problem = toReadProblem(error);
  // The message of a program's own schema may quote a value.
  const isInvalid = problem?.Cause === "invalid";
  return {
    Inputs: listConsumerInputs(versions.valid, versions.seen),
    Problem: isInvalid ? { ...problem, Message: "The settings are invalid. See its log" } : problem,
  };
}

/** Starts to follow layers. Rejects if it finds no settings that `decode` accepts. */
export async function mirrorLayers<T>(
  client: Client,
  layers: readonly Layer[],
  decode: SettingsDecoder<T>,
  options: LayerOptions<T>,
): Promise<LayersMirror<T>> {
  const settings = new ValidatedMirror(layers, decode, options);
  try {
    await settings.connect(client);
  } catch (error) {
    await settings[Symbol.asyncDispose]();
    throw error;
  }
  return settings;
}

/** Describes settings without layers, whose form is chosen by the option `document`. */
function createOnlyLayer(
  source: string,
  { document = true, lists = "json" }: Pick<SettingsOptions<unknown>, "document" | "lists">,
): Layer {
  if (typeof document !== "boolean") throw new BadRequestError("document must be true or false");
  const otherFormAdvice = `${document ? "Pass" : "Omit"} "document: false"`;
  const common = { isOptional: false, lists, otherFormAdvice };
  if (!document) return { kind: "folder", name: toFolderPrefix(source), ...common };
  const name = trimLeadingSlashes(source);
  if (name === "" || name.endsWith("/"))
    throw new BadRequestError(
      `A document is one key, such as "${name}settings". ${otherFormAdvice} to read a folder`,
    );
  return { kind: "document", name, ...common };
}

/** Returns a schema's result, or throws an error that names the layer of each invalid value. */
async function applySchema<T>(
  schema: SettingsSchema<T>,
  layers: readonly Layer[],
  settings: MergedSettings,
): Promise<T> {
  const result = await runSchema(schema, dropSpelling(settings.value) as SettingsDocument);
  if (!("issues" in result)) return result.value;
  const reasons = result.issues.map(({ path, message }) => {
    const origin = path.length > 0 ? findOrigin(settings, path) : undefined;
    const places = (origin ? [origin] : layers).map((layer) => formatLocation(layer, path));
    return `${places.join(" or ")}: ${message}`;
  });
  throw createSettingsError(reasons.join("; "), result.cause);
}

class ValidatedMirror<T> implements LayersMirror<T> {
  versions: LayersMirror<T>["versions"] = { valid: [], seen: [] };
  saved: T | undefined;
  readonly #layers: readonly Layer[];
  /** Identifies the layers in warnings and in the cache file. */
  readonly #subject: string;
  readonly #decode: SettingsDecoder<T>;
  readonly #options: LayerOptions<T>;
  /** Runs one validation at a time, so that a slow one cannot replace a newer result. */
  readonly #refresh = coalesceConcurrentCalls(() => this.#readView());
  #view: KeyView | undefined;
  #cache: MirrorCache | undefined;
  #valid: { readonly stored: ReadonlyMap<string, Buffer>; readonly value: T } | undefined;
  #invalid: KvorumError | undefined;
  /** Whether an error has been reported since the settings were last current and valid. */
  #hasFailed = false;
  /** Set from the end of the start until the disposal. */
  #reporter: ((error: KvorumError) => void) | undefined;

  constructor(layers: readonly Layer[], decode: SettingsDecoder<T>, options: LayerOptions<T>) {
    this.#layers = layers;
    this.#subject = layers.map(({ name }) => name).join(", ");
    this.#decode = decode;
    this.#options = options;
  }

  get value(): T {
    if (this.#valid === undefined) throw this.error;
    return this.#valid.value;
  }

  get error(): KvorumError | undefined {
    return this.#view?.error ?? this.#invalid;
  }

  async connect(client: Client): Promise<void> {
    const options = this.#options;
    const { allowIncomplete, incompleteRemedy = 'pass "allowIncomplete: true"' } = options;
    const cache = openMirrorCache(client, this.#subject, options);
    const saved = await cache?.load();
    if (saved !== undefined) await this.#accept(new KeySnapshot(saved.entries));
    this.saved = this.#valid?.value;
    this.#cache = cache;
    this.#view = await watchKeys(client, selectLayerKeys(this.#layers), {
      ...options,
      atStart: this.#valid === undefined ? "reject" : "fall-back",
      incompleteRemedy: allowIncomplete ? undefined : incompleteRemedy,
      getKnownKeys: () => [...(this.#valid?.stored.keys() ?? [])],
      onChange: () => void this.#refresh(),
      onVersions: () => void this.#refresh(),
      onError: (error) => this.#report(error),
    });
    if (this.#view.error === undefined) {
      const folders = this.#layers.filter(({ kind }) => kind === "folder");
      await Promise.all(folders.map((folder) => refuseDocument(client, folder, options)));
    }
    await this.#refresh();
    const { error } = this;
    if (this.#valid === undefined) throw error;
    this.#reporter = createErrorReporter(this.#subject, options.onError);
    if (error !== undefined) this.#report(error);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await using _cache = this.#cache;
    await using _view = this.#view;
    this.#cache = undefined;
    this.#reporter = undefined;
  }

  #report(error: KvorumError): void {
    this.#hasFailed ||= this.#reporter !== undefined;
    this.#reporter?.(error);
    if (this.#reporter !== undefined) this.#options.onStatus?.();
  }

  async #readView(): Promise<void> {
    const { snapshot, versions: seen = [] } = this.#view ?? {};
    if (snapshot === undefined) {
      this.versions = { valid: [], seen };
      return;
    }
    const before = { valid: this.#valid, message: this.#invalid?.message };
    await this.#accept(snapshot);
    this.versions = { valid: this.#invalid ? this.versions.valid : seen, seen };
    if (this.#reporter === undefined) return;
    // A reporter warns only once, and the next error is a new one.
    this.#reporter = createErrorReporter(this.#subject, this.#options.onError);
    if (this.#hasFailed && this.error === undefined) {
      this.#hasFailed = false;
      this.#options.onRecovery?.();
    }
    if (this.#valid !== before.valid) runCallback(this.#options.onChange, this.value);
    if (this.#invalid && this.#invalid.message !== before.message) this.#report(this.#invalid);
    this.#options.onStatus?.();
  }

  /** Makes a snapshot the current settings and saves it, or records why it is invalid. */
  async #accept(snapshot: KeySnapshot): Promise<void> {
    const entries = this.#layers.flatMap((layer) => listLayerEntries(layer, snapshot));
    const stored = new Map(entries.map(({ key, value }) => [key, value]));
    try {
      if (!isDeepStrictEqual(stored, this.#valid?.stored)) {
        const value = await this.#decode(mergeLayers(this.#layers, snapshot));
        this.#valid = { stored, value };
        this.#save(value, entries);
      }
      this.#invalid = undefined;
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      this.#invalid = error;
    }
  }

  #save(value: T, entries: readonly KvPair[]): void {
    const cache = this.#cache;
    if (cache === undefined) return;
    const index = entries.reduce((newest, entry) => Math.max(newest, entry.modifyIndex), 0);
    const copy = { index: String(index), entries };
    const { deferSave } = this.#options;
    if (deferSave === undefined) cache.saveSoon(() => copy);
    else deferSave(value, () => cache.saveNow(copy));
  }
}
