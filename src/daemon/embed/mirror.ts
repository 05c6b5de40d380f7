import { isDeepStrictEqual } from "node:util";
import {
  type ChangeFeed,
  type Client,
  type KvPair,
  loadClock,
  sleepUnlessAborted,
} from "../../api/client/index.ts";
import { utf8ToByteString } from "../../lib/util/byte-string.ts";
import { CowTree } from "../../lib/util/collections/cow-tree.ts";
import type { KvorumError } from "../../lib/util/errors.ts";
import { runCallback } from "./callbacks.ts";
import {
  type ChangeOptions,
  createFeed,
  decodeKeyEvent,
  type KeyChange,
  type KeyEvent,
} from "./changes.ts";
import { subscribe } from "./subscription.ts";

export interface MirrorOptions extends Pick<ChangeOptions, "datacenter" | "stale"> {
  /** Cancels the first listing. To stop a mirror, dispose of it. */
  readonly signal?: AbortSignal;
  /** Receives the changes of each write or transaction, after the mirror has applied them. */
  readonly onChange?: (changes: readonly KeyChange[]) => void;
  /** Receives the reason after a new listing has replaced all entries, such as `restored`. */
  readonly onReset?: (reason: string) => void;
}

/** A local copy of a key prefix. It always shows the store at one index. */
export interface Mirror extends AsyncDisposable {
  readonly size: number;
  readonly index: string;
  /** Why the copy may be out of date, or `undefined` while it is connected. */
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
  { onChange, onReset, ...options }: MirrorOptions,
): Promise<Mirror> {
  const onError = (error: KvorumError): void => {
    mirror.error = error;
  };
  const feed = createFeed(client, "kv", prefix, { ...options, onError, index: undefined });
  const mirror = new KeyMirror(feed, onChange, onReset);
  await mirror.connect(options.signal);
  return mirror;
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
  await using mirror = new KeyMirror(feed, notify, notify);
  let previous: readonly KvPair[] | undefined;
  try {
    await mirror.connect(signal);
    while (!signal.aborted) {
      const changed = new Promise<void>((resolve) => {
        wake = resolve;
      });
      const entries = mirror.list();
      if (!isDeepStrictEqual(entries, previous)) {
        // A consumer that waits for I/O may write, or never return. Resuming afterwards makes the
        // next result include its writes.
        using _idle = clock.after(0, () => void mirror[Symbol.asyncDispose]());
        previous = entries;
        // The consumer may sort its array.
        yield [...entries];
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
  error: KvorumError | undefined;
  readonly #feed: ChangeFeed;
  readonly #onChange: MirrorOptions["onChange"];
  readonly #onReset: MirrorOptions["onReset"];
  /** Indexed by the bytes of each key, which gives the store's order. */
  #entries = new CowTree<KvPair>();
  /** An incomplete listing, which readers do not see. */
  #listing: { readonly reason: string; readonly entries: CowTree<KvPair> } | undefined;
  #hasListed = false;
  #subscription: AsyncDisposable | undefined;

  constructor(
    feed: ChangeFeed,
    onChange: MirrorOptions["onChange"],
    onReset: MirrorOptions["onReset"],
  ) {
    this.#feed = feed;
    this.#onChange = onChange;
    this.#onReset = onReset;
  }

  get size(): number {
    return this.#entries.size;
  }

  get(key: string): KvPair | undefined {
    return this.#entries.get(utf8ToByteString(key));
  }

  list(prefix = ""): readonly KvPair[] {
    return this.#entries.valuesUnder(utf8ToByteString(prefix));
  }

  /** Starts or resumes the feed unless it is running, and waits until it has caught up. */
  async connect(signal: AbortSignal | undefined): Promise<void> {
    this.#subscription ??= await subscribe(this.#feed, signal, (event) =>
      this.#apply(decodeKeyEvent(event)),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await using _subscription = this.#subscription;
    this.#subscription = undefined;
  }

  #apply(event: KeyEvent): void {
    if ("index" in event) {
      this.index = event.index;
      this.error = undefined;
    }
    if (event.type === "reset") this.#listing = { reason: event.reason, entries: new CowTree() };
    if (event.type === "list")
      for (const entry of event.entries)
        this.#listing?.entries.set(utf8ToByteString(entry.key), entry);
    if (event.type === "synced") this.#finishListing();
    if (event.type === "change") this.#applyChanges(event.changes);
  }

  #finishListing(): void {
    if (this.#listing === undefined) return;
    this.#entries = this.#listing.entries;
    if (this.#hasListed) runCallback(this.#onReset, this.#listing.reason);
    this.#hasListed = true;
    this.#listing = undefined;
  }

  #applyChanges(changes: readonly KeyChange[]): void {
    for (const change of changes) {
      if (change.op === "set") this.#entries.set(utf8ToByteString(change.entry.key), change.entry);
      else if (change.op === "delete") this.#entries.delete(utf8ToByteString(change.key));
      else this.#entries.deletePrefix(utf8ToByteString(change.prefix));
    }
    runCallback(this.#onChange, changes);
  }
}
