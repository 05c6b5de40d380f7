import {
  type QueuedRequest,
  type RandomSource,
  runPageSteps,
  streamPages,
} from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { shuffleInPlace, swapItems } from "../../lib/util/collections/shuffle.ts";
import { mapPages } from "../../lib/util/page-stream.ts";
import { runAllSteps } from "../../lib/util/steps.ts";
import {
  getCaller,
  type InstanceWithChecks,
  MAX_SMALL_LOOKUP_ROWS,
  type MethodRequest,
  type MethodResponse,
  type PreparedQuery,
  type PreparedQueryResult,
  type QueryExecution,
  type QuerySource,
  type ResolvedPreparedQuery,
} from "../../model/index.ts";
import { CallCancellation, type CancelCallbackRegistrar } from "../cancel.ts";
import type { ServerContext } from "../context.ts";
import type { DatacenterRouter } from "../interfaces.ts";
import type { ReadOrigin } from "../reads/decide.ts";
import { sortByNetworkDistanceInSteps } from "../reads/near.ts";
import type { ReadRouter } from "../reads/reads.ts";
import { PageScan, type StateStore, WatchSet } from "../state/index.ts";
import { splitBySize } from "./assemble.ts";
import { fold, resolveQuery } from "./query-resolve.ts";

/** A prepared query with more instances than this is ordered in time slices and sent in pages. */
const MAX_WHOLE_QUERY_INSTANCES = 400;
/**
 * The number of nearest instances that are searched for one that runs on the source node. If such
 * an instance is found, it is moved to the front of the results, as in Consul.
 */
const SOURCE_SEARCH_DEPTH = 10;

type Request = MethodRequest<"Query.Execute">;

/**
 * Executes prepared queries locally. If no instance is found, tries each failover datacenter in
 * order.
 */
export class PreparedQueryExecutor {
  readonly #context: ServerContext;
  readonly #reads: ReadRouter;
  readonly #datacenters: DatacenterRouter | undefined;
  /** The stale reads in progress, by their complete request, which includes the token. */
  readonly #resolving = new Map<string, Promise<MethodResponse<"Query.Resolve">>>();

  constructor(
    context: ServerContext,
    reads: ReadRouter,
    datacenters: DatacenterRouter | undefined,
  ) {
    this.#context = context;
    this.#reads = reads;
    this.#datacenters = datacenters;
  }

  /** Executes a prepared query. Rejects with code `not-found` if it does not exist. */
  async execute(
    request: Request,
    onCancel: CancelCallbackRegistrar,
    origin: ReadOrigin,
  ): Promise<QueryExecution> {
    const { metrics, platform } = this.#context;
    const startedAt = platform.clock.now();
    const cancel = new CallCancellation();
    onCancel?.(cancel.fire);
    const execution =
      this.#executeTracked(request) ?? (await this.#execute(request, cancel.onCancel, origin));
    metrics.queryExecute.observe(platform.clock.now() - startedAt);
    const { found } = execution;
    if (
      request.options.acceptsPages !== true ||
      found.instances.length <= MAX_WHOLE_QUERY_INSTANCES
    )
      return execution;
    const pages = streamPages(platform.clock, splitBySize(found.instances));
    const more = mapPages(pages, (instances) => ({ ...found, instances }));
    return { ...execution, found: (await more.next()) ?? found, more };
  }

  /** Runs `orderQueryResults`, in time slices if there are many instances. */
  #order(
    queued: QueuedRequest,
    ...[instances, options]: Parameters<typeof orderQueryResults>
  ): readonly InstanceWithChecks[] | Promise<readonly InstanceWithChecks[]> {
    const { computedReads, platform } = this.#context;
    const steps = orderQueryResults(instances, options);
    return instances.length <= MAX_WHOLE_QUERY_INSTANCES
      ? runAllSteps(steps)
      : computedReads.run({ ...queued, kind: "prepared query" }, () =>
          runPageSteps(platform.clock, steps),
        );
  }

  /**
   * Reads a query's instances. Identical stale reads that overlap become one, because DNS clients
   * can ask for a large service faster than it can be read. Each caller orders its own copy.
   */
  async #resolve(
    request: MethodRequest<"Query.Resolve">,
    onCancel: CancelCallbackRegistrar,
    origin: ReadOrigin,
  ): Promise<MethodResponse<"Query.Resolve">> {
    if (request.options.consistency !== "stale")
      return await this.#reads.handleRead("Query.Resolve", request, onCancel, origin);
    const key = origin + JSON.stringify(request);
    const running = this.#resolving.get(key);
    if (running !== undefined) return await running;
    // One caller's cancellation must not fail the others.
    const read = Promise.resolve(
      this.#reads.handleRead("Query.Resolve", request, () => {}, origin),
    );
    this.#resolving.set(key, read);
    try {
      return await read;
    } finally {
      this.#resolving.delete(key);
    }
  }

  async #execute(
    request: Request,
    onCancel: CancelCallbackRegistrar,
    origin: ReadOrigin,
  ): Promise<QueryExecution> {
    const { idOrName, connect } = request;
    const options = { ...request.options, minIndex: 0, filter: "", acceptsPages: false };
    const { value, meta } = await this.#resolve({ idOrName, connect, options }, onCancel, origin);
    const { state, platform, settings } = this.#context;
    const { random } = platform;
    const { datacenter } = settings;
    const queued = { caller: getCaller(request), onCancel };
    const instances = await this.#order(queued, value.instances, {
      state,
      random,
      query: value.query,
      source: request.source,
      datacenter,
    });
    const localResult: PreparedQueryResult = {
      service: value.query.service.service,
      instances: applyLimit(instances, request.limit),
      ttl: value.query.dns.ttl,
      datacenter,
    };
    if (localResult.instances.length > 0) return { found: localResult, failovers: 0, meta };
    return { ...(await this.#executeFailover(localResult, value, request)), meta };
  }

  /**
   * Executes a query for an agent that wants to keep the result, which it must shuffle itself. Returns
   * `undefined` if the result is large, or depends on distances or on other datacenters.
   */
  #executeTracked(request: Request): QueryExecution | undefined {
    const { state, settings, access, answers, raft } = this.#context;
    const { options, source, limit } = request;
    if (options.tracking === undefined || source.near !== "" || limit > 0) return undefined;
    if (!this.#reads.canServe("Query.Resolve", options)) return undefined;
    const watch = new WatchSet();
    const scan = PageScan.probeRows(MAX_SMALL_LOOKUP_ROWS);
    const {
      dataIndex = 0,
      index,
      value,
    } = access.guard("Query.Resolve", request, (watchSet) =>
      resolveQuery(state, request, watchSet, scan),
    )(watch);
    const { query, instances } = value;
    if (scan.next !== undefined || query.service.near !== "") return undefined;
    const { nearestN, datacenters } = query.service.failover;
    if (instances.length === 0 && (nearestN > 0 || (datacenters ?? []).length > 0))
      return undefined;
    if (!answers.track(options, watch, state.queries.get(query.id).value?.token)) return undefined;
    raft.announceCommit(state.toLogIndex(dataIndex));
    const { datacenter } = settings;
    const epoch = state.epoch || undefined;
    return {
      found: { service: query.service.service, instances, ttl: query.dns.ttl, datacenter },
      failovers: 0,
      meta: { index, dataIndex, epoch, ...this.#reads.contact(), isTracked: true },
    };
  }

  /**
   * Queries the failover datacenters in order until one returns instances. If none does, returns
   * the last result. The failover count includes unreachable datacenters.
   */
  async #executeFailover(
    localResult: PreparedQueryResult,
    { query }: ResolvedPreparedQuery,
    request: Request,
  ): Promise<Omit<QueryExecution, "meta">> {
    let found = localResult;
    let failovers = 0;
    const token = this.#context.state.queries.get(query.id).value?.token || request.options.token;
    for (const datacenter of this.#getFailoverDatacenters(query)) {
      failovers++;
      const options = {
        ...request.options,
        token,
        datacenter,
        minIndex: 0,
        minAppliedIndex: 0,
        floorEpoch: undefined,
        tracking: undefined,
        filter: "",
        acceptsPages: false,
      };
      try {
        const remoteResult = await this.#datacenters
          ?.of(datacenter)
          .call("Query.Instances", { query, connect: request.connect, options });
        if (remoteResult === undefined) continue;
        // Not canceled, because an error here would count as a failure of the datacenter.
        const queued = { caller: getCaller(request) };
        const instances = await this.#order(queued, remoteResult.value.instances, {
          state: this.#context.state,
          random: this.#context.platform.random,
          query: { ...query, service: { ...query.service, near: "" } },
          source: { ...request.source, near: "" },
          datacenter: this.#context.settings.datacenter,
        });
        found = {
          ...remoteResult.value,
          instances: applyLimit(instances, request.limit),
          datacenter,
        };
      } catch (error) {
        crashOnBug(error);
        this.#context.logger.warn("Failed querying for service in datacenter", {
          service: query.service.service,
          datacenter,
          error,
        });
        continue;
      }
      if (found.instances.length > 0) break;
    }
    return { found, failovers };
  }

  /**
   * Returns the failover datacenters without duplicates: the nearest N, then the named ones. Skips
   * unknown datacenters, as Consul does.
   */
  #getFailoverDatacenters({ service }: ResolvedPreparedQuery["query"]): readonly string[] {
    const { nearestN, datacenters } = service.failover;
    if (nearestN <= 0 && (datacenters ?? []).length === 0) return [];
    const others = this.#context.pools
      .datacenters()
      .filter((name) => name !== this.#context.settings.datacenter);
    const named = (datacenters ?? []).filter((name) => others.includes(name));
    return [...new Set([...others.slice(0, nearestN), ...named])];
  }
}

function applyLimit(
  instances: readonly InstanceWithChecks[],
  limit: number,
): readonly InstanceWithChecks[] {
  return limit > 0 ? instances.slice(0, limit) : instances;
}

/**
 * Shuffles query results. If a `near` node is set, also sorts them by distance from that node and
 * puts the node's own instance first. `datacenter` is the local datacenter. Yields after each
 * bounded step.
 */
function* orderQueryResults(
  instances: readonly InstanceWithChecks[],
  options: {
    readonly state: StateStore;
    readonly random: RandomSource;
    readonly query: PreparedQuery;
    readonly source: QuerySource;
    readonly datacenter: string;
  },
): Generator<undefined, readonly InstanceWithChecks[]> {
  const { state, query, source } = options;
  const shuffled = [...instances];
  shuffleInPlace(shuffled, (below) => options.random.int(below));
  const near = resolveNearNode(state, query, source);
  if (near === "") return shuffled;
  const byDistance = yield* sortByNetworkDistanceInSteps(
    state,
    near,
    shuffled,
    ({ node }) => node.node,
  );
  const own =
    source.datacenter === options.datacenter
      ? byDistance
          .slice(0, SOURCE_SEARCH_DEPTH)
          .findIndex(({ node }) => fold(node.node) === fold(near))
      : -1;
  return own > 0 ? swapToFront(byDistance, own) : byDistance;
}

/**
 * Returns the name of the node from which distances are measured, or an empty string if there is
 * none. The request's `near` overrides the prepared query's.
 */
function resolveNearNode(
  state: StateStore,
  { service }: PreparedQuery,
  source: QuerySource,
): string {
  const near = source.near || service.near;
  if (near === "_agent") return source.agent;
  if (near !== "_ip") return near;
  const at =
    source.ip === ""
      ? undefined
      : state.tables.nodes.rows.valuesUnder("").find(({ address }) => address === source.ip);
  return at?.node ?? "";
}

/** Returns a copy with the element at `at` swapped to the front, as Consul does. */
function swapToFront(
  list: readonly InstanceWithChecks[],
  at: number,
): readonly InstanceWithChecks[] {
  const copy = [...list];
  swapItems(copy, 0, at);
  return copy;
}
