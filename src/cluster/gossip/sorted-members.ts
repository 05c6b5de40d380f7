interface Named {
  readonly name: string;
}

/**
 * Keeps members sorted by name. Converts and repositions only changed members, since few change
 * between calls in a large pool.
 */
export class SortedMemberCache<Source extends Named, Member extends Named> {
  readonly #convert: (source: Source) => Member;
  #source: readonly Source[] = [];
  #sorted: readonly Member[] = [];

  constructor(convert: (source: Source) => Member) {
    this.#convert = convert;
  }

  /**
   * Returns the sorted list, reusing the previous array if nothing changed. Changes are detected by
   * object identity.
   */
  update(source: readonly Source[]): readonly Member[] {
    this.#sorted =
      this.#updateIncrementally(source) ??
      source.map((one) => this.#convert(one)).sort((a, b) => (a.name < b.name ? -1 : 1));
    this.#source = source;
    return this.#sorted;
  }

  /**
   * Updates the sorted list incrementally. Returns `undefined` if a full sort is needed because a
   * member was removed or most members are new.
   */
  #updateIncrementally(source: readonly Source[]): readonly Member[] | undefined {
    if (source.length < this.#source.length || source.length > 2 * this.#source.length)
      return undefined;
    let sorted: Member[] | undefined;
    for (let at = 0; at < source.length; at++) {
      const before = this.#source[at];
      const after = source[at] as Source;
      if (Object.is(before, after)) continue;
      if (before !== undefined && before.name !== after.name) return undefined;
      sorted ??= this.#sorted.slice();
      sorted.splice(
        findInsertionIndex(sorted, after.name),
        before === undefined ? 0 : 1,
        this.#convert(after),
      );
    }
    return sorted ?? this.#sorted;
  }
}

function findInsertionIndex(sorted: readonly Named[], name: string): number {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((sorted[middle] as Named).name < name) low = middle + 1;
    else high = middle;
  }
  return low;
}
