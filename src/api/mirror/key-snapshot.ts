import { utf8ToByteString } from "../../lib/util/byte-string.ts";
import { CowTree } from "../../lib/util/collections/cow-tree.ts";
import type { KvPair } from "../client/index.ts";

/** The keys and folders to read together. */
export interface KeySelection {
  /** Each key also selects the folder of the same name, as far as the token may read it. */
  readonly keys: readonly string[];
  /** Prefixes, which usually end in a slash. "" selects all keys. */
  readonly folders: readonly string[];
}

/** The entries of a selection at one index of the store. */
export class KeySnapshot {
  /** Indexed by the bytes of each key, which gives the store's order. */
  readonly #entries = new CowTree<KvPair>();

  constructor(entries: Iterable<KvPair>) {
    for (const entry of entries) this.#entries.set(utf8ToByteString(entry.key), entry);
  }

  get(key: string): KvPair | undefined {
    return this.#entries.get(utf8ToByteString(trimLeadingSlashes(key)));
  }

  /** Returns the entries whose keys start with a prefix, in the order of `kv.list`. */
  list(prefix = ""): readonly KvPair[] {
    return this.#entries.valuesUnder(utf8ToByteString(trimLeadingSlashes(prefix)));
  }
}

export function trimLeadingSlashes(name: string): string {
  return name.replace(/^\/+/, "");
}
