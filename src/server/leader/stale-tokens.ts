import { diffTrees } from "../../lib/util/collections/cow-diff.ts";
import { CowTree, type FrozenTree } from "../../lib/util/collections/cow-tree.ts";
import { isInFuture } from "../../lib/util/wall-time.ts";
import type { AclChange, AclTokenRow } from "../../model/index.ts";
import type { StateStore } from "../state/index.ts";

/**
 * Finds expired tokens and tokens of removed nodes. It follows the changes to the token table, so a
 * pass does not scan the table.
 */
export class StaleTokenFinder {
  readonly #state: StateStore;
  readonly #expiring = new Map<string, AclTokenRow>();
  readonly #nodeTokens = new Map<string, AclTokenRow>();
  #indexed: FrozenTree<AclTokenRow> = new CowTree<AclTokenRow>().freeze();
  /** No token expires before this Unix time in milliseconds. */
  #earliestExpiry = Number.POSITIVE_INFINITY;
  /** No expiring token was created after this Unix time in milliseconds. */
  #latestCreation = 0;

  constructor(state: StateStore) {
    this.#state = state;
  }

  /**
   * Returns the changes that delete the stale tokens. Yields after examining each token.
   * `isOver` confirms that a token's lifetime has passed, in case a clock is or was wrong.
   */
  *find(
    now: number,
    isOver = (_createdAt: number, expiresAt: number): boolean => expiresAt <= now,
  ): Generator<void, readonly AclChange[]> {
    yield* this.#indexChanges();
    const stale = new Set<AclTokenRow>();
    if (this.#earliestExpiry <= now || isInFuture(this.#latestCreation, now)) {
      this.#earliestExpiry = Number.POSITIVE_INFINITY;
      this.#latestCreation = 0;
      for (const token of this.#expiring.values()) {
        const { expiresAt = Number.POSITIVE_INFINITY } = token;
        if (isOver(token.createdAt, expiresAt)) stale.add(token);
        this.#latestCreation = Math.max(this.#latestCreation, token.createdAt);
        this.#earliestExpiry = Math.min(this.#earliestExpiry, expiresAt);
        yield;
      }
    }
    for (const token of this.#nodeTokens.values()) {
      const { nodes } = this.#state.tables.objects.rows;
      if (nodes.get(token.swarmNode ?? "") === undefined) stale.add(token);
      yield;
    }
    return Array.from(stale, ({ id, modifyIndex }) => ({
      table: "aclTokens",
      seen: modifyIndex,
      delete: id,
    }));
  }

  *#indexChanges(): Generator<void> {
    const tokens = this.#state.tables.objects.rows.aclTokens.freeze();
    for (const { key, after: token } of diffTrees(this.#indexed, tokens)) {
      this.#expiring.delete(key);
      this.#nodeTokens.delete(key);
      if (token?.swarmNode !== undefined) this.#nodeTokens.set(key, token);
      if (token?.expiresAt !== undefined) {
        this.#expiring.set(key, token);
        this.#earliestExpiry = Math.min(this.#earliestExpiry, token.expiresAt);
        this.#latestCreation = Math.max(this.#latestCreation, token.createdAt);
      }
      yield;
    }
    this.#indexed = tokens;
  }
}
