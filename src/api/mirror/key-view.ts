// Follows several keys and folders as one. Each prefix has a mirror, but two mirrors can be at
// different indexes. With more than one, a transaction reads the small prefixes, and the store
// confirms that the large ones have not changed meanwhile.
import { isDeepStrictEqual } from "node:util";
import { Timer } from "../../lib/platform/dial/index.ts";
import { combineSignals } from "../../lib/util/async/abort.ts";
import { coalesceConcurrentCalls } from "../../lib/util/async/coalesce-runs.ts";
import { UNKNOWN_VERSION } from "../../lib/util/consumers.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import {
  type CallOptions,
  type Client,
  createHiddenPartError,
  findHiddenPart,
  HiddenKeyCheck,
  isRefusal,
  isTransient,
  type KvPair,
} from "../client/index.ts";
import type { KeyChange } from "./changes.ts";
import type { InputVersion } from "./consumer-reporter.ts";
import { KeyFilter } from "./key-filter.ts";
import { type KeySelection, KeySnapshot } from "./key-snapshot.ts";
import {
  isMirrorCurrent,
  type Mirror,
  type MirrorOptions,
  prepareMirrorCheck,
  startMirror,
} from "./mirror.ts";
import { readPrefixes } from "./read-prefixes.ts";
import { RETRY_DELAY_MS } from "./retry.ts";

const READ_TIMEOUT_MS = 20_000;
/** Confirming a mirror takes a request of its own, which costs about as much as this many keys. */
const MIN_CONFIRMED_KEYS = 128;
/** Frequent writes can outrun every confirmation. The transaction then reads all prefixes. */
const MAX_CONFIRMATION_ATTEMPTS = 3;

type ReadOptions = CallOptions & { readonly signal: AbortSignal };

interface KeyViewOptions extends Pick<MirrorOptions, "datacenter" | "stale" | "stream" | "signal"> {
  /**
   * What happens if the first read fails. `reject` is the default. With `fall-back`, the view
   * starts with `error` set, for a caller that has a saved copy. `retry` does not wait for the read.
   */
  readonly atStart?: "reject" | "fall-back" | "retry";
  /** The snapshot of an earlier view. ACLs must not hide those of its keys that are selected. */
  readonly previous?: KeySnapshot | undefined;
  /** Returns the keys that ACLs must not hide, in place of those of the last snapshot. */
  readonly getKnownKeys?: () => readonly string[];
  /** If set, a folder that ACLs partly hide is an error, and this text is the error's remedy. */
  readonly incompleteRemedy?: string | undefined;
  /** Runs after each new snapshot, and when an error ends. */
  readonly onChange?: () => void;
  /** Runs whenever `versions` has changed without a new snapshot. */
  readonly onVersions?: () => void;
  /** Receives each error that leaves the snapshot out of date. */
  readonly onError?: (error: KvorumError) => void;
}

/** A selection of keys that is kept current. It never shows a part of a transaction. */
export interface KeyView extends AsyncDisposable {
  /** The last permitted answer of an agent, or `undefined` before the first one. */
  readonly snapshot: KeySnapshot | undefined;
  /** The versions that `snapshot` has of the selected names, or of their prefixes if they are many. */
  readonly versions: readonly InputVersion[];
  /** Why `snapshot` may be out of date: an outage, or ACLs that deny a part of the selection. */
  readonly error: KvorumError | undefined;
}

/** Starts to follow a selection. Failures after the start are retried. */
export async function watchKeys(
  client: Client,
  selection: KeySelection,
  options: KeyViewOptions = {},
): Promise<KeyView> {
  const view = new MirroredKeys(client, new KeyFilter(selection), options);
  try {
    await view.connect();
  } catch (error) {
    await view[Symbol.asyncDispose]();
    throw error;
  }
  return view;
}

class MirroredKeys implements KeyView {
  snapshot: KeySnapshot | undefined;
  versions: readonly InputVersion[];
  error: KvorumError | undefined;
  readonly #client: Client;
  readonly #filter: KeyFilter;
  readonly #options: KeyViewOptions;
  readonly #isStale: boolean;
  readonly #mirrors = new Map<string, Mirror>();
  readonly #disposed = new AbortController();
  readonly #refresh = coalesceConcurrentCalls(() => this.#update());
  #hasStarted = false;
  #retry: Timer | undefined;

  constructor(client: Client, filter: KeyFilter, options: KeyViewOptions) {
    this.#client = client;
    this.#filter = filter;
    this.#options = options;
    this.versions = filter.subjects.map((subject) => ({ ...subject, Version: UNKNOWN_VERSION }));
    this.#isStale = options.stale ?? "stale" in client.readQuery;
  }

  async connect(): Promise<void> {
    const { atStart = "reject", signal } = this.#options;
    const starts = this.#filter.prefixes.map((prefix) => this.#startMirror(prefix));
    for (const start of await Promise.allSettled(starts))
      if (start.status === "rejected") throw start.reason;
    await this.#refresh();
    signal?.throwIfAborted();
    if (atStart === "reject" && this.error !== undefined) throw this.error;
    this.#hasStarted = true;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#disposed.abort();
    this.#retry?.[Symbol.dispose]();
    await Promise.all([...this.#mirrors.values()].map((mirror) => mirror[Symbol.asyncDispose]()));
  }

  async #startMirror(prefix: string): Promise<void> {
    const { atStart, datacenter, stale, stream, signal } = this.#options;
    const refresh = (): void => void this.#refresh();
    const affectsSelection = (change: KeyChange): boolean =>
      change.op === "delete-tree" ||
      this.#filter.reportsPrefixes ||
      this.#filter.includes(change.op === "set" ? change.entry.key : change.key);
    const options: MirrorOptions = {
      datacenter,
      stale,
      stream,
      ...(signal && { signal }),
      onChange: (changes) => changes.some(affectsSelection) && refresh(),
      onReset: refresh,
      onError: (error) => this.#fail(error),
    };
    const mirror = await startMirror(this.#client, prefix, options, {
      saved: atStart === "fall-back" ? { index: "", entries: [] } : undefined,
      retriesStart: atStart === "retry",
      getRequiredKeys: () => this.#listRequiredKeys().filter((key) => key.startsWith(prefix)),
      isOutage: (error) => isTransient(error) || isRefusal(error),
      onCurrent: refresh,
    });
    this.#mirrors.set(prefix, mirror);
    this.error = mirror.error ?? this.error;
  }

  /** Lists the keys that ACLs must not hide. */
  #listRequiredKeys(): readonly string[] {
    const { getKnownKeys, previous } = this.#options;
    const known = getKnownKeys?.() ?? (this.snapshot ?? previous)?.list().map(({ key }) => key);
    return [...this.#filter.keys, ...(known ?? []).filter((key) => this.#filter.includes(key))];
  }

  get #isFollowing(): boolean {
    const mirrors = [...this.#mirrors.values()];
    const hasAll = mirrors.length === this.#filter.prefixes.length;
    return hasAll && mirrors.every(isMirrorCurrent) && !this.#disposed.signal.aborted;
  }

  /** Replaces the snapshot, or records why it cannot. */
  async #update(): Promise<void> {
    this.#retry?.[Symbol.dispose]();
    if (!this.#isFollowing) return;
    try {
      // The snapshot is at least as new as the mirrors are now.
      const positions = [...this.#mirrors].map(([prefix, { index, size }]) => {
        return { prefix, index: Number(index), isEmpty: size === 0 };
      });
      const snapshot = await this.#read();
      if (!this.#isFollowing) return;
      const previousVersions = this.versions;
      this.versions = this.#filter.listVersions(snapshot, positions);
      const isNew = !isDeepStrictEqual(snapshot.list(), this.snapshot?.list());
      const hasRecovered = this.error !== undefined;
      if (isNew) this.snapshot = snapshot;
      this.error = undefined;
      if (isNew || hasRecovered) this.#options.onChange?.();
      else if (!isDeepStrictEqual(previousVersions, this.versions)) this.#options.onVersions?.();
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      this.#fail(error);
      this.#scheduleRetry();
    }
  }

  async #read(): Promise<KeySnapshot> {
    const { datacenter, signal } = this.#options;
    const options = {
      query: { dc: datacenter, stale: this.#isStale },
      signal: combineSignals(this.#hasStarted ? undefined : signal, this.#disposed.signal),
      timeoutMs: READ_TIMEOUT_MS,
    };
    const snapshot =
      this.#mirrors.size > 1
        ? await this.#readAtOneIndex(options)
        : new KeySnapshot(this.#listSelected([...this.#mirrors.values()]));
    for (const folder of this.#filter.folders) await this.#checkFolder(folder, snapshot, options);
    return snapshot;
  }

  /** Rejects if ACLs deny a whole folder, or hide a part of one that must be complete. */
  async #checkFolder(prefix: string, snapshot: KeySnapshot, options: ReadOptions): Promise<void> {
    const { incompleteRemedy } = this.#options;
    // A folder that has its own mirror gets its denial from there.
    const mayBeDenied = !this.#mirrors.has(prefix) && snapshot.list(prefix).length === 0;
    if (incompleteRemedy === undefined && !mayBeDenied) return;
    const hidden = await findHiddenPart(this.#client, { prefix }, options);
    if (hidden === undefined || (incompleteRemedy === undefined && !hidden.missingPermission))
      return;
    throw createHiddenPartError(hidden, `keys under "${prefix}"`, incompleteRemedy ?? "");
  }

  /** Combines the large mirrors with a read of the other prefixes, if they are at one index. */
  async #readAtOneIndex(options: ReadOptions): Promise<KeySnapshot> {
    // A stale confirmation could come from another server than the transaction.
    const attempts = this.#isStale ? 0 : MAX_CONFIRMATION_ATTEMPTS;
    for (let attempt = 0; attempt < attempts; attempt++) {
      const all = [...this.#mirrors];
      const large = all.map(([, mirror]) => mirror).filter(isLarge);
      const small = all.filter(([, mirror]) => !isLarge(mirror)).map(([prefix]) => prefix);
      const checks = large.map(prepareMirrorCheck);
      const largeEntries = this.#listSelected(large);
      const smallEntries = await this.#readInTransaction(small, options);
      if (await passesAll(checks, options.signal))
        return new KeySnapshot(largeEntries.concat(smallEntries));
    }
    return new KeySnapshot(await this.#readInTransaction(this.#filter.prefixes, options));
  }

  /** Reads prefixes at one index. Rejects if ACLs hide an entry that their mirrors have. */
  async #readInTransaction(
    prefixes: readonly string[],
    options: ReadOptions,
  ): Promise<readonly KvPair[]> {
    if (prefixes.length === 0) return [];
    const mirrored = this.#listSelected(prefixes.flatMap((name) => this.#mirrors.get(name) ?? []));
    const entries = await readPrefixes(this.#client, prefixes, options);
    const snapshot = new KeySnapshot(entries.filter(({ key }) => this.#filter.includes(key)));
    const missing = mirrored.filter(({ key }) => snapshot.get(key) === undefined);
    const required = new Set(missing.length > 0 ? this.#listRequiredKeys() : []);
    // The mirrors learn of a lost permission later, and keep their token through a rotation.
    for (const { key, createIndex } of missing) {
      if (!required.has(key) || !this.#isMirrored(key)) continue;
      const check = new HiddenKeyCheck(() => [key]);
      check.startListing();
      const denial = await check.findDenial(this.#client, options, String(createIndex));
      if (denial !== undefined) throw denial;
    }
    // A follower may be behind the mirrors, which would then have no further change to signal.
    const countsAsCurrent =
      !this.#isStale || isDeepStrictEqual(snapshot.list(), new KeySnapshot(mirrored).list());
    if (!countsAsCurrent) this.#scheduleRetry();
    return snapshot.list();
  }

  #listSelected(mirrors: readonly Mirror[]): readonly KvPair[] {
    const entries = ([] as KvPair[]).concat(...mirrors.map((mirror) => mirror.list()));
    return entries.filter(({ key }) => this.#filter.includes(key));
  }

  #isMirrored(key: string): boolean {
    return [...this.#mirrors.values()].some((mirror) => mirror.get(key) !== undefined);
  }

  #scheduleRetry(): void {
    this.#retry?.[Symbol.dispose]();
    if (this.#disposed.signal.aborted) return;
    this.#retry = new Timer(RETRY_DELAY_MS, () => void this.#refresh());
  }

  #fail(error: KvorumError): void {
    if (this.#disposed.signal.aborted) return;
    this.error = error;
    this.#options.onError?.(error);
  }
}

function isLarge(mirror: Mirror): boolean {
  return mirror.size >= MIN_CONFIRMED_KEYS;
}

/** Runs checks in turn, so that they need only one connection. */
async function passesAll(
  checks: readonly ((signal: AbortSignal) => Promise<boolean>)[],
  signal: AbortSignal,
): Promise<boolean> {
  for (const check of checks) if (!(await check(signal))) return false;
  return true;
}
