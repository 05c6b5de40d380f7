import type { Clock, Counter } from "../../lib/platform/index.ts";
import { IdTable } from "../../lib/util/collections/id-table.ts";
import { LruCache } from "../../lib/util/collections/lru-cache.ts";
import { estimateSizeBySampling } from "../../lib/util/estimate-size.ts";
import {
  type InstanceWithChecks,
  isMaintenanceCheck,
  MAX_SMALL_LOOKUP_ROWS,
  SERF_CHECK_ID,
  type ServiceInstance,
} from "../../model/index.ts";
import type { DnsMemberList, DnsRegistrations } from "./interfaces.ts";
import {
  LAST_ANSWER_DELAY_MS,
  MAX_EMPTY_LAST_ANSWER_BYTES,
  MAX_LAST_ANSWER_AGE_MS,
  MAX_LAST_ANSWER_BYTES,
} from "./limits.ts";
import {
  type CatalogLookup,
  FAILED_LOOKUP,
  type FetchedLookup,
  type LookupResult,
} from "./lookups.ts";
import type { ResponseDependencyTracker } from "./response-dependencies.ts";
import type { DnsSettings } from "./settings.ts";

/**
 * How long a lookup may take before its last answer is served during an outage, which lasts from a
 * failed lookup to the next successful one.
 */
const OUTAGE_ANSWER_DELAY_MS = 100;
/** Minimum interval between two searches for late lookups. */
const LATE_LOOKUP_SWEEP_MS = 50;
/** An outage also ends after this long without a failure. */
const OUTAGE_MEMORY_MS = 30_000;
/** Minimum interval between the retries of a lookup in an outage. */
const OUTAGE_RETRY_INTERVAL_MS = 1_000;

interface LastAnswersOptions {
  readonly clock: Clock;
  readonly datacenter: string;
  readonly nodeName: string;
  readonly members: DnsMemberList | undefined;
  readonly registrations: DnsRegistrations | undefined;
  readonly served: Counter;
}

interface RemoteLookup {
  /** The key of a lookup with a tag is that of the whole service, followed by the tag. */
  readonly key: string;
  readonly selection?: Extract<CatalogLookup, { kind: "instances" }> | undefined;
  readonly datacenter: string;
  readonly settings: DnsSettings;
  readonly sources: ResponseDependencyTracker;
  /** Asks the servers. Resolves with `undefined` if that fails. */
  readonly fetch: () => Promise<FetchedLookup | undefined>;
}

/** A pending lookup that has a last result. */
interface Waiter {
  readonly id: number;
  readonly lookup: RemoteLookup;
  readonly lateAt: number;
  readonly resolve: (result: LookupResult) => void;
}

interface Entry {
  found: LookupResult;
  readonly index: number;
  receivedAt: number;
  /** How stale the server's state already was. */
  lastContactMs: number;
  /** In an outage, the time before which the servers are not asked again. */
  retryAt: number;
  /** The result to serve, kept until the next retry if it is large. */
  filtered: LookupResult | undefined;
}

/** Keeps the last result of each lookup, and serves it when the servers give none (RFC 8767). */
export class LastAnswers {
  readonly #options: LastAnswersOptions;
  readonly #entries = new LruCache<string, Entry>(MAX_LAST_ANSWER_BYTES);
  /** A separate cache, so that queries for unknown names cannot evict the known ones. */
  readonly #emptyEntries = new LruCache<string, Entry>(MAX_EMPTY_LAST_ANSWER_BYTES);
  /** When each datacenter last failed a lookup, unless it has answered one since. */
  readonly #failedAt = new Map<string, number>();
  /** Bounded by `MAX_PENDING_QUERIES`. */
  readonly #waiters = new IdTable<Waiter>();
  #lastWaiterId = 0;
  #sweep: { readonly at: number; readonly timer: Disposable } | undefined;
  #generation = 0;

  constructor(options: LastAnswersOptions) {
    this.#options = options;
  }

  /** Discards all results, including those of pending lookups. */
  clear(): void {
    this.#generation++;
    this.#waiters.clear();
    this.#sweep?.timer[Symbol.dispose]();
    this.#sweep = undefined;
    this.#entries.clear();
    this.#emptyEntries.clear();
  }

  /** Returns the servers' result, or the last one if they fail or are late. */
  find(lookup: RemoteLookup): Promise<LookupResult> {
    const now = this.#options.clock.now();
    const entry = this.#getUsableEntry(lookup, now);
    const failedAt = this.#failedAt.get(lookup.datacenter);
    const isOutage = failedAt !== undefined && now - failedAt < OUTAGE_MEMORY_MS;
    if (entry !== undefined) {
      if (isOutage && now < entry.retryAt)
        return Promise.resolve(this.#serve(lookup) ?? FAILED_LOOKUP);
      entry.retryAt = now + OUTAGE_RETRY_INTERVAL_MS;
      entry.filtered = undefined;
    }
    const generation = this.#generation;
    const lateAt = now + (isOutage ? OUTAGE_ANSWER_DELAY_MS : LAST_ANSWER_DELAY_MS);
    return new Promise((resolve, reject) => {
      const waiter = { id: ++this.#lastWaiterId, lookup, lateAt, resolve };
      if (entry !== undefined) {
        this.#waiters.set(waiter.id, waiter);
        this.#scheduleSweep(lateAt);
      }
      lookup
        .fetch()
        .then((fetched) => {
          if (fetched === undefined) this.#fallBack(waiter);
          else {
            this.#waiters.delete(waiter.id);
            this.#failedAt.delete(lookup.datacenter);
            if (generation === this.#generation) this.#store(lookup, fetched, now);
          }
          resolve(fetched?.found ?? FAILED_LOOKUP);
        })
        .catch(reject);
    });
  }

  /** Finds late lookups with one timer, because a timer for each would slow down every query. */
  #scheduleSweep(at: number): void {
    if (this.#sweep !== undefined && this.#sweep.at <= at) return;
    const { clock } = this.#options;
    this.#sweep?.timer[Symbol.dispose]();
    const timer = clock.after(Math.max(LATE_LOOKUP_SWEEP_MS, at - clock.now()), () => {
      this.#sweep = undefined;
      const now = clock.now();
      for (const waiter of this.#waiters.values()) {
        if (now >= waiter.lateAt) this.#fallBack(waiter);
        else this.#scheduleSweep(waiter.lateAt);
      }
    });
    this.#sweep = { at, timer };
  }

  /** Resolves a pending lookup with its cached result, unless that has expired. */
  #fallBack(waiter: Waiter): void {
    if (!this.#waiters.delete(waiter.id)) return;
    this.#failedAt.set(waiter.lookup.datacenter, this.#options.clock.now());
    const found = this.#serve(waiter.lookup);
    if (found !== undefined) waiter.resolve(found);
  }

  #getUsableEntry({ key, settings }: RemoteLookup, now: number): Entry | undefined {
    const entry = this.#entries.get(key) ?? this.#emptyEntries.get(key);
    if (entry === undefined) return undefined;
    const ageMs = now - entry.receivedAt + entry.lastContactMs;
    return ageMs < getMaxAgeMs(settings) ? entry : undefined;
  }

  #peek(key: string): Entry | undefined {
    return this.#entries.peek(key) ?? this.#emptyEntries.peek(key);
  }

  #store(
    { key, selection }: RemoteLookup,
    { found, meta }: FetchedLookup,
    requestedAt: number,
  ): void {
    const previous = this.#peek(key);
    const index = meta?.dataIndex ?? meta?.index ?? previous?.index ?? 0;
    // Responses to overlapping requests can arrive out of order.
    if (previous !== undefined && previous.receivedAt > requestedAt && previous.index > index)
      return;
    const receivedAt = this.#options.clock.now();
    const lastContactMs = meta?.lastContactMs ?? 0;
    const rows = countRows(found);
    // Most results are unchanged, and need not be measured again.
    if (previous?.index === index && countRows(previous.found) === rows) {
      // Replacing an equal result would promote every response to the old generation.
      if (!hasSameInstances(previous.found, found)) previous.found = found;
      previous.retryAt = 0;
      previous.filtered = undefined;
      previous.receivedAt = receivedAt;
      previous.lastContactMs = lastContactMs;
      return;
    }
    const entry = { found, index, receivedAt, lastContactMs, retryAt: 0, filtered: undefined };
    this.#put(key, entry);
    if (selection?.tag) this.#mergeIntoService(key, selection.tag, entry);
  }

  /** Replaces the instances with a tag in an older result for the whole service. */
  #mergeIntoService(key: string, tag: string, tagged: Entry): void {
    const serviceKey = key.slice(0, -tag.length);
    const entry = this.#peek(serviceKey);
    if (entry === undefined || !isNewer(tagged, entry)) return;
    const identify = ({ node, service }: InstanceWithChecks): string =>
      `${node.node}/${service.id}`;
    const current = listInstances(tagged);
    const ids = new Set(current.map(identify));
    const known = listInstances(entry);
    const others = known.filter((one) => !hasTag(one.service, tag) && !ids.has(identify(one)));
    const instances = [...current, ...others];
    // An instance may only have lost its tag, so the service is not known to be absent.
    if (instances.length === 0) return;
    this.#put(serviceKey, {
      ...entry,
      found: { kind: "instances", instances },
      filtered: undefined,
    });
  }

  /** Returns a lookup's result, or derives it from a newer one for the whole service. */
  #selectNewest({ key, selection }: RemoteLookup, own: Entry): LookupResult {
    if (!selection?.tag) return own.found;
    const { tag } = selection;
    const entry = this.#peek(key.slice(0, -tag.length));
    if (entry === undefined || !isNewer(entry, own)) return own.found;
    const instances = listInstances(entry).filter(({ service }) => hasTag(service, tag));
    return { kind: "instances", instances };
  }

  #put(key: string, entry: Entry): void {
    this.#entries.delete(key);
    this.#emptyEntries.delete(key);
    const cache = countRows(entry.found) === 0 ? this.#emptyEntries : this.#entries;
    // Keep the newest answer even if it exceeds the capacity by itself.
    const size = Math.min(Math.ceil(estimateSizeBySampling([key, entry])), cache.maxSize);
    cache.set(key, entry, { size });
  }

  #serve(lookup: RemoteLookup): LookupResult | undefined {
    const entry = this.#getUsableEntry(lookup, this.#options.clock.now());
    if (entry === undefined) return undefined;
    const found = entry.filtered ?? this.#applyLocalKnowledge(lookup, entry);
    if (countRows(entry.found) > MAX_SMALL_LOOKUP_ROWS) entry.filtered = found;
    if (found.kind === "failed") return found;
    this.#options.served.add(1);
    lookup.sources.usesLastAnswer = true;
    return found;
  }

  #applyLocalKnowledge(lookup: RemoteLookup, entry: Entry): LookupResult {
    const newest = this.#selectNewest(lookup, entry);
    let found = this.#omitUnavailable(newest, lookup.datacenter);
    if (lookup.settings.failOpen && newest.kind === "instances" && !hasHealthyInstance(found)) {
      const isLocal = lookup.datacenter === this.#options.datacenter;
      const instances = newest.instances.filter((each) => !isLocal || !this.#isWithdrawn(each));
      found = { ...newest, instances };
    }
    if (countRows(found) > 0) return found;
    // Other instances may have replaced the dead ones, so the name is not known to be absent. A new
    // local instance is not served, because only the servers know whether DNS may read it.
    return countRows(newest) > 0 || this.#isRegisteredHere(lookup) ? FAILED_LOOKUP : found;
  }

  /** Reports whether an instance's node has left, or the instance is in maintenance mode here. */
  #isWithdrawn({ node, service }: InstanceWithChecks): boolean {
    const { members, registrations, nodeName } = this.#options;
    if (node.node !== nodeName) return members?.member(node.node)?.status === "left";
    const checks = registrations?.checksOf(service.id) ?? [];
    return checks.some(({ checkId }) => isMaintenanceCheck(checkId));
  }

  #isRegisteredHere({ selection }: RemoteLookup): boolean {
    const { registrations, datacenter } = this.#options;
    if (selection?.datacenter !== datacenter || selection.connect) return false;
    const { service, tag } = selection;
    return (registrations?.services() ?? []).some(
      (own) => own.service.toLowerCase() === service && (tag === "" || hasTag(own, tag)),
    );
  }

  /** Omits dead nodes, and this node's instances that have become critical. */
  #omitUnavailable(result: LookupResult, datacenter: string): LookupResult {
    const { members, registrations, nodeName, datacenter: ownDatacenter } = this.#options;
    const origin = result.kind === "query" ? result.found?.datacenter : datacenter;
    if (members === undefined || origin !== ownDatacenter) return result;
    const isLive = ({ node, checks }: Pick<InstanceWithChecks, "node" | "checks">): boolean => {
      const status = members.member(node.node)?.status;
      // A node that gossip does not list is either external, or an agent that has been removed.
      if (status === undefined) return !checks.some(({ checkId }) => checkId === SERF_CHECK_ID);
      return status !== "failed" && status !== "left";
    };
    const isAvailable = (instance: InstanceWithChecks): boolean => {
      const { node, service, checks } = instance;
      // The response already handles a known critical check, which a prepared query may ignore.
      const isUndecided = node.node === nodeName && !checks.some(isCritical);
      return (
        isLive(instance) && !(isUndecided && registrations?.checksOf(service.id).some(isCritical))
      );
    };
    if (result.kind === "instances")
      return { ...result, instances: result.instances.filter(isAvailable) };
    if (result.kind === "query" && result.found !== undefined) {
      const instances = result.found.instances.filter(isAvailable);
      return { ...result, found: { ...result.found, instances } };
    }
    if (result.kind === "node" && result.node !== undefined)
      return isLive({ node: result.node, checks: [] }) ? result : FAILED_LOOKUP;
    return result;
  }
}

/** Compares the times too, because the indexes of a rebuilt cluster start again. */
function isNewer(entry: Entry, other: Entry): boolean {
  return entry.index > other.index && entry.receivedAt >= other.receivedAt;
}

function listInstances({ found }: Entry): readonly InstanceWithChecks[] {
  return found.kind === "instances" ? found.instances : [];
}

function hasHealthyInstance(found: LookupResult): boolean {
  return (
    found.kind === "instances" && found.instances.some(({ checks }) => !checks.some(isCritical))
  );
}

function hasTag({ tags }: Pick<ServiceInstance, "tags">, tag: string): boolean {
  return tags?.some((each) => each.toLowerCase() === tag) ?? false;
}

function isCritical({ status }: { readonly status: string }): boolean {
  return status === "critical";
}

function getMaxAgeMs({ allowStale, maxStaleMs, useCache, cacheMaxAgeMs }: DnsSettings): number {
  if (!allowStale) return 0;
  const maxAgeMs = Math.min(maxStaleMs, MAX_LAST_ANSWER_AGE_MS);
  return useCache && cacheMaxAgeMs > 0 ? Math.min(maxAgeMs, cacheMaxAgeMs) : maxAgeMs;
}

/** Compares two results of one index and length, which differ only if permissions have changed. */
function hasSameInstances(a: LookupResult, b: LookupResult): boolean {
  if (a.kind !== "instances" || b.kind !== "instances") return false;
  return a.instances.every(({ service }, at) => {
    const other = b.instances[at]?.service;
    return service.id === other?.id && service.node === other.node;
  });
}

function countRows(result: LookupResult): number {
  switch (result.kind) {
    case "instances":
      return result.instances.length;
    case "query":
      return result.found?.instances.length ?? 0;
    case "node":
      return Number(result.node !== undefined);
    case "reverse":
      return Number(result.target !== undefined);
    case "elsewhere":
    case "failed":
      return 0;
  }
}
