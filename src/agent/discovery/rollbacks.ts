/**
 * Takes back changes that could not be saved. Changes to one entry can overlap, so a failed change
 * that a newer one has replaced is taken back only if that one fails too.
 */
export class Rollbacks {
  /** By the version of an entry that a failed change created. */
  readonly #undoByVersion = new WeakMap<object, () => void>();

  /**
   * Call this right after a change. `getVersion` returns the object that identifies the entry's
   * current state, and `undo` must put the previous one back. Returns the function for a failure.
   */
  prepare(getVersion: () => object | undefined, undo: () => void): () => void {
    const version = getVersion();
    return () => {
      if (version !== undefined) this.#undoByVersion.set(version, undo);
      for (let current = getVersion(); current !== undefined; current = getVersion()) {
        const undoCurrent = this.#undoByVersion.get(current);
        if (undoCurrent === undefined) return;
        this.#undoByVersion.delete(current);
        undoCurrent();
      }
    };
  }
}
