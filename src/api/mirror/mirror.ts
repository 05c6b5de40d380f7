import { isDeepStrictEqual } from "node:util";
import { createTimeoutSignal } from "../../lib/platform/dial/index.ts";
import { combineSignals } from "../../lib/util/async/abort.ts";
import { utf8ToByteString } from "../../lib/util/byte-string.ts";
import { CowTree } from "../../lib/util/collections/cow-tree.ts";
import { getErrorMessage, ignoreOperationalError, KvorumError } from "../../lib/util/errors.ts";
import { asJsonObject, asString, type JsonObject, type JsonValue } from "../../lib/util/json.ts";
import { memoizeByObject } from "../../lib/util/memoize.ts";
import {
  type ChangeEvent,
  type ChangeFeed,
  Client,
  decodeKvPair,
  isTransient,
  type KvPair,
  loadClock,
  sleepUnlessAborted,
} from "../client/index.ts";
import { runCallback } from "./callbacks.ts";
import { createFeed, decodeKeyChange, type KeyChange, type KeyChangeOptions } from "./changes.ts";
import { MirrorCache, type MirrorCopy } from "./mirror-cache.ts";
import { subscribe } from "./subscription.ts";

/** How long a mirror waits for its first listing if it can start from a file instead. */
const CACHED_START_TIMEOUT_MS = 5_000;

/** The feed of each mirror, which is not part of the library's interface. */
const mirrorFeeds = new WeakMap<Mirror, ChangeFeed>();

export interface MirrorOptions
  extends Pick<KeyChangeOptions, "datacenter" | "stale" | "stream" | "previous" | "expiry"> {
  /** Saves the copy in this file. During an outage, the mirror starts from it, with `error` set. */
  readonly cacheFile?: string | undefined;
  /** Cancels the first listing. To stop a mirror, dispose of it. */
  readonly signal?: AbortSignal;
  /**
   * Receives every change of the copy, after the mirror has applied it: those of a write or a
   * transaction, or the differences that a new listing has found.
   */
  readonly onChange?: (changes: readonly KeyChange[]) => void;
  /** Receives the reason after a new listing has replaced all entries, such as `restored`. */
  readonly onReset?: (reason: string) => void;
  /** Receives each error that leaves the copy out of date. */
  readonly onError?: (error: KvorumError) => void;
}

/** A local copy of a key prefix. It always shows the store at one index. */
export interface Mirror extends AsyncDisposable {
  readonly size: number;
  readonly index: string;
  /** The epoch of `index`, if the agent reports one. */
  readonly epoch?: string | undefined;
  /** Why the copy may be out of date or hidden by ACLs, or `undefined` while it is current. */
  readonly error: KvorumError | undefined;
  /** Returns the entry of a key, given by its full name. */
  get(key: string): KvPair | undefined;
  /** Returns the entries whose keys start with a prefix, in the order of `kv.list`. */
  list(prefix?: string): readonly KvPair[];
}

/** Starts a mirror. Rejects if the first listing fails; later failures are retried. */
export async function mirrorPrefix(
  client: Client,
  prefix: string,
  options: MirrorOptions,
): Promise<Mirror> {
  const cache = openMirrorCache(client, prefix, options);
  return startMirror(client, prefix, options, { cache, saved: await cache?.load() });
}

/** Returns the cache in `cacheFile`, or `undefined` without that option. */
export function openMirrorCache(
  client: Client,
  prefix: string,
  options: Pick<MirrorOptions, "cacheFile" | "datacenter">,
): MirrorCache | undefined {
  const datacenter = options.datacenter ?? Client.getOptions(client).datacenter ?? "";
  return options.cacheFile ? new MirrorCache(options.cacheFile, { prefix, datacenter }) : undefined;
}

interface MirrorSetup {
  readonly cache?: MirrorCache | undefined;
  readonly saved: MirrorCopy | undefined;
  /** Returns the keys that ACLs must not hide. */
  readonly getRequiredKeys?: () => readonly string[];
  /** Selects the failures after which the mirror starts from `saved`. */
  readonly isOutage?: (error: unknown) => boolean;
  /** Returns at once, and retries the first listing like a later one. */
  readonly retriesStart?: boolean;
  /** Runs when the copy becomes current: after the first listing, and after each error. */
  readonly onCurrent?: () => void;
}

/** Starts a mirror that writes to `cache`, and starts from `saved` if it cannot read the store. */
export async function startMirror(
  client: Client,
  prefix: string,
  options: MirrorOptions,
  setup: MirrorSetup,
): Promise<Mirror> {
  const { saved, getRequiredKeys, isOutage = isTransient } = setup;
  const { onChange: _onChange, onReset: _onReset, cacheFile: _cacheFile, ...rest } = options;
  const onError = (error: KvorumError): void => {
    mirror.error = error;
    runCallback(options.onError, error);
  };
  const feedOptions = { ...rest, onError, index: undefined };
  const subject = { kind: "kv", name: prefix, sharesRows: true, getRequiredKeys } as const;
  const feed = createFeed(client, subject, feedOptions);
  const mirror = new KeyMirror(feed, options, setup);
  mirrorFeeds.set(mirror, feed);
  if (setup.retriesStart) await mirror.connectInBackground();
  else if (saved) await mirror.connectOrAdopt(saved, isOutage, options.signal);
  else await mirror.connect(options.signal);
  return mirror;
}

/** Reports whether a mirror has listed its prefix, and has had no error since it last caught up. */
export function isMirrorCurrent(mirror: Mirror): boolean {
  return mirror.index !== "" && mirror.error === undefined;
}

/**
 * Returns a function that reports whether the store still has the entries that the mirror has now.
 * It does not read them, and returns false if it cannot tell.
 */
export function prepareMirrorCheck(mirror: Mirror): (signal: AbortSignal) => Promise<boolean> {
  const feed = mirrorFeeds.get(mirror);
  const position = { index: mirror.index, epoch: mirror.epoch };
  return async (signal) =>
    (await feed?.isUnchangedSince(position, signal).catch(ignoreOperationalError)) === true;
}

/** Yields all entries of a feed, and again whenever they have changed, until `signal` aborts. */
export async function* watchEntries(
  feed: ChangeFeed,
  signal: AbortSignal,
): AsyncGenerator<readonly KvPair[], void, undefined> {
  const clock = await loadClock();
  let wake: (() => void) | undefined;
  const notify = (): void => wake?.();
  signal.addEventListener("abort", notify);
  await using mirror = new KeyMirror(feed, { onChange: notify, onReset: notify });
  let previous: readonly KvPair[] | undefined;
  try {
    await mirror.connect(signal);
    while (!signal.aborted) {
      const changed = new Promise<void>((resolve) => {
        wake = resolve;
      });
      const entries = mirror.list();
      // Skip the empty listing of a denied start. The feed has reported the denial to `onError`.
      if (mirror.error === undefined && !isDeepStrictEqual(entries, previous)) {
        // A consumer that waits for I/O may write, or never return. Resuming afterwards makes the
        // next result include its writes.
        using _idle = clock.after(0, () => void mirror[Symbol.asyncDispose]());
        previous = entries;
        // The consumer may modify its result.
        yield entries.map((entry) => ({ ...entry, value: Buffer.from(entry.value) }));
      }
      await mirror.connect(signal);
      await changed;
      // Lets the mirror apply the other events that it has received.
      await sleepUnlessAborted(0);
    }
  } catch (error) {
    if (!signal.aborted) throw error;
  } finally {
    signal.removeEventListener("abort", notify);
  }
}

class KeyMirror implements Mirror {
  index = "";
  epoch: string | undefined;
  error: KvorumError | undefined;
  readonly #feed: ChangeFeed;
  readonly #options: MirrorOptions;
  readonly #cache: MirrorCache | undefined;
  readonly #onCurrent: (() => void) | undefined;
  /** Indexed by the bytes of each key, which gives the store's order. */
  #entries = new CowTree<KvPair>();
  /** An incomplete listing, which readers do not see. */
  #listing: { readonly reason: string; readonly entries: CowTree<KvPair> } | undefined;
  #hasListed = false;
  #subscription: AsyncDisposable | undefined;

  constructor(feed: ChangeFeed, options: MirrorOptions, setup?: MirrorSetup) {
    this.#cache = setup?.cache;
    this.#onCurrent = setup?.onCurrent;
    this.#feed = feed;
    this.#options = options;
  }

  get size(): number {
    return this.#entries.size;
  }

  get(key: string): KvPair | undefined {
    return this.#entries.get(this.#toBytes(key));
  }

  list(prefix = ""): readonly KvPair[] {
    return this.#entries.valuesUnder(this.#toBytes(prefix));
  }

  /** Starts or resumes the feed unless it is running, and waits until it has caught up. */
  async connect(signal: AbortSignal | undefined): Promise<void> {
    this.#subscription ??= await subscribe(this.#feed, signal, (event) => this.#apply(event));
  }

  /** Like `connect`, but shows a saved copy for as long as an outage or a denial lasts. */
  async connectOrAdopt(
    saved: MirrorCopy,
    isOutage: (error: unknown) => boolean,
    signal: AbortSignal | undefined,
  ): Promise<void> {
    const timeout = createTimeoutSignal(CACHED_START_TIMEOUT_MS);
    try {
      await this.connect(combineSignals(signal, timeout));
      if (this.#feed.denial !== undefined) this.#adopt(saved);
    } catch (cause) {
      if (signal?.aborted || !isOutage(cause)) throw cause;
      const message = `The mirror shows its saved copy: ${getErrorMessage(cause)}`;
      this.error = new KvorumError("unavailable", message, { cause });
      this.#adopt(saved);
      // The feed lists again instead of resuming, because the copy may be another token's.
      await this.connectInBackground();
    }
  }

  /** Starts the feed without waiting for it. All of its failures are retried. */
  async connectInBackground(): Promise<void> {
    this.#feed.hasStarted = true;
    this.#subscription = await subscribe(this.#feed, undefined, (event) => this.#apply(event), {
      waitsForSync: false,
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await using _cache = this.#cache;
    await using _subscription = this.#subscription;
    this.#subscription = undefined;
  }

  #adopt(saved: MirrorCopy): void {
    this.index = saved.index;
    this.epoch = saved.epoch;
    for (const entry of saved.entries) addEntry(this.#entries, utf8ToByteString(entry.key), entry);
    this.#hasListed = true;
  }

  /** Drops a leading slash as other reads do, unless the copy has keys that begin with the name. */
  #toBytes(name: string): string {
    const bytes = utf8ToByteString(name);
    if (!name.startsWith("/")) return bytes;
    const [next] = this.#entries.entries(bytes);
    return next?.[0].startsWith(bytes) ? bytes : bytes.slice(1);
  }

  #apply(event: ChangeEvent<JsonValue, JsonValue>): void {
    const wasCurrent = isMirrorCurrent(this);
    if ("index" in event) {
      this.index = event.index;
      this.epoch = event.epoch;
      this.error = this.#feed.denial;
    }
    if (event.type === "reset") this.#listing = { reason: event.reason, entries: new CowTree() };
    if (event.type === "list") this.#addToListing(event.entries);
    if (event.type === "synced") this.#finishListing();
    if (event.type === "change") this.#applyChanges(event.changes);
    if (!wasCurrent && isMirrorCurrent(this)) this.#onCurrent?.();
  }

  #addToListing(rows: readonly JsonValue[]): void {
    if (this.#listing === undefined) return;
    const { reason, entries } = this.#listing;
    // Only the listings of blocking queries share their rows.
    const decode = reason === "no-stream" ? decodeSharedRow : decodeKvPair;
    for (const row of rows) addEntry(entries, readNameBytes(row, "Key"), decode(asJsonObject(row)));
  }

  #finishListing(): void {
    if (this.#listing === undefined) return;
    const before = this.#entries;
    this.#entries = this.#listing.entries;
    this.#saveSoon();
    if (this.#hasListed) this.#reportListing(before, this.#listing.reason);
    this.#hasListed = true;
    this.#listing = undefined;
  }

  #reportListing(before: CowTree<KvPair>, reason: string): void {
    const { onChange, onReset, previous = false } = this.#options;
    const changes = onChange ? [...listDifferences(before, this.#entries, previous)] : [];
    if (changes.length > 0) runCallback(onChange, changes);
    runCallback(onReset, reason);
  }

  #applyChanges(rows: readonly JsonValue[]): void {
    const changes: KeyChange[] = [];
    for (const row of rows) {
      const change = decodeKeyChange(row);
      changes.push(change);
      if (change.op === "delete") this.#entries.delete(readNameBytes(row, "Key"));
      else if (change.op === "delete-tree")
        this.#entries.deletePrefix(readNameBytes(row, "Prefix"));
      else this.#entries.set(readNameBytes(asJsonObject(row)["Entry"], "Key"), change.entry);
    }
    this.#saveSoon();
    runCallback(this.#options.onChange, changes);
  }

  #saveSoon(): void {
    // A denied start has an empty listing, which must not overwrite the cache file.
    if (this.#feed.denial !== undefined) return;
    const { index, epoch } = this;
    const entries = this.#entries;
    this.#cache?.saveSoon(() => ({ index, epoch, entries: entries.valuesUnder("") }));
  }
}

const decodeSharedRow = memoizeByObject<JsonObject, KvPair>(decodeKvPair);

/** Yields the changes that turn one listing into another, with the deletions first. */
function* listDifferences(
  before: CowTree<KvPair>,
  after: CowTree<KvPair>,
  includesPrevious: boolean,
): Generator<KeyChange> {
  for (const [name, previous] of before.entries())
    if (after.get(name) === undefined)
      yield { op: "delete", key: previous.key, ...(includesPrevious && { previous }) };
  // Equal indexes are not enough, because the listings can be of different clusters.
  for (const [name, entry] of after.entries())
    if (!isDeepStrictEqual(before.get(name), entry)) yield { op: "set", entry };
}

/** Returns the bytes of a key or prefix. A stream adds them in base64 if they are not UTF-8. */
function readNameBytes(row: JsonValue | undefined, field: "Key" | "Prefix"): string {
  const fields = asJsonObject(row);
  const base64 = field === "Key" ? fields["KeyBase64"] : fields["PrefixBase64"];
  return typeof base64 === "string" ? atob(base64) : utf8ToByteString(asString(fields[field]));
}

/** Adds an entry of a listing. In a blocking query, names that are not UTF-8 can look the same. */
function addEntry(entries: CowTree<KvPair>, name: string, entry: KvPair): void {
  const isAmbiguous = entry.key.includes("\ufffd") && entries.get(name) !== undefined;
  entries.set(isAmbiguous ? `${name}\0${String(entries.size).padStart(10)}` : name, entry);
}
