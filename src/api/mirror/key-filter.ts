import type { ConsumerSubject } from "../../lib/util/consumers.ts";
import type { InputVersion } from "./consumer-reporter.ts";
import { type KeySelection, type KeySnapshot, trimLeadingSlashes } from "./key-snapshot.ts";

/** Leaves half of a client's streams to other watches, and fits in one transaction. */
const MAX_PREFIXES = 64;

interface MirrorPosition {
  readonly prefix: string;
  readonly index: number;
  readonly isEmpty: boolean;
}

/** Matches keys against a selection, and chooses the prefixes that must be watched for it. */
export class KeyFilter {
  readonly keys: ReadonlySet<string>;
  readonly folders: ReadonlySet<string>;
  /** Together these contain the whole selection, and none of them contains another. */
  readonly prefixes: readonly string[];
  /** The selected prefixes that do not end in a slash, which includes "". */
  readonly #partialNames: readonly string[];

  constructor({ keys, folders }: KeySelection) {
    this.keys = new Set(keys.map(trimLeadingSlashes));
    this.folders = new Set(folders.map(trimLeadingSlashes));
    this.prefixes = choosePrefixes([...this.keys, ...this.folders]);
    this.#partialNames = [...this.folders].filter((folder) => !folder.endsWith("/"));
  }

  /** Whether the selection has too many names to report, so that its prefixes stand for them. */
  get reportsPrefixes(): boolean {
    return this.keys.size + this.folders.size > MAX_PREFIXES;
  }

  get subjects(): readonly ConsumerSubject[] {
    const keys = this.reportsPrefixes ? [] : [...this.keys];
    const prefixes = this.reportsPrefixes ? this.prefixes : [...this.folders];
    return [
      ...keys.map((Name) => ({ Kind: "key" as const, Name })),
      ...prefixes.map((Name) => ({ Kind: "prefix" as const, Name })),
    ];
  }

  /** Returns the versions of the subjects in a snapshot that was read at or after these positions. */
  listVersions(snapshot: KeySnapshot, positions: readonly MirrorPosition[]): InputVersion[] {
    return this.subjects.map(({ Kind, Name }) => {
      if (Kind === "key") return { Kind, Name, Version: snapshot.get(Name)?.modifyIndex ?? 0 };
      const position = positions.find(({ prefix }) => Name.startsWith(prefix));
      const isEmpty = this.reportsPrefixes ? position?.isEmpty : snapshot.list(Name).length === 0;
      return { Kind, Name, Version: isEmpty ? 0 : (position?.index ?? 0) };
    });
  }

  includes(key: string): boolean {
    if (this.keys.has(key) || this.#partialNames.some((name) => key.startsWith(name))) return true;
    for (let slash = key.indexOf("/"); slash >= 0; slash = key.indexOf("/", slash + 1))
      if (this.keys.has(key.slice(0, slash)) || this.folders.has(key.slice(0, slash + 1)))
        return true;
    return false;
  }
}

/** Replaces the deepest names by their folders until few enough prefixes are left. */
function choosePrefixes(names: readonly string[]): readonly string[] {
  let prefixes = omitContained(names);
  while (prefixes.length > MAX_PREFIXES) {
    const paths = prefixes.map((prefix) => prefix.match(/[^/]*\/|[^/]+/g) ?? []);
    const depth = paths.reduce((deepest, path) => Math.max(deepest, path.length), 0);
    prefixes = omitContained(paths.map((path) => path.slice(0, depth - 1).join("")));
  }
  return prefixes;
}

function omitContained(names: readonly string[]): readonly string[] {
  const prefixes: string[] = [];
  for (const name of names.toSorted()) {
    const last = prefixes.at(-1);
    if (last === undefined || !name.startsWith(last)) prefixes.push(name);
  }
  return prefixes;
}
