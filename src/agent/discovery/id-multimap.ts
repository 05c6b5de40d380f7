/** A multimap from group to IDs. Empty groups are deleted. */
export class IdMultimap {
  readonly #groups = new Map<string, Set<string>>();

  add(group: string, id: string): void {
    const ids = this.#groups.get(group);
    if (ids === undefined) this.#groups.set(group, new Set([id]));
    else ids.add(id);
  }

  delete(group: string, id: string): void {
    const ids = this.#groups.get(group);
    ids?.delete(id);
    if (ids?.size === 0) this.#groups.delete(group);
  }

  /** Returns the group's IDs in insertion order. */
  get(group: string): readonly string[] {
    return [...(this.#groups.get(group) ?? [])];
  }
}
