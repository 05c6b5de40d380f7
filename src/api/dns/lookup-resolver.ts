import { type Clock, type Logger, runPageSteps } from "../../lib/platform/index.ts";
import { assertNever, crashOnBug } from "../../lib/util/assert.ts";
import { runInBackground } from "../../lib/util/async/background.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { Listeners } from "../../lib/util/listeners.ts";
import { runAllSteps } from "../../lib/util/steps.ts";
import {
  type CacheControl,
  type InstanceWithChecks,
  type LocalQueryExecution,
  type LocalReadResult,
  type LocalStateReader,
  MAX_SMALL_LOOKUP_ROWS,
  type MethodRequest,
  type MethodResponse,
  type ReadOptions,
  type RequestOutcomes,
} from "../../model/index.ts";
import type {
  DnsAgentCache,
  DnsMemberList,
  DnsReadMethod,
  DnsRegistrations,
  DnsRpcBackend,
  EmptyLookupExplainer,
} from "./interfaces.ts";
import { LastAnswers } from "./last-answers.ts";
import { SHORT_CACHE_TTL_MS, STALE_THRESHOLD_MS } from "./limits.ts";
import { LookupCache } from "./lookup-cache.ts";
import { recordLocalLookup, recordRemoteLookup } from "./lookup-outcomes.ts";
import {
  type CatalogLookup,
  FAILED_LOOKUP,
  type FetchedLookup,
  type LookupResult,
} from "./lookups.ts";
import type { DnsMetrics } from "./metrics.ts";
import type { UpstreamDnsForwarder } from "./recursors.ts";
import type { ResponseDependencyTracker } from "./response-dependencies.ts";
import { buildReverseLookupIndex, type ReverseLookupIndex } from "./reverse-index.ts";
import type { DnsIdentity, DnsSettings } from "./settings.ts";
import { SharedLookups } from "./shared-lookups.ts";

export interface LookupResolverOptions {
  readonly identity: DnsIdentity;
  readonly outcomes?: RequestOutcomes | undefined;
  readonly explainEmptyLookup?: EmptyLookupExplainer | undefined;
  /** Local server state, or `undefined` on a client agent. */
  readonly local: LocalStateReader | undefined;
  readonly backend: DnsRpcBackend;
  readonly cache: DnsAgentCache | undefined;
  readonly members?: DnsMemberList | undefined;
  readonly registrations?: DnsRegistrations | undefined;
  readonly recursors: UpstreamDnsForwarder;
  readonly metrics: DnsMetrics;
  readonly logger: Logger;
  readonly clock: Clock;
}

/**
 * Reverse lookup index of all addresses in the local state. The index is cached until an address
 * changes.
 */
interface CachedReverseIndex {
  /** Searched in order. Empty while the index of a large catalog is loading. */
  indexes: readonly ReverseLookupIndex[];
  readonly createdAt: number;
  readonly listeners: Listeners<void>;
  readonly forget: () => void;
}

/** A reverse index that was built by RPC, and the number of rows that were read for it. */
interface FetchedReverseIndex {
  readonly index: ReverseLookupIndex;
  readonly rows: number;
}

type InstancesRead = MethodResponse<"Health.ServiceNodes">;

/** Executes DNS lookups: synchronously from local state when allowed, otherwise by RPC. */
export class LookupResolver {
  readonly #options: LookupResolverOptions;
  readonly #lookups = new LookupCache();
  readonly #sharedInstances: SharedLookups<InstancesRead>;
  readonly #sharedIndexes: SharedLookups<FetchedReverseIndex>;
  readonly #lastAnswers: LastAnswers;
  #reverse: CachedReverseIndex | undefined;
  /** When the index of a large catalog may be loaded again. */
  #nextReverseLoadAt = 0;

  constructor(options: LookupResolverOptions) {
    this.#options = options;
    this.#sharedInstances = new SharedLookups(options.clock, ({ value }) => value.length);
    this.#sharedIndexes = new SharedLookups(options.clock, ({ rows }) => rows);
    const { clock, identity, members, registrations, metrics } = options;
    const { datacenter, nodeName } = identity;
    this.#lastAnswers = new LastAnswers({
      clock,
      datacenter,
      nodeName,
      members,
      registrations,
      served: metrics.lastAnswers,
    });
  }

  /** Whether ACLs filter the results. Permissions can change without any change to the data. */
  get isGuarded(): boolean {
    return this.#options.local?.isGuarded === true;
  }

  /**
   * Reports whether a cached response may be sent. That is always so on a client agent, which does
   * not cache responses with catalog data.
   */
  canUseCache({ maxStaleMs }: DnsSettings): boolean {
    return this.#options.local?.canServeCatalog(maxStaleMs) ?? true;
  }

  clearCache(): void {
    this.#lookups.clear();
    this.#lastAnswers.clear();
    this.#sharedInstances.clear();
    this.#sharedIndexes.clear();
    this.#reverse?.forget();
  }

  find(
    lookup: CatalogLookup,
    settings: DnsSettings,
    sources: ResponseDependencyTracker,
  ): LookupResult | Promise<LookupResult> {
    try {
      const found = this.#findLocal(lookup, settings, sources);
      if (found !== undefined) return found;
    } catch (error) {
      // The call below fails likewise, and then logs the error and records it for `status`.
      if (!(error instanceof KvorumError)) throw error;
    }
    return this.#findRemote(lookup, settings, sources);
  }

  /**
   * Runs a lookup against local state. Returns `undefined` if the local state is unavailable or too
   * stale, or if the lookup is large or for another datacenter.
   */
  #findLocal(
    lookup: CatalogLookup,
    settings: DnsSettings,
    sources: ResponseDependencyTracker,
  ): LookupResult | undefined {
    const { local, identity, clock } = this.#options;
    if (
      local === undefined ||
      !settings.allowStale ||
      settings.useCache ||
      !local.canServeCatalog(settings.maxStaleMs) ||
      lookup.kind === "elsewhere"
    )
      return undefined;
    if (lookup.kind === "reverse")
      return this.#findLocalReverse(lookup.name, local, settings, sources);
    if (lookup.datacenter !== identity.datacenter) return undefined;
    const key = getCacheKey(lookup);
    const now = clock.now();
    const cached = this.#lookups.get(key, now);
    if (cached !== undefined) {
      sources.reads(cached.watch);
      return cached.found;
    }
    if (lookup.kind === "query") return this.#executeLocalQuery(lookup, local, settings, sources);
    const options = buildReadOptions(lookup.datacenter, settings);
    const read =
      lookup.kind === "node"
        ? this.#local(local, "Catalog.NodeServices", { node: lookup.node, options })
        : this.#local(local, "Health.ServiceNodes", instancesRequest(lookup, settings));
    if (read === undefined) return undefined;
    const found = toLookupResult(lookup, read.value);
    recordLocalLookup(lookup, { found, meta: read.meta }, this.#options);
    sources.reads(this.#lookups.put(key, found, now, read.watch));
    return found;
  }

  #executeLocalQuery(
    lookup: Extract<CatalogLookup, { kind: "query" }>,
    local: LocalStateReader,
    settings: DnsSettings,
    sources: ResponseDependencyTracker,
  ): LookupResult | undefined {
    let run: LocalQueryExecution | undefined;
    try {
      run = local.execute(queryRequest(lookup, this.#options.identity, settings));
    } catch (error) {
      if (!(error instanceof KvorumError) || error.code !== "not-found") throw error;
      sources.markUncacheable();
      return emptyResult(lookup);
    }
    if (run === undefined) return undefined;
    this.#countIfStale(run.execution.meta.lastContactMs);
    const { needsShuffle } = run;
    const found: LookupResult = {
      kind: "query",
      found: run.execution.found,
      needsShuffle,
    };
    if (needsShuffle)
      sources.reads(
        this.#lookups.put(getCacheKey(lookup), found, this.#options.clock.now(), run.watch),
      );
    else sources.markUncacheable();
    return found;
  }

  #local<M extends DnsReadMethod>(
    local: LocalStateReader,
    method: M,
    request: MethodRequest<M>,
  ): LocalReadResult<M> | undefined {
    const read = local.read(method, request);
    if (read === undefined) return undefined;
    this.#countIfStale(read.meta.lastContactMs);
    return read;
  }

  /** Resolves a reverse lookup from an index that is rebuilt after a node or service changes. */
  #findLocalReverse(
    name: string,
    local: LocalStateReader,
    settings: DnsSettings,
    sources: ResponseDependencyTracker,
  ): LookupResult | undefined {
    this.#countIfStale(local.contact().lastContactMs);
    // ACL changes do not trigger a watch, so an ACL-filtered index must expire by age.
    if (
      this.isGuarded &&
      this.#reverse !== undefined &&
      this.#options.clock.now() - this.#reverse.createdAt > SHORT_CACHE_TTL_MS
    )
      this.#reverse.forget();
    const reverse = this.#reverse ?? this.#buildReverseIndex(local, settings);
    if (reverse === undefined || reverse.indexes.length === 0) return undefined;
    const { indexes, listeners } = reverse;
    sources.reads((changed) => listeners.add(changed));
    return { kind: "reverse", target: indexes.find((index) => index.has(name))?.get(name) };
  }

  #buildReverseIndex(
    local: LocalStateReader,
    settings: DnsSettings,
  ): CachedReverseIndex | undefined {
    const { identity, clock } = this.#options;
    if (clock.now() < this.#nextReverseLoadAt) return undefined;
    const options = buildReadOptions(identity.datacenter, settings);
    const nodesRequest = { nodeMeta: {}, near: "", options };
    const nodes = local.read("Catalog.Nodes", nodesRequest);
    const services = nodes && local.read("Internal.Services", { options });
    if (nodes !== undefined && services !== undefined) {
      const reverse = this.#cacheReverseIndex((forget) => [
        nodes.watch(forget),
        services.watch(forget),
      ]);
      reverse.indexes = [
        runAllSteps(buildReverseLookupIndex(nodes.value, services.value, identity)),
      ];
      return reverse;
    }
    if (local.watchList === undefined) return undefined;
    this.#nextReverseLoadAt = clock.now() + SHORT_CACHE_TTL_MS;
    // Watch before loading, so that a change during the load discards its result.
    const reverse = this.#cacheReverseIndex((forget) => [
      local.watchList?.("Catalog.Nodes", nodesRequest, forget),
      local.watchList?.("Internal.Services", { options }, forget),
    ]);
    const load = async (): Promise<void> => {
      const ofNodes = await this.#fetchReverseIndex("nodes", settings);
      const ofServices = await this.#fetchReverseIndex("services", settings);
      reverse.indexes = [ofNodes.index, ofServices.index];
    };
    // The lookup that started the load makes the same reads, and logs their error.
    runInBackground(load(), reverse.forget);
    return reverse;
  }

  /** Caches an empty reverse index until one of the watches that `watch` starts fires. */
  #cacheReverseIndex(
    watch: (forget: () => void) => readonly (Disposable | undefined)[],
  ): CachedReverseIndex {
    const listeners = new Listeners<void>();
    const forget = (): void => {
      if (this.#reverse === reverse) this.#reverse = undefined;
      for (const one of watches) one?.[Symbol.dispose]();
      listeners.emitAndClear();
    };
    const reverse = { indexes: [], createdAt: this.#options.clock.now(), listeners, forget };
    const watches = watch(forget);
    this.#reverse = reverse;
    return reverse;
  }

  #findRemote(
    lookup: CatalogLookup,
    settings: DnsSettings,
    sources: ResponseDependencyTracker,
  ): Promise<LookupResult> {
    sources.markUncacheable();
    const { local, identity } = this.#options;
    const fetch = (): Promise<FetchedLookup | undefined> => {
      const pending = this.#fetch(lookup, settings);
      recordRemoteLookup(lookup, pending, this.#options);
      return pending.catch((error: unknown) => this.#handleError(lookup, error));
    };
    // A server also answers from its own state, so its last remote result may not be its newest.
    if (local !== undefined || lookup.kind === "elsewhere")
      return fetch().then((fetched) => fetched?.found ?? FAILED_LOOKUP);
    const { datacenter } = lookup.kind === "reverse" ? identity : lookup;
    const name = lookup.kind === "reverse" ? lookup.name : getCacheKey(lookup);
    const key = `${datacenter}\n${lookup.kind === "query" ? lookup.clientIp : ""}\n${name}`;
    const selection = lookup.kind === "instances" ? lookup : undefined;
    return this.#lastAnswers.find({ key, selection, datacenter, settings, sources, fetch });
  }

  /** Returns the result that an error stands for, or `undefined` if the lookup has failed. */
  #handleError(lookup: CatalogLookup, error: unknown): FetchedLookup | undefined {
    crashOnBug(error);
    const code = error instanceof KvorumError ? error.code : undefined;
    if (code === "unknown-datacenter" && "datacenter" in lookup) {
      const fields = { datacenter: lookup.datacenter, error };
      this.#options.logger.debug("Lookup failed", fields, { isEvidence: true });
    }
    if (code === "unknown-datacenter" || (code === "not-found" && lookup.kind === "query"))
      return { found: emptyResult(lookup) };
    if (code === "permission-denied") this.#lastAnswers.clear();
    this.#options.logger.warn("Lookup failed", { kind: lookup.kind, error });
    return undefined;
  }

  async #fetch(lookup: CatalogLookup, settings: DnsSettings): Promise<FetchedLookup> {
    const { backend, recursors } = this.#options;
    switch (lookup.kind) {
      case "elsewhere": {
        const records = await recursors.resolveAddresses(lookup.name, settings);
        return { found: { kind: "elsewhere", records } };
      }
      case "query":
        return this.#query(lookup, settings);
      case "node": {
        const { value, meta } = this.#trackStaleness(
          await backend.call("Catalog.NodeServices", {
            node: lookup.node,
            options: buildReadOptions(lookup.datacenter, settings),
          }),
        );
        return { found: { kind: "node", node: value?.node }, meta };
      }
      case "instances": {
        const { value, meta } = await this.#instances(lookup, settings);
        return { found: { kind: "instances", instances: value }, meta };
      }
      case "reverse":
        return { found: await this.#findAddressOwner(lookup.name, settings) };
      default:
        return assertNever(lookup);
    }
  }

  async #findAddressOwner(name: string, settings: DnsSettings): Promise<LookupResult> {
    for (const table of ["nodes", "services"] as const) {
      const load = (): Promise<FetchedReverseIndex> => this.#fetchReverseIndex(table, settings);
      const { index } = await (settings.allowStale ? this.#sharedIndexes.get(table, load) : load());
      const target = index.get(name);
      if (target !== undefined) return { kind: "reverse", target };
    }
    return { kind: "reverse", target: undefined };
  }

  async #fetchReverseIndex(
    table: "nodes" | "services",
    settings: DnsSettings,
  ): Promise<FetchedReverseIndex> {
    const { identity, backend, clock } = this.#options;
    const options = buildReadOptions(identity.datacenter, settings);
    const nodes =
      table === "nodes"
        ? this.#trackStaleness(
            await backend.call("Catalog.Nodes", { nodeMeta: {}, near: "", options }),
          ).value
        : [];
    const instances =
      table === "services"
        ? this.#trackStaleness(await backend.call("Internal.Services", { options })).value
        : [];
    const rows = nodes.length + instances.length;
    const steps = buildReverseLookupIndex(nodes, instances, identity);
    const isSmall = rows <= MAX_SMALL_LOOKUP_ROWS;
    return { index: isSmall ? runAllSteps(steps) : await runPageSteps(clock, steps), rows };
  }

  #instances(
    lookup: Extract<CatalogLookup, { kind: "instances" }>,
    settings: DnsSettings,
  ): Promise<InstancesRead> {
    const { backend, cache } = this.#options;
    const request = instancesRequest(lookup, settings);
    if (!settings.useCache || cache === undefined) {
      const load = async (): Promise<InstancesRead> =>
        this.#trackStaleness(await backend.call("Health.ServiceNodes", request));
      const key = `${lookup.datacenter}\n${getCacheKey(lookup)}`;
      return settings.allowStale ? this.#sharedInstances.get(key, load) : load();
    }
    return cache
      .get("Health.ServiceNodes", request, buildCacheOptions(settings), () => {})
      .then(({ response }) => response);
  }

  async #query(
    lookup: Extract<CatalogLookup, { kind: "query" }>,
    settings: DnsSettings,
  ): Promise<FetchedLookup> {
    const { backend, cache, identity } = this.#options;
    const request = queryRequest(lookup, identity, settings);
    const { found, meta } =
      settings.useCache && cache !== undefined
        ? (await cache.get("Query.Execute", request, buildCacheOptions(settings), () => {}))
            .response
        : await backend.call("Query.Execute", request);
    this.#countIfStale(meta.lastContactMs);
    return { found: { kind: "query", found, needsShuffle: false }, meta };
  }

  #trackStaleness<R extends MethodResponse<DnsReadMethod>>(read: R): R {
    this.#countIfStale(read.meta.lastContactMs);
    return read;
  }

  #countIfStale(lastContactMs: number): void {
    if (lastContactMs > STALE_THRESHOLD_MS) this.#options.metrics.staleQueries.add(1);
  }
}

/** Returns the empty result for a lookup of an unknown datacenter or prepared query. */
function emptyResult(lookup: CatalogLookup): LookupResult {
  switch (lookup.kind) {
    case "node":
      return { kind: "node", node: undefined };
    case "query":
      return { kind: "query", found: undefined, needsShuffle: false };
    case "instances":
      return { kind: "instances", instances: [] };
    case "reverse":
      return { kind: "reverse", target: undefined };
    case "elsewhere":
      return { kind: "elsewhere", records: [] };
    default:
      return assertNever(lookup);
  }
}

/** Wraps a read result according to the kind of lookup. */
function toLookupResult(
  lookup: Extract<CatalogLookup, { kind: "node" | "instances" }>,
  value: NodeRead | readonly InstanceWithChecks[],
): LookupResult {
  if (lookup.kind === "node") return { kind: "node", node: (value as NodeRead)?.node };
  return { kind: "instances", instances: value as readonly InstanceWithChecks[] };
}

type NodeRead = MethodResponse<"Catalog.NodeServices">["value"];

/**
 * Returns the cache key of a lookup. The separator is safe because names cannot contain an
 * unescaped newline.
 */
function getCacheKey(
  lookup: Extract<CatalogLookup, { kind: "node" | "instances" | "query" }>,
): string {
  switch (lookup.kind) {
    case "node":
      return `node\n${lookup.node}`;
    case "query":
      return `query\n${lookup.query}`;
    case "instances":
      return `${lookup.connect ? "connect" : "service"}\n${lookup.service}\n${lookup.tag}`;
    default:
      return assertNever(lookup);
  }
}

function queryRequest(
  { query, datacenter, clientIp }: Extract<CatalogLookup, { kind: "query" }>,
  identity: DnsIdentity,
  settings: DnsSettings,
): MethodRequest<"Query.Execute"> {
  return {
    idOrName: query,
    connect: false,
    limit: 0,
    source: { near: "", ip: clientIp, agent: identity.nodeName, datacenter: identity.datacenter },
    options: buildReadOptions(datacenter, settings),
  };
}

function buildReadOptions(
  datacenter: string,
  { allowStale, maxStaleMs }: DnsSettings,
): ReadOptions {
  return {
    datacenter,
    token: "",
    consistency: allowStale ? "stale" : "default",
    maxStaleMs,
    minIndex: 0,
    maxWaitMs: 0,
    filter: "",
  };
}

function instancesRequest(
  lookup: Extract<CatalogLookup, { kind: "instances" }>,
  settings: DnsSettings,
): MethodRequest<"Health.ServiceNodes"> {
  const { service, tag, connect, datacenter } = lookup;
  return {
    service,
    connect,
    tags: tag === "" ? [] : [tag],
    nodeMeta: {},
    near: "",
    options: buildReadOptions(datacenter, settings),
  };
}

function buildCacheOptions({ cacheMaxAgeMs }: DnsSettings): CacheControl {
  return {
    maxAgeMs: cacheMaxAgeMs === 0 ? undefined : cacheMaxAgeMs,
    staleIfErrorMs: 0,
    mustRevalidate: false,
  };
}
