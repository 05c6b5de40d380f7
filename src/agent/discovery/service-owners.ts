import type { Clock } from "../../lib/platform/index.ts";
import { BadRequestError, FIXED_LIMIT_DETAIL, KvorumError } from "../../lib/util/errors.ts";
import type { CheckDefinition } from "../../model/index.ts";

/** Allows one worker per core of a large machine, and a second set of them during a reload. */
const MAX_OWNERS = 1_024;
const MAX_OWNER_CHARS = 128;

export interface PersistedOwners {
  readonly names: readonly string[];
  /** The owner that registered the current definition, or empty if the request named none. */
  readonly author: string;
}

/**
 * The processes that share one service instance, such as the old and new workers of a reload. Each
 * holds a lease, which it renews by updating a TTL check of the instance.
 */
export class ServiceOwners {
  readonly #clock: Clock;
  /** The monotonic time at which each owner's lease expires. */
  readonly #leases = new Map<string, number>();
  #author = "";

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get hasLiveOwner(): boolean {
    const now = this.#clock.now();
    return [...this.#leases.values()].some((expiresAt) => expiresAt > now);
  }

  /** Whether the owner that registered the current definition has left or expired. */
  get hasLostAuthor(): boolean {
    return this.#author !== "" && !this.#leases.has(this.#author);
  }

  /** Records the owner of a new definition. Throws if it has no TTL check, and as `renew` does. */
  register(owner: string, checks: readonly CheckDefinition[]): void {
    const ttlMs = getShortestTtlMs(checks);
    if (ttlMs === 0) throw new BadRequestError("A service with an owner needs a TTL check");
    this.renew(owner, ttlMs);
    this.#author = owner;
  }

  /**
   * Starts or extends a lease, and drops the expired ones. Returns whether the set of owners has
   * changed. Throws `KvorumError` if a limit is exceeded.
   */
  renew(owner: string, ttlMs: number): boolean {
    if (owner.length > MAX_OWNER_CHARS)
      throw new BadRequestError(`An owner can have at most ${MAX_OWNER_CHARS} characters`);
    const now = this.#clock.now();
    const expired = [...this.#leases].filter(([, expiresAt]) => expiresAt <= now);
    for (const [name] of expired) this.#leases.delete(name);
    const isNew = !this.#leases.has(owner);
    if (isNew && this.#leases.size >= MAX_OWNERS)
      throw new KvorumError(
        "too-many-requests",
        `A service can have at most ${MAX_OWNERS} owners`,
        { detail: FIXED_LIMIT_DETAIL },
      );
    this.#leases.set(owner, now + ttlMs);
    return isNew || expired.length > 0;
  }

  release(owner: string): void {
    this.#leases.delete(owner);
  }

  /** Gives each owner a new lease, because none could renew while the agent was down. */
  restore({ names, author }: PersistedOwners, checks: readonly CheckDefinition[]): void {
    const expiresAt = this.#clock.now() + getShortestTtlMs(checks);
    for (const name of names) this.#leases.set(name, expiresAt);
    this.#author = author;
  }

  clone(): ServiceOwners {
    const copy = new ServiceOwners(this.#clock);
    for (const [name, expiresAt] of this.#leases) copy.#leases.set(name, expiresAt);
    copy.#author = this.#author;
    return copy;
  }

  toPersisted(): PersistedOwners {
    return { names: [...this.#leases.keys()], author: this.#author };
  }
}

/** Returns 0 if the service has no TTL check. */
function getShortestTtlMs(checks: readonly CheckDefinition[]): number {
  const ttls = checks.map(({ ttlMs }) => ttlMs).filter((ttlMs) => ttlMs > 0);
  return ttls.length === 0 ? 0 : Math.min(...ttls);
}
