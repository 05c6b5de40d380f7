import type { ServerContext } from "../context.ts";
import { findCheck } from "../state/index.ts";
import { SERF_CHECK_ID } from "./unlisted-nodes.ts";

/**
 * How long a member that returns stays critical if its agent reports no sync. An agent whose
 * token may not write the node reports none.
 */
const MAX_SYNC_WAIT_MS = 3_000;

/**
 * Keeps a failed member critical after its return until its agent has synced. Until then, the
 * catalog has the services and check results from before the failure.
 */
export class ReturningMemberTracker {
  readonly #context: ServerContext;
  readonly #waiting = new Map<string, { readonly since: number; isSyncRequested: boolean }>();
  /**
   * The time of each critical node's last anti-entropy sync. An agent can report a sync before
   * gossip marks its node as alive.
   */
  readonly #syncedAt = new Map<string, number>();

  constructor(context: ServerContext) {
    this.#context = context;
  }

  get hasWaitingMembers(): boolean {
    return this.#waiting.size > 0;
  }

  /** Returns whether a live member must stay critical for now. The first call starts its wait. */
  mustWait(name: string): boolean {
    if (this.#syncedAt.has(name) || !this.#hasHiddenServices(name)) return false;
    const now = this.#context.platform.clock.now();
    const wait = this.#waiting.get(name) ?? { since: now, isSyncRequested: false };
    this.#waiting.set(name, wait);
    return now - wait.since < MAX_SYNC_WAIT_MS;
  }

  /** Records that an agent has synced. Returns whether its member was waiting for that. */
  recordSync(name: string): boolean {
    if (this.#isCritical(name)) this.#syncedAt.set(name, this.#context.platform.clock.now());
    return this.#waiting.has(name);
  }

  /**
   * Drops outdated entries, and returns the waiting members that have not been asked to sync yet.
   * An agent does not always notice that it was considered failed.
   */
  poll(): readonly string[] {
    const now = this.#context.platform.clock.now();
    for (const [name, syncedAt] of this.#syncedAt)
      if (now - syncedAt >= MAX_SYNC_WAIT_MS) this.#syncedAt.delete(name);
    if (this.#waiting.size === 0) return [];
    const members = this.#context.members.members();
    const alive = new Set(members.flatMap(({ name, status }) => (status === "alive" ? name : [])));
    const unrequested: string[] = [];
    for (const [name, wait] of this.#waiting) {
      if (!alive.has(name) || !this.#isCritical(name)) this.#waiting.delete(name);
      else if (!wait.isSyncRequested) unrequested.push(name);
      wait.isSyncRequested = true;
    }
    return unrequested;
  }

  clear(): void {
    this.#waiting.clear();
    this.#syncedAt.clear();
  }

  #hasHiddenServices(name: string): boolean {
    if (!this.#isCritical(name)) return false;
    const services = this.#context.state.catalog.nodeServices(name).value?.services ?? [];
    return services.some(({ id }) => id !== "consul");
  }

  #isCritical(name: string): boolean {
    return findCheck(this.#context.state.tables, name, SERF_CHECK_ID)?.status === "critical";
  }
}
