import { type Explanation, explain } from "../../../model/index.ts";
import { OPERATOR_TENANT, type RateLimitCharge } from "../../../model/workload/index.ts";
import type { SharedLimit } from "./limits.ts";

/** Counts each tenant's use of a rate limit in a sliding window. */
export class RateLimitBudget {
  readonly #now: number;
  readonly #windowMs: number;
  readonly #byTenant = new Map<string, number>();
  #total = 0;
  #nextReleaseAt = Number.POSITIVE_INFINITY;

  constructor(now: number, windowMs: number) {
    this.#now = now;
    this.#windowMs = windowMs;
  }

  /** The time at which the oldest charge leaves the window. */
  get nextReleaseAt(): number {
    return this.#nextReleaseAt;
  }

  add({ at, tenant }: RateLimitCharge): void {
    const releaseAt = at + this.#windowMs;
    if (releaseAt <= this.#now) return;
    this.#nextReleaseAt = Math.min(this.#nextReleaseAt, releaseAt);
    this.#byTenant.set(tenant, this.count(tenant) + 1);
    this.#total += 1;
  }

  count(tenant: string): number {
    return this.#byTenant.get(tenant) ?? 0;
  }

  /** Returns who has used up the tenant's share, or `undefined` if the tenant may continue. */
  findExhausted(tenant: string, limit: SharedLimit): Explanation | undefined {
    const isOperator = tenant === OPERATOR_TENANT;
    if (!isOperator && this.count(tenant) >= limit.namespace)
      return explain("the-namespace", { name: tenant });
    return this.#total >= (isOperator ? limit.operator : limit.namespaces)
      ? explain("the-cluster")
      : undefined;
  }
}
