import type { JsonValue } from "../../../lib/util/json.ts";
import { compareStrings, sortInSteps } from "../../../lib/util/sort-steps.ts";
import type { UiListRow } from "./row.ts";

export interface UiPageOptions {
  /** Lowercase words that each row must contain. */
  readonly words: readonly string[];
  readonly status: string;
  readonly byName: boolean;
  readonly offset: number;
  readonly limit: number;
}

const STATUS_RANKS = { critical: 0, warning: 1, passing: 2, none: 3 } as const;

/** Searches and counts the rows of a list as they arrive, and selects one page of them. */
export class UiPageBuilder {
  readonly #options: UiPageOptions;
  readonly #counts = { critical: 0, warning: 0, passing: 0, none: 0 };
  /** The rows that have yet to be sorted. */
  readonly #unsorted: UiListRow[] = [];
  /** For each section of a list that arrives in order, the rows up to the end of the page. */
  readonly #sections: readonly [UiListRow[], UiListRow[]] = [[], []];
  #total = 0;
  #found = 0;

  constructor(options: UiPageOptions) {
    this.#options = options;
  }

  readonly add = (row: UiListRow): void => {
    const { words, status, offset, limit } = this.#options;
    this.#total += 1;
    if (words.length > 0 && !hasAll(row.search(), words)) return;
    this.#counts[row.status] += 1;
    if (status !== "" && row.status !== status) return;
    this.#found += 1;
    if (row.section === undefined) this.#unsorted.push(row);
    else if (this.#sections[row.section].length < offset + limit)
      this.#sections[row.section].push(row);
  };

  /** Returns the response. Yields after each step of sorting. */
  *finish(): Generator<undefined, JsonValue> {
    const { byName, offset, limit } = this.#options;
    const sorted = yield* sortInSteps(
      this.#unsorted,
      (a, b) =>
        (byName ? 0 : STATUS_RANKS[a.status] - STATUS_RANKS[b.status]) ||
        compareStrings(a.order, b.order),
    );
    const page = sorted.concat(...this.#sections).slice(offset, offset + limit);
    const Rows = page.map((row) => row.toJson());
    return { Total: this.#total, Found: this.#found, Counts: this.#counts, Rows };
  }
}

function hasAll(text: string, words: readonly string[]): boolean {
  const folded = text.toLowerCase();
  return words.every((word) => folded.includes(word));
}
