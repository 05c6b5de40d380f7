// Notices the requests that present a token which has expired or soon will.

import {
  type Clock,
  getDelayUntilNextPeriodMs,
  type Platform,
  RecurringTask,
  TimeSlicer,
} from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { diffTrees } from "../../lib/util/collections/cow-diff.ts";
import { CowTree, type FrozenTree } from "../../lib/util/collections/cow-tree.ts";
import { LruCache } from "../../lib/util/collections/lru-cache.ts";
import {
  type AclTokenRow,
  type DueTokenOnNode,
  getTokenDueTime,
  isShortLivedToken,
  type MethodName,
  RPC_METHODS,
  WARNING_REPORT_INTERVAL_MS,
} from "../../model/index.ts";
import type { StateStore } from "../state/index.ts";

const INDEX_INTERVAL_MS = 10_000;
/** A valid token stays in use for this long after a request. It outlasts a blocking query. */
const VALID_USE_MS = 11 * 60_000;
/** An expired token counts as in use for this long after a request. Its callers keep retrying. */
const EXPIRED_USE_MS = 2 * 60_000;
/** An agent's expired token counts as in use for this long after a refused report. */
const REFUSED_REPORT_MS = 3 * WARNING_REPORT_INTERVAL_MS;
/** An application may learn of its token's expiry from an error, and then get a new one. */
const RENEWAL_MS = 20_000;
/** The leader deletes a token by its own clock, which may be this far ahead. */
const CLOCK_SKEW_MS = 5_000;
const MAX_EXPIRED_TOKENS = 2_000;
const MAX_PRESENTED_TOKENS = 100;
const MAX_NODES_PER_TOKEN = 10;

interface WatchedToken extends Pick<AclTokenRow, "id" | "secretId" | "description"> {
  /** Both are in Unix milliseconds. */
  readonly expiresAt: number;
  readonly dueAt: number;
  readonly isShortLived: boolean;
}

/** The recent requests with one token through one agent. Times are in Unix milliseconds. */
interface Presentation {
  readonly firstAt: number;
  lastAt: number;
  /** True if the agent's own report was refused, so that it cannot say which tokens it holds. */
  isAgentToken: boolean;
  /** True if the agent has reported that it holds the token. */
  wasHeld: boolean;
}

/**
 * Keeps the tokens that expire by their secrets, also after the leader has deleted them. A request
 * costs one lookup in that map, which is usually empty.
 */
export class PresentedTokenTracker {
  readonly #state: StateStore;
  readonly #clock: Clock;
  readonly #bySecret = new Map<string, WatchedToken>();
  /** The deleted tokens among those, by accessor ID. */
  readonly #expired = new LruCache<string, WatchedToken>(MAX_EXPIRED_TOKENS + 1);
  readonly #presented = new Map<WatchedToken, Map<string, Presentation>>();
  #indexed: FrozenTree<AclTokenRow> = new CowTree<AclTokenRow>().freeze();

  constructor(state: StateStore, clock: Clock) {
    this.#state = state;
    this.#clock = clock;
  }

  /** Follows the token table until the result is disposed of. */
  start(jobs: Platform["jobs"]): Disposable {
    const clock = this.#clock;
    const pauseMs = (): number => getDelayUntilNextPeriodMs(clock.now(), INDEX_INTERVAL_MS);
    const run = (): Promise<void> => new TimeSlicer(clock).drive(this.#indexChanges());
    const job = jobs.add({ name: "token expiry check" });
    const task = new RecurringTask({ clock, job, run, pauseMs, failed: crashOnBug });
    task.next(0);
    return task;
  }

  /** Records a call that has entered the cluster through an agent. */
  record(secret: string, node: string, method: MethodName): void {
    const token = this.#bySecret.get(secret);
    if (token === undefined) return;
    const now = this.#clock.wall();
    if (now < token.dueAt) return;
    const { isUpkeep, usesAgentToken } = RPC_METHODS[method];
    // An agent keeps sending the token of a deployment, although its own is enough for the updates.
    if (token.isShortLived && isUpkeep && !usesAgentToken) return;
    const presentation = this.#findOrAdd(token, node, now);
    if (presentation === undefined) return;
    presentation.lastAt = now;
    presentation.isAgentToken ||= usesAgentToken && now >= token.expiresAt;
  }

  /** Records that the servers accept an agent's own token. */
  confirmAgentToken(node: string): void {
    for (const nodes of this.#presented.values())
      if (nodes.get(node)?.isAgentToken) nodes.delete(node);
  }

  /** Returns the due tokens that requests have presented, except those that their agents hold. */
  list(held: readonly DueTokenOnNode[]): readonly DueTokenOnNode[] {
    const now = this.#clock.wall();
    const holders = new Set(held.map(({ accessorId, node }) => `${accessorId} ${node}`));
    const found: DueTokenOnNode[] = [];
    for (const [{ id: accessorId, expiresAt }, nodes] of this.#presented)
      for (const [node, presentation] of nodes) {
        const { firstAt, lastAt, isAgentToken, wasHeld } = presentation;
        const isHeld = holders.has(`${accessorId} ${node}`);
        const isExpired = now >= expiresAt;
        const useMs = isExpired ? EXPIRED_USE_MS : VALID_USE_MS;
        const isIdle = Math.abs(now - lastAt) >= (isAgentToken ? REFUSED_REPORT_MS : useMs);
        const isReplaced = wasHeld && !isHeld && !isAgentToken;
        // A token that was in use ahead of its expiry stays a problem through that moment.
        const isInUse = isAgentToken || firstAt < expiresAt || lastAt - firstAt >= RENEWAL_MS;
        presentation.wasHeld = isHeld;
        if (isIdle || isReplaced) nodes.delete(node);
        else if (isInUse && !isHeld)
          found.push({ accessorId, expiresAt, node, use: isAgentToken ? "agent" : "application" });
      }
    for (const [token, nodes] of this.#presented)
      if (nodes.size === 0) this.#presented.delete(token);
    return found;
  }

  /** Returns a token's description, if it exists or this server has seen it expire. */
  findDescription(accessorId: string): string | undefined {
    const token = this.#state.acl.get("aclTokens", accessorId).value;
    return (token ?? this.#expired.get(accessorId))?.description;
  }

  #findOrAdd(token: WatchedToken, node: string, now: number): Presentation | undefined {
    let nodes = this.#presented.get(token);
    if (nodes === undefined && this.#presented.size < MAX_PRESENTED_TOKENS) {
      nodes = new Map();
      this.#presented.set(token, nodes);
    }
    if (nodes !== undefined && !nodes.has(node) && nodes.size < MAX_NODES_PER_TOKEN)
      nodes.set(node, { firstAt: now, lastAt: now, isAgentToken: false, wasHeld: false });
    return nodes?.get(node);
  }

  *#indexChanges(): Generator<void> {
    // Tokens that are still presented are the last to be forgotten.
    for (const { id } of this.#presented.keys()) this.#expired.get(id);
    const tokens = this.#state.tables.objects.rows.aclTokens.freeze();
    for (const { before, after } of diffTrees(this.#indexed, tokens)) {
      const old = this.#bySecret.get((before ?? after)?.secretId ?? "");
      if (old !== undefined && after === undefined) this.#recordDeletion(old);
      else if (old !== undefined) this.#forget(old);
      if (after !== undefined) this.#watch(after);
      yield;
    }
    this.#indexed = tokens;
  }

  #watch(row: AclTokenRow): void {
    const { id, secretId, description, expiresAt } = row;
    const dueAt = getTokenDueTime(row, "application");
    const isShortLived = isShortLivedToken(row);
    if (expiresAt !== undefined && Number.isFinite(dueAt))
      this.#bySecret.set(secretId, { id, secretId, description, expiresAt, dueAt, isShortLived });
  }

  #recordDeletion(token: WatchedToken): void {
    const isRevoked = token.expiresAt > this.#clock.wall() + CLOCK_SKEW_MS;
    if (isRevoked) return this.#forget(token);
    this.#expired.set(token.id, token);
    const oldest = this.#expired.size > MAX_EXPIRED_TOKENS ? this.#expired.pop() : undefined;
    if (oldest !== undefined) this.#forget(oldest);
  }

  #forget(token: WatchedToken): void {
    this.#bySecret.delete(token.secretId);
    this.#expired.delete(token.id);
    this.#presented.delete(token);
  }
}
