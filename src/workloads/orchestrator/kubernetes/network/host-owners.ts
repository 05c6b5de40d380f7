import { findCoveringWildcard } from "../../../../model/workload/index.ts";

/** Counts references by key and tenant. */
type Counts = Map<string, Map<string, number>>;

/** Records which tenants hold which route hosts. Hosts are in lower case. */
export class HostOwners {
  readonly #exact: Counts = new Map();
  /** The holders of the names below each wildcard. */
  readonly #covered: Counts = new Map();

  /** Adds or removes one reference. Returns whether the tenant has gained or lost the host. */
  count(tenant: string, host: string, change: 1 | -1): boolean {
    const wildcard = findCoveringWildcard(host);
    if (wildcard !== undefined) addCount(this.#covered, wildcard, tenant, change);
    return addCount(this.#exact, host, tenant, change) === (change === 1 ? 1 : 0);
  }

  holds(tenant: string, host: string): boolean {
    return this.#exact.get(host)?.has(tenant) ?? false;
  }

  countHolders(host: string): number {
    return this.#exact.get(host)?.size ?? 0;
  }

  /** Reports whether a tenant's rule for a host would take requests from another tenant. */
  isForeign(tenant: string, host: string): boolean {
    if (this.countHolders(host) > 0) return !this.holds(tenant, host);
    const wildcard = findCoveringWildcard(host);
    if (wildcard !== undefined)
      return this.countHolders(wildcard) > 0 && !this.holds(tenant, wildcard);
    const below = this.#covered.get(host);
    return below !== undefined && below.size > (below.has(tenant) ? 1 : 0);
  }
}

function addCount(counts: Counts, key: string, tenant: string, change: number): number {
  const tenants = counts.get(key) ?? new Map<string, number>();
  const count = (tenants.get(tenant) ?? 0) + change;
  if (count > 0) tenants.set(tenant, count);
  else tenants.delete(tenant);
  if (tenants.size > 0) counts.set(key, tenants);
  else counts.delete(key);
  return count;
}
