// Templates compute the names of keys from other keys, so a selection is known only after it has
// been read. The source therefore keeps one view that has loaded, and loads the next one beside it.
import { type Client, isTransient } from "../../../api/client/index.ts";
import {
  type KeySelection,
  type KeySnapshot,
  type KeyView,
  watchKeys,
} from "../../../api/mirror/index.ts";
import type { ConsumerSubject } from "../../../lib/util/consumers.ts";
import type { KvorumError } from "../../../lib/util/errors.ts";
import type { InputListener } from "./query-watch.ts";
import type { Versions } from "./versions.ts";

const KEY_MARK = "key ";
const FOLDER_MARK = "folder ";

interface Candidate {
  readonly names: ReadonlySet<string>;
  readonly started: Promise<KeyView>;
  view?: KeyView;
}

interface KeySourceOptions extends InputListener {
  readonly client: Client;
  readonly datacenter: string;
  /** Receives the work that must end before the command does. */
  readonly track: (task: Promise<unknown>) => void;
}

/** Names each key and folder of a selection, so that selections can be compared as sets. */
export function listSelectionNames({ keys, folders }: KeySelection): readonly string[] {
  return [...keys.map((key) => KEY_MARK + key), ...folders.map((folder) => FOLDER_MARK + folder)];
}

/** Reports whether a subject is one of the names of a selection, or a prefix of one. */
export function isSubjectSelected(
  { Kind, Name }: ConsumerSubject,
  names: ReadonlySet<string>,
): boolean {
  if (Kind === "key") return names.has(KEY_MARK + Name);
  if (names.has(FOLDER_MARK + Name)) return true;
  const starts = listSelectionNames({ keys: [Name], folders: [Name] });
  return [...names].some((name) => starts.some((start) => name.startsWith(start)));
}

/** The keys that templates read in one datacenter, always at one index. */
export class KeySource implements Disposable {
  readonly #options: KeySourceOptions;
  #current: Candidate | undefined;
  #next: Candidate | undefined;
  /** The last snapshot that templates have read. ACLs must not hide its keys from a later view. */
  #previous: KeySnapshot | undefined;
  /** The view of `#previous`, which may have been closed. */
  #lastView: KeyView | undefined;
  /** Whether ACLs denied `#next`, perhaps for a name that came from a placeholder. */
  #avoidsGuesses = false;

  constructor(options: KeySourceOptions) {
    this.#options = options;
  }

  get isLoading(): boolean {
    const view = this.#next?.view;
    return this.#next !== undefined && view?.snapshot === undefined && view?.error === undefined;
  }

  /** The newest versions of the view that templates have last read. */
  get versions(): Versions {
    return this.#lastView?.versions ?? [];
  }

  /** Lists the names that an error can quote, and the values from which they may be computed. */
  listNamesAndValues(): { names: readonly string[]; values: readonly Buffer[] } {
    const names = [...(this.#current?.names ?? []), ...(this.#next?.names ?? [])];
    return { names, values: this.#previous?.list().map(({ value }) => value) ?? [] };
  }

  /** Moves to the next view if it has loaded. Call it before templates read. */
  advance(): void {
    if (this.#next?.view?.snapshot !== undefined) {
      this.#close(this.#current);
      [this.#current, this.#next, this.#avoidsGuesses] = [this.#next, undefined, false];
    }
    this.#previous = this.#current?.view?.snapshot ?? this.#previous;
    this.#lastView = this.#current?.view ?? this.#lastView;
    if (isDenied(this.#next) && !this.#avoidsGuesses) {
      this.#close(this.#next);
      [this.#next, this.#avoidsGuesses] = [undefined, true];
    }
    // A denied view stands still, and would hide that the templates no longer need the denied key.
    if (isDenied(this.#current)) {
      this.#close(this.#current);
      this.#current = undefined;
    }
  }

  /** Returns the snapshot if it has all of `names`, and why it is missing or may be out of date. */
  lookUp(names: readonly string[]): {
    snapshot?: KeySnapshot | undefined;
    error?: KvorumError | undefined;
  } {
    const has = (candidate: Candidate | undefined): boolean =>
      names.every((name) => candidate?.names.has(name));
    if (has(this.#current))
      return { snapshot: this.#current?.view?.snapshot, error: this.#current?.view?.error };
    const error = has(this.#next) ? this.#next?.view?.error : undefined;
    return { error };
  }

  /** Follows the names that templates have read. A guess may have come from a placeholder. */
  select(certain: ReadonlySet<string>, guesses: ReadonlySet<string>): void {
    const isWanted = (name: string): boolean =>
      !this.#avoidsGuesses || this.#current?.names.has(name) === true;
    const names = new Set([...certain, ...[...guesses].filter(isWanted)]);
    if (hasNames(this.#next, names)) return;
    this.#close(this.#next);
    this.#next = hasNames(this.#current, names) ? undefined : this.#open(names);
  }

  [Symbol.dispose](): void {
    this.#close(this.#current);
    this.#close(this.#next);
  }

  #open(names: ReadonlySet<string>): Candidate {
    const { client, datacenter, onChange, onVersions, track } = this.#options;
    const listMarked = (mark: string): readonly string[] =>
      [...names].filter((name) => name.startsWith(mark)).map((name) => name.slice(mark.length));
    const selection = { keys: listMarked(KEY_MARK), folders: listMarked(FOLDER_MARK) };
    let lastMessage: string | undefined;
    const started = watchKeys(client, selection, {
      atStart: "retry",
      previous: this.#previous,
      datacenter: datacenter || undefined,
      onVersions,
      onChange() {
        lastMessage = undefined;
        onChange();
      },
      onError({ message }) {
        if (message !== lastMessage) onChange();
        lastMessage = message;
      },
    });
    const candidate: Candidate = { names, started };
    track(
      started.then((view) => {
        candidate.view = view;
        onChange();
      }),
    );
    return candidate;
  }

  #close(candidate: Candidate | undefined): void {
    if (candidate !== undefined)
      this.#options.track(candidate.started.then((view) => view[Symbol.asyncDispose]()));
  }
}

function isDenied(candidate: Candidate | undefined): boolean {
  const error = candidate?.view?.error;
  return error !== undefined && !isTransient(error);
}

function hasNames(candidate: Candidate | undefined, names: ReadonlySet<string>): boolean {
  return candidate?.names.size === names.size && [...names].every((it) => candidate.names.has(it));
}
