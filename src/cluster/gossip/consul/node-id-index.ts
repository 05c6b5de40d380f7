import type { GossipService, MergeCandidate } from "../types.ts";

type Pool = Pick<GossipService, "member" | "members">;

/**
 * Minimum size at which the index is pruned. Above this size, the index is pruned whenever it
 * doubles.
 */
const MIN_PRUNE_SIZE = 1_024;

/**
 * Maps node IDs to member names, so that a duplicate node ID is detected without scanning all
 * members.
 */
export class NodeIdIndex {
  readonly #names = new Map<string, string>();
  #pruneAt = MIN_PRUNE_SIZE;

  /**
   * Records the node ID of a joining node. Returns a rejection reason if another live member
   * already uses that ID.
   */
  claim(
    { name, ip, port, tags, gone }: MergeCandidate,
    pool: Pool | undefined,
  ): string | undefined {
    const id = tags.get("id")?.toLowerCase() ?? "";
    const holderName = this.#names.get(id);
    if (gone || id === "" || pool === undefined || holderName === name) return undefined;
    const holder = holderName === undefined ? undefined : pool.member(holderName);
    const isInUse = holder?.status === "alive" && holder.tags.get("id")?.toLowerCase() === id;
    // Allow a duplicate node ID at the same address. In that case, the same agent has restarted
    // under a new name.
    if (isInUse && (holder.ip !== ip || holder.port !== port)) {
      return `its node id "${id}" is in use by the running member "${holder.name}"; a cloned machine needs an empty data directory`;
    }
    if (this.#names.size >= this.#pruneAt) this.#prune(pool);
    this.#names.set(id, name);
    return undefined;
  }

  #prune(pool: Pool): void {
    for (const [id, name] of this.#names)
      if (pool.member(name) === undefined) this.#names.delete(id);
    this.#pruneAt = Math.max(MIN_PRUNE_SIZE, 2 * this.#names.size);
  }
}
