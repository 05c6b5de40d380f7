import type { Deadline, DeadlineScheduler } from "../../cluster/rpc/index.ts";
import { ANSWER_LEASE_MS, INVALIDATION_WAIT_MS } from "../../model/index.ts";
import { MAX_TRACKED_ANSWERS_PER_AGENT } from "../limits.ts";
import type { WatchSet } from "../state/index.ts";

/** A tracker outlasts one wait for invalidations, and the time that the next takes to arrive. */
const TRACKER_LIFETIME_MS = INVALIDATION_WAIT_MS + 30_000;
/** The answers of a token end this long before the token does, so that no lease outlasts it. */
const EXPIRY_MARGIN_MS = 2 * ANSWER_LEASE_MS;

/** The permissions with which answers were read. */
export interface TokenVersion {
  readonly secret: string;
  /** Changes with the token, its roles and its policies. */
  readonly id: string;
  readonly expiresAt: number;
}

/** An answer that an agent keeps. */
export interface TrackedAnswer {
  readonly tracker: AnswerTracker;
  readonly id: number;
  readonly secrets: readonly string[];
  readonly watch: Disposable;
}

export interface AnswerTrackerOptions {
  readonly deadlines: DeadlineScheduler;
  readonly wall: () => number;
  /** Returns `undefined` unless the secret belongs to a stored token. */
  readonly findToken: (secret: string) => TokenVersion | undefined;
  /** Returns a number that rises with each change of a token, role or policy. */
  readonly getAclIndex: () => number;
  /** The answers of all the server's trackers, from the oldest to the newest. */
  readonly all: Set<TrackedAnswer>;
  readonly onClose: (tracker: AnswerTracker) => void;
}

/** A server's record of the answers that one agent keeps, and of the invalidations that it is owed. */
export class AnswerTracker {
  readonly name: string;
  readonly #options: AnswerTrackerOptions;
  /** From the oldest to the newest. */
  readonly #answers = new Map<number, TrackedAnswer>();
  /** The sequence number of each invalidation that the agent has not acknowledged, by answer. */
  readonly #pending = new Map<number, number>();
  readonly #tokens = new Map<string, TokenVersion>();
  #sequence = 0;
  #checkedAclIndex = -1;
  #firstExpiryAt = Number.POSITIVE_INFINITY;
  #expiry: Deadline | undefined;
  #endWait: (() => void) | undefined;
  #isClosed = false;

  constructor(name: string, options: AnswerTrackerOptions) {
    this.name = name;
    this.#options = options;
    this.acknowledge(0);
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  get hasPending(): boolean {
    return this.#pending.size > 0;
  }

  /** Tracks a read of this tick that was made with `secrets`. Returns false if that is impossible. */
  track(id: number, watchSet: WatchSet, secrets: readonly string[]): boolean {
    this.checkTokens();
    if (!secrets.every((secret) => this.#recordToken(secret))) return false;
    const previous = this.#answers.get(id);
    if (previous !== undefined) this.#forget(previous);
    const [oldest] = this.#answers.values();
    if (oldest !== undefined && this.#answers.size >= MAX_TRACKED_ANSWERS_PER_AGENT)
      this.invalidate(oldest);
    if (this.#isClosed) return false;
    const watch = watchSet.wait(() => this.invalidate(answer));
    const answer: TrackedAnswer = { tracker: this, id, secrets, watch };
    this.#answers.set(id, answer);
    this.#options.all.add(answer);
    return true;
  }

  /** Stops tracking an answer, and tells the agent. */
  invalidate(answer: TrackedAnswer): void {
    this.#forget(answer);
    this.#pending.set(answer.id, ++this.#sequence);
    // An agent that does not collect its invalidations starts again, with a new tracker.
    if (this.#pending.size > MAX_TRACKED_ANSWERS_PER_AGENT) this.close();
    this.#endWait?.();
  }

  /** Drops the invalidations that the agent has received, and extends the tracker's life. */
  acknowledge(sequence: number): void {
    const { deadlines } = this.#options;
    for (const [id, at] of this.#pending) if (at <= sequence) this.#pending.delete(id);
    if (this.#expiry !== undefined) deadlines.cancel(this.#expiry);
    this.#expiry = deadlines.add(TRACKER_LIFETIME_MS, () => this.close());
  }

  listPending(): { readonly sequence: number; readonly ids: readonly number[] } {
    return { sequence: this.#sequence, ids: [...this.#pending.keys()] };
  }

  /** Resolves when there are invalidations, when the time is up, or when another wait starts. */
  wait(): Promise<void> {
    const { deadlines } = this.#options;
    this.#endWait?.();
    if (this.#pending.size > 0) return Promise.resolve();
    return new Promise((resolve) => {
      const end = (): void => {
        this.#endWait = undefined;
        deadlines.cancel(deadline);
        resolve();
      };
      const deadline = deadlines.add(INVALIDATION_WAIT_MS, end);
      this.#endWait = end;
    });
  }

  /** Invalidates the answers whose token has other permissions now, or is about to expire. */
  checkTokens(): void {
    if (this.#tokens.size === 0) return;
    const { getAclIndex, findToken } = this.#options;
    const aclIndex = getAclIndex();
    if (aclIndex === this.#checkedAclIndex && !this.#isImminent(this.#firstExpiryAt)) return;
    this.#checkedAclIndex = aclIndex;
    this.#firstExpiryAt = Number.POSITIVE_INFINITY;
    const tokenCount = this.#tokens.size;
    for (const { secret, id, expiresAt } of this.#tokens.values()) {
      if (this.#isImminent(expiresAt) || findToken(secret)?.id !== id) this.#tokens.delete(secret);
      else this.#firstExpiryAt = Math.min(this.#firstExpiryAt, expiresAt);
    }
    if (this.#tokens.size === tokenCount) return;
    for (const answer of this.#answers.values())
      if (!answer.secrets.every((secret) => this.#tokens.has(secret))) this.invalidate(answer);
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const answer of this.#answers.values()) this.#forget(answer);
    if (this.#expiry !== undefined) this.#options.deadlines.cancel(this.#expiry);
    this.#options.onClose(this);
    this.#endWait?.();
  }

  /** Remembers a token's permissions. Returns false if its answers cannot be tracked. */
  #recordToken(secret: string): boolean {
    if (this.#tokens.has(secret)) return true;
    const token = this.#options.findToken(secret);
    const isFull = this.#tokens.size >= MAX_TRACKED_ANSWERS_PER_AGENT;
    if (token === undefined || isFull || this.#isImminent(token.expiresAt)) return false;
    this.#tokens.set(secret, token);
    this.#firstExpiryAt = Math.min(this.#firstExpiryAt, token.expiresAt);
    return true;
  }

  #isImminent(expiresAt: number): boolean {
    return expiresAt - EXPIRY_MARGIN_MS <= this.#options.wall();
  }

  #forget(answer: TrackedAnswer): void {
    answer.watch[Symbol.dispose]();
    this.#answers.delete(answer.id);
    this.#options.all.delete(answer);
  }
}
