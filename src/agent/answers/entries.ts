import { LRUCache } from "lru-cache";
import { estimateSizeBySampling } from "../../lib/util/estimate-size.ts";
import { Listeners } from "../../lib/util/listeners.ts";
import type { FetchedAnswer, Question } from "../../model/index.ts";
import { ENTRY_BYTES, MAX_ANSWER_BYTES, MAX_CACHED_ANSWERS, MIN_ROW_BYTES } from "./limits.ts";

type Space = keyof typeof MAX_ANSWER_BYTES;

/** What identifies an entry. */
interface EntryName extends Pick<Question<unknown>, "key" | "token" | "subject"> {
  readonly asker: Question<unknown>["asker"] | "cached";
}

/** A fetch that later lookups may wait for. */
export interface SharedFetch {
  readonly result: Promise<NumberedAnswer>;
  readonly retryDelayMs: number;
  /** The time from which a lookup starts another fetch, because this one's server may be silent. */
  readonly retryAt: number;
}

export interface NumberedAnswer {
  readonly answer: FetchedAnswer<unknown>;
  /** Counts the store's fetches, in the order of their start. */
  readonly number: number;
}

/** What the agent knows about one question of one token. */
export class Entry {
  readonly id: number;
  readonly key: string;
  readonly questionKey: string;
  readonly token: string;
  /** Identifies the token and the subject, if the question has one. */
  readonly group: string | undefined;
  space: Space | undefined;
  answer: FetchedAnswer<unknown> | undefined;
  isTracked = false;
  /** Counts invalidations, so that a fetch notices one that has overtaken its response. */
  version = 0;
  askedAt = Number.NEGATIVE_INFINITY;
  receivedAt = Number.NEGATIVE_INFINITY;
  /** The time at which the leader was last known to have the answer. */
  currentAt = Number.NEGATIVE_INFINITY;
  fetch: SharedFetch | undefined;
  /** Disposed of when the store forgets the entry. */
  readonly resources: Disposable[] = [];
  #listeners: Listeners<void> | undefined;

  constructor(id: number, question: EntryName) {
    this.id = id;
    this.key = getEntryKey(question);
    this.questionKey = question.key;
    this.token = question.token;
    this.group = getGroupKey(question);
  }

  readonly watch = (changed: () => void): Disposable => {
    this.#listeners ??= new Listeners();
    return this.#listeners.add(changed);
  };

  /** Ends the tracking of the answer, which was current until `currentAt` if it was tracked. */
  invalidate(currentAt: number): void {
    if (this.isTracked) this.currentAt = Math.max(this.currentAt, currentAt);
    this.isTracked = false;
    this.version++;
    this.notify();
  }

  /** Tells the watchers to discard what they have built from the answer. */
  notify(): void {
    this.#listeners?.emitAndClear();
  }
}

/** The entries of a store, which evicts the least recently used ones. */
export class EntryTable {
  readonly #spaces: Readonly<Record<Space, LRUCache<string, Entry>>>;
  readonly #byId = new Map<number, Entry>();
  readonly #byGroup = new Map<string, Set<Entry>>();
  readonly #watchPermissions: (token: string) => Disposable | undefined;
  #lastId = 0;

  /** `watchPermissions` is called for each entry that may be served without a server. */
  constructor(bytesFactor: number, watchPermissions: (token: string) => Disposable | undefined) {
    this.#watchPermissions = watchPermissions;
    const createSpace = (space: Space, max = 0): LRUCache<string, Entry> =>
      new LRUCache({
        max,
        maxSize: bytesFactor * MAX_ANSWER_BYTES[space],
        dispose: (entry, _key, reason) => reason === "evict" && this.#forget(entry),
      });
    this.#spaces = {
      dns: createSpace("dns"),
      empty: createSpace("empty"),
      http: createSpace("http"),
      cached: createSpace("cached", MAX_CACHED_ANSWERS),
    };
  }

  get(question: EntryName): Entry | undefined {
    const key = getEntryKey(question);
    const found = this.#spaces[question.asker].get(key);
    return question.asker === "dns" ? (found ?? this.#spaces.empty.get(key)) : found;
  }

  getById(id: number): Entry | undefined {
    return this.#byId.get(id);
  }

  list(): Iterable<Entry> {
    return this.#byId.values();
  }

  listGroup(question: EntryName): Iterable<Entry> {
    return this.#byGroup.get(getGroupKey(question) ?? "") ?? [];
  }

  add(question: EntryName): Entry {
    const entry = new Entry(++this.#lastId, question);
    this.#byId.set(entry.id, entry);
    if (entry.group !== undefined)
      this.#byGroup.set(
        entry.group,
        (this.#byGroup.get(entry.group) ?? new Set<Entry>()).add(entry),
      );
    const watch = question.asker === "http" ? undefined : this.#watchPermissions(entry.token);
    if (watch !== undefined) entry.resources.push(watch);
    this.place(entry, question.asker);
    return entry;
  }

  /** Accounts for an entry's answer. The newest answer stays, even if it fills its space alone. */
  place(entry: Entry, asker: EntryName["asker"]): void {
    const { answer, key } = entry;
    const rows = answer?.rows ?? 0;
    const bytes =
      answer?.bytes ?? Math.max(estimateSizeBySampling(answer?.value), rows * MIN_ROW_BYTES);
    if (entry.space !== undefined) this.#spaces[entry.space].delete(key);
    entry.space = asker === "dns" && rows === 0 ? "empty" : asker;
    const space = this.#spaces[entry.space];
    const size = Math.min(Math.ceil(ENTRY_BYTES + 2 * key.length + bytes), space.maxSize);
    space.set(key, entry, { size });
  }

  /** Forgets an entry that its space no longer has. */
  #forget(entry: Entry): void {
    this.#byId.delete(entry.id);
    const group = this.#byGroup.get(entry.group ?? "");
    group?.delete(entry);
    if (group?.size === 0) this.#byGroup.delete(entry.group ?? "");
    entry.invalidate(Number.NEGATIVE_INFINITY);
    for (const resource of entry.resources.splice(0)) resource[Symbol.dispose]();
  }

  deleteIf(isSelected: (entry: Entry) => boolean): void {
    for (const entry of this.#byId.values()) {
      if (!isSelected(entry)) continue;
      if (entry.space !== undefined) this.#spaces[entry.space].delete(entry.key);
      this.#forget(entry);
    }
  }
}

/** The length keeps the text of a token from running into that of a key. */
function getEntryKey({ token, key }: EntryName): string {
  return `${token.length} ${token}${key}`;
}

function getGroupKey({ token, subject }: EntryName): string | undefined {
  return subject === undefined ? undefined : `${token.length} ${token}${subject}`;
}
