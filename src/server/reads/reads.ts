import type { RaftNode } from "../../cluster/raft/index.ts";
import type { RpcTransport } from "../../cluster/rpc/index.ts";
import { type Clock, deferListStep, FairQueue, getListBudget } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { type MaybeAsync, SyncFuture } from "../../lib/util/async/maybe-async.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { asLogIndex } from "../../lib/util/ids.ts";
import { V8_SPREAD_WORKAROUND } from "../../lib/util/stable-shape.ts";
import { FilterCache } from "../../model/filter/index.ts";
import {
  getCaller,
  isPagedMethod,
  type MethodRequest,
  type MethodResponse,
  type ReadMeta,
  type ReadOptions,
  type ReadResponse,
  RPC_METHODS,
} from "../../model/index.ts";
import type { AclEnforcer } from "../access/access.ts";
import type { AuthorizationContext } from "../access/authorization.ts";
import { CallCancellation, type CancelCallbackRegistrar } from "../cancel.ts";
import { READ_HANDLERS, type ReadMethodName, type ReadMethodValue } from "../endpoints/reads.ts";
import { compileFilterAndPagination, supportsFilterOrPagination } from "../endpoints/select.ts";
import type { LeaderForwarder } from "../forward.ts";
import type { LeadershipTracker } from "../leadership.ts";
import type { ServerMetrics } from "../metrics.ts";
import {
  type IndexedResult,
  type PagePosition,
  PageScan,
  type StateRead,
  type StateStore,
  type WatchSet,
} from "../state/index.ts";
import type { BlockingQueryManager, BlockingQueryRequirement } from "./blocking.ts";
import { CatalogReadCache } from "./catalog-read-cache.ts";
import { type LargeRead, readLargeList } from "./large-reads.ts";
import { createUnknownIndexError, ReadFloor } from "./read-floor.ts";
import type { ReadStreamLimiter } from "./read-streams.ts";

/**
 * How long a stale read waits for this server to reach the read's floor before it is forwarded. A
 * healthy follower learns of a commit within a few milliseconds.
 */
const READ_FLOOR_WAIT_MS = 50;

const LEADER_CONTACT = { lastContactMs: 0, knownLeader: true } as const;

export interface ReadRouterOptions {
  readonly state: StateStore;
  readonly raft: RaftNode;
  readonly rpc: RpcTransport;
  readonly clock: Clock;
  readonly leadership: LeadershipTracker;
  readonly forwarder: LeaderForwarder;
  readonly blocking: BlockingQueryManager;
  readonly streams: ReadStreamLimiter;
  readonly metrics: ServerMetrics;
  readonly access: AclEnforcer;
  readonly readFloors?: Map<string, number> | undefined;
}

/**
 * Routes reads according to Consul's consistency modes. The leader serves `default` reads under its
 * lease, or after confirming leadership with a quorum. It always confirms for `consistent` reads.
 * Any server serves `stale` reads, unless its last leader contact is older than `maxStaleMs` or it
 * is replaying its log. No server serves a read from a state below its floor (see `ReadFloor`).
 */
export class ReadRouter {
  readonly #deps: ReadRouterOptions;
  readonly #filters = new FilterCache();
  readonly #shared: CatalogReadCache;
  readonly #lists: FairQueue;
  readonly #floor: ReadFloor;
  #lastResponse: ReadResponse<unknown> | undefined;
  /** The end of the log at startup, or 0 once that has been applied. */
  #replayEndIndex: number;
  #hasCaughtUp = false;

  constructor(options: ReadRouterOptions) {
    this.#deps = options;
    this.#shared = new CatalogReadCache(options.state);
    this.#lists = new FairQueue("lists", options.clock);
    this.#floor = new ReadFloor(options.rpc.self.datacenter, options.readFloors);
    this.#replayEndIndex = options.raft.status().lastLogIndex;
  }

  /**
   * Whether this server's state is older than before its restart, or than the cluster's when it
   * joined, while a leader could serve reads instead. Without a leader, the log cannot be applied,
   * and stale reads use the last snapshot.
   */
  get isReplaying(): boolean {
    return !this.hasCaughtUp && this.#deps.raft.status().leader !== undefined;
  }

  /** Whether this server has applied the log that it had at startup, or received when it joined. */
  get hasCaughtUp(): boolean {
    if (this.#hasCaughtUp) return true;
    const { appliedIndex, catchUpIndex, lastLogIndex } = this.#deps.raft.status();
    const wantedIndex = Math.max(1, catchUpIndex, Math.min(this.#replayEndIndex, lastLogIndex));
    if (appliedIndex < wantedIndex) return false;
    this.#replayEndIndex = 0;
    this.#hasCaughtUp = true;
    return true;
  }

  /**
   * Returns true if this server cannot serve a stale read yet: it is replaying, cannot trust its
   * data, or has applied nothing and would report an empty store.
   */
  lacksDataFor(method: ReadMethodName): boolean {
    if (this.isReplaying || this.#deps.raft.fault !== undefined) return true;
    if (this.#hasCaughtUp) return false;
    return RPC_METHODS[method].needsData && this.#deps.raft.status().appliedIndex === 0;
  }

  /**
   * Returns true if a stale read must go to the leader after a restart. Without a leader, that is
   * so only for an unknown token, which may be in the part of the log that is not applied yet.
   */
  needsReplay(secret: string): boolean {
    if (this.isReplaying) return true;
    return this.#replayEndIndex !== 0 && this.#deps.access.tokens.isUnknown(secret);
  }

  /** Returns true if this server or the caller has returned data that the local state lacks. */
  isBehind(method: ReadMethodName, callerFloor = 0): boolean {
    return !this.#hasApplied(Math.max(callerFloor, this.#floor.get(method)));
  }

  #hasApplied(index: number): boolean {
    const { state, raft } = this.#deps;
    // The state does not count Raft's own entries, unless it was loaded from a snapshot.
    return state.lastIndex >= index || raft.status().appliedIndex >= state.toLogIndex(index);
  }

  /**
   * Handles a read. `forwarded` is true if another server forwarded the read here because it
   * considers this server the leader. Such a read is not forwarded again.
   */
  handleRead<M extends ReadMethodName>(
    method: M,
    request: MethodRequest<M>,
    onCancel: CancelCallbackRegistrar,
    forwarded: boolean,
  ): Promise<MethodResponse<M>> {
    this.#deps.metrics.query.add(1);
    const call = this.#prepareRead(method, request, onCancel, forwarded);
    const response = this.#mustDefer(method) ? this.#routeLater(call) : this.#route(call);
    // The cast is safe because the value comes from this method's own handler.
    return response as Promise<MethodResponse<M>>;
  }

  /**
   * Fast path without promises, for reads that this server can serve without contacting a quorum.
   * Returns the response, a pending response for a blocking query or a large list, or `undefined`
   * if the fast path does not apply.
   */
  tryFastRead<M extends ReadMethodName>(
    method: M,
    request: MethodRequest<M>,
    onCancel: CancelCallbackRegistrar,
  ): MaybeAsync<MethodResponse<M>> | undefined {
    const { options } = request as { readonly options: ReadOptions };
    const { consistency } = options;
    if (
      consistency === "consistent" ||
      this.isBehind(method, options.minAppliedIndex) ||
      (consistency === "stale" ? !this.#freshEnough(method, options) : !this.#canUseLease()) ||
      this.#mustDefer(method)
    )
      return undefined;
    const call = this.#prepareRead(method, request, onCancel, false);
    const { blocking, metrics } = this.#deps;
    metrics.query.add(1);
    const toResponse = consistency === "stale" ? this.#toStaleResponse : this.#toLeaderResponse;
    const result = blocking.now(call.options.minIndex, call.read);
    // The cast is safe because the value comes from this method's own handler.
    return (
      result === undefined
        ? this.#waitLocally(call, toResponse)
        : this.#respond(call, result, toResponse)
    ) as MaybeAsync<MethodResponse<M>>;
  }

  /**
   * Confirms that this server is still the leader. Rejects with code `not-leader` or `no-leader`.
   */
  async confirmLeadership(consistent: boolean): Promise<void> {
    const { raft, leadership, clock, metrics } = this.#deps;
    if (!leadership.isLeader) throw new KvorumError("not-leader", "Not the leader");
    if (!consistent && raft.holdsLease()) return;
    const startedAt = clock.now();
    await raft.readBarrier();
    metrics.consistentRead.observe(clock.now() - startedAt);
  }

  /** Returns this server's last contact with the leader and whether a leader is known. */
  contact(): Omit<ReadMeta, "index"> {
    const { leadership, raft } = this.#deps;
    if (leadership.isLeader) return LEADER_CONTACT;
    return {
      lastContactMs: Math.floor(raft.status().lastContactMs ?? Number.MAX_SAFE_INTEGER),
      knownLeader: leadership.view.leader !== undefined,
    };
  }

  #prepareRead<M extends ReadMethodName>(
    method: M,
    request: MethodRequest<M>,
    onCancel: CancelCallbackRegistrar,
    forwarded: boolean,
  ): RoutedRead<M> {
    const requested: ReadOptions = (request as { readonly options: ReadOptions }).options;
    const options = RPC_METHODS[method].canBlock ? requested : { ...requested, minIndex: 0 };
    return {
      method,
      request,
      options,
      read: this.#createReader(method, request, options),
      onCancel,
      forwarded,
    };
  }

  /**
   * Creates the function that runs a read. `filteredByAcls` is computed without the filter
   * expression. Otherwise a caller could use filters to probe the contents of hidden rows.
   */
  #createReader<M extends ReadMethodName>(
    method: M,
    request: MethodRequest<M>,
    options: ReadOptions,
  ): RoutedRead<M>["read"] {
    const { state } = this.#deps;
    const handler = READ_HANDLERS[method];
    const isPaged = isPagedMethod(method);
    const found: UnguardedRead<ReadMethodValue<M>> = (watch, page, requester) => {
      if (!isPaged) return handler(state, request, watch, undefined, requester);
      const scan = page === undefined ? PageScan.probe() : PageScan.page(page.from);
      const result = handler(page?.view ?? state, request, watch, scan, requester);
      if (scan.next === undefined) return result;
      return { ...result, next: scan.next, isFullyVisible: isFullyVisible(request, requester) };
    };
    const read = this.#withAclAndSelection(method, request, options, found);
    if (options.filter === "" || !this.#deps.access.appliesTo(request)) return read;
    const unfiltered = { ...options, filter: "" };
    const readAll = this.#createReader(method, { ...request, options: unfiltered }, unfiltered);
    return (watch, page) => ({
      ...read(watch, page),
      filteredByAcls: readAll(undefined, page).filteredByAcls === true,
    });
  }

  /**
   * Wraps a read with ACL filtering, expression filtering and pagination. The read cache is shared
   * by all tokens, so with ACLs enabled, pagination is applied after the cache lookup.
   */
  #withAclAndSelection<M extends ReadMethodName>(
    method: M,
    request: MethodRequest<M>,
    options: ReadOptions,
    found: UnguardedRead<ReadMethodValue<M>>,
  ): StateRead<ReadMethodValue<M>> {
    const { access } = this.#deps;
    const select = (read: typeof found): typeof found =>
      supportsFilterOrPagination(method)
        ? withSelection(read, () => compileFilterAndPagination(method, request, this.#filters))
        : read;
    if (method !== "Health.Instances") {
      // Reads with different filters share the unfiltered rows.
      const all =
        options.filter === ""
          ? found
          : this.#shared.share({ method, request, options: { ...options, filter: "" } }, found);
      return access.guard(
        method,
        request,
        this.#shared.share({ method, request, options }, select(all)),
      );
    }
    const { nodeMeta } = request as MethodRequest<"Health.Instances">;
    const all = this.#shared.share(
      { method, request: { nodeMeta }, options: { ...options, filter: "" } },
      found,
    );
    return access.appliesTo(request)
      ? select(access.guard(method, request, all))
      : this.#shared.share({ method, request, options }, select(all));
  }

  /** Builds the response to a read, or starts streaming it if the result is a large list. */
  #respond<M extends ReadMethodName>(
    { method, request, options, read, onCancel }: RoutedRead<M>,
    result: IndexedResult<ReadMethodValue<M>>,
    toResponse: (result: IndexedResult<ReadMethodValue<M>>) => ReadResponse<ReadMethodValue<M>>,
  ): ReadResponse<ReadMethodValue<M>> | Promise<ReadResponse<ReadMethodValue<M>>> {
    const { raft, state } = this.#deps;
    // The result raises the caller's floor, which the followers must reach even if this leader dies.
    if (options.minAppliedIndex !== undefined)
      raft.announceCommit(state.toLogIndex(result.dataIndex ?? getReportedIndex(result)));
    if (result.next === undefined) return toResponse(result);
    // The cast is safe because only paged methods set `next`.
    const large = { method, request, read, onCancel, toResponse } as LargeRead<ReadMethodValue<M>>;
    return readLargeList(large, state, this.#deps.streams);
  }

  /** Returns true for a list read if this event-loop tick's list budget is spent. */
  #mustDefer(method: ReadMethodName): boolean {
    return RPC_METHODS[method].flow === "list" && !getListBudget(this.#deps.clock).hasTime();
  }

  /** Resolves in a later tick. Only reads with a permit wait in the budget, which is not fair. */
  #waitForListTurn(
    { method, request }: { readonly method: string; readonly request: object },
    onCancel: CancelCallbackRegistrar,
  ): Promise<void> {
    // Each method is a flow, so that a burst over many prefixes does not delay health queries.
    const queued = {
      caller: `${method} ${getCaller(request)}`,
      kind: getSubject(request),
      onCancel,
    };
    return this.#lists.run(queued, () => deferListStep(this.#deps.clock, () => undefined));
  }

  /** Routes a read in a later tick. A blocking query that is canceled meanwhile does not wait. */
  async #routeLater<M extends ReadMethodName>(
    call: RoutedRead<M>,
  ): Promise<ReadResponse<ReadMethodValue<M>>> {
    const { fire, onCancel } = new CallCancellation();
    call.onCancel?.(fire);
    await this.#waitForListTurn(call, onCancel);
    return this.#route({ ...call, onCancel });
  }

  /** Returns true if this server is the leader and holds the lease. */
  #holdsLease(): boolean {
    return this.#deps.leadership.isLeader && this.#deps.raft.holdsLease();
  }

  /**
   * Returns true if a default read can start without a read barrier. A follower can apply an entry
   * before the leader does, and the barrier waits for that entry. A long command can take seconds,
   * so a read waits for it only if the read's `minAppliedIndex` requires that entry.
   */
  #canUseLease(): boolean {
    const { raft, state } = this.#deps;
    return this.#holdsLease() && (!raft.hasUnappliedEntries || state.isApplying);
  }

  /** Returns true if local state satisfies the read's staleness bound. */
  #freshEnough(method: ReadMethodName, { maxStaleMs, token }: ReadOptions): boolean {
    if (this.lacksDataFor(method) || this.needsReplay(token)) return false;
    return maxStaleMs === undefined || this.contact().lastContactMs <= maxStaleMs;
  }

  #route<M extends ReadMethodName>(call: RoutedRead<M>): Promise<ReadResponse<ReadMethodValue<M>>> {
    if (call.options.consistency !== "stale" || !this.#freshEnough(call.method, call.options))
      return this.#routeToLeader(call);
    return this.isBehind(call.method, call.options.minAppliedIndex)
      ? this.#routeWhenBehind(call)
      : this.#readStale(call);
  }

  /** Serves a stale read if this server reaches its floor soon, and otherwise passes it on. */
  async #routeWhenBehind<M extends ReadMethodName>(
    call: RoutedRead<M>,
  ): Promise<ReadResponse<ReadMethodValue<M>>> {
    const { state, raft, leadership } = this.#deps;
    const { fire, onCancel } = new CallCancellation();
    call.onCancel?.(fire);
    const callerFloor = call.options.minAppliedIndex;
    const floor = Math.max(callerFloor ?? 0, this.#floor.get(call.method));
    await raft
      .waitApplied(asLogIndex(state.toLogIndex(floor)), READ_FLOOR_WAIT_MS)
      .catch(crashOnBug);
    if (this.#hasApplied(floor)) return this.#readStale({ ...call, onCancel });
    // Another agent need not wait for an election, because it can ask the next server.
    if (callerFloor !== undefined && leadership.view.leader === undefined)
      throw new KvorumError(
        "unavailable",
        "No cluster leader, and this server lacks data that the agent has already returned",
      );
    return this.#routeToLeader({ ...call, onCancel });
  }

  async #routeToLeader<M extends ReadMethodName>(
    call: RoutedRead<M>,
  ): Promise<ReadResponse<ReadMethodValue<M>>> {
    if (call.forwarded) return this.#readAsLeader(call, call.options, call.onCancel);
    const { clock, forwarder, rpc, blocking, state } = this.#deps;
    // Fast path that bypasses the forwarder: this server is the leader and the read does not block.
    const { consistency, minAppliedIndex } = call.options;
    if (
      consistency !== "consistent" &&
      this.#canUseLease() &&
      !this.isBehind(call.method, minAppliedIndex)
    ) {
      const result = blocking.now(call.options.minIndex, call.read);
      if (result !== undefined) return this.#respond(call, result, this.#toLeaderResponse);
    }
    const cancel = new CallCancellation();
    call.onCancel?.(cancel.fire);
    const startedAt = clock.now();
    const remainingOptions = (): ReadOptions =>
      this.#withRemainingWait(call.options, clock.now() - startedAt);
    return forwarder.run({
      runLocally: () => this.#readAsLeader(call, remainingOptions(), cancel.onCancel),
      runOnLeader: async (leader, onCancel) => {
        // The leader must reach this server's applied index, which stale reads may have exposed.
        const floor = Math.max(minAppliedIndex ?? 0, state.lastIndex);
        const options = { ...V8_SPREAD_WORKAROUND, ...remainingOptions(), minAppliedIndex: floor };
        const request = { ...V8_SPREAD_WORKAROUND, ...call.request, options };
        const waitMs = options.minIndex === 0 ? 0 : options.maxWaitMs;
        const response = await this.#floor.call(call.method, request as MethodRequest<M>, (sent) =>
          rpc.call(leader, call.method, sent, { waitMs, onCancel }),
        );
        return response as ReadResponse<ReadMethodValue<M>>;
      },
      reads: true,
      cancel,
    });
  }

  /**
   * Subtracts the elapsed time from the wait, so that a leader change does not extend the client's
   * timeout.
   */
  #withRemainingWait(options: ReadOptions, elapsedMs: number): ReadOptions {
    if (options.minIndex === 0) return options;
    const wanted = this.#deps.blocking.getAllowedWaitMs(options);
    // Use at least 1 ms, because 0 selects the default wait.
    return {
      ...options,
      consistency: options.consistency === "stale" ? "default" : options.consistency,
      maxWaitMs: Math.max(1, Math.ceil(wanted - elapsedMs)),
    };
  }

  async #readAsLeader<M extends ReadMethodName>(
    call: RoutedRead<M>,
    options: ReadOptions,
    onCancel: CancelCallbackRegistrar,
  ): Promise<ReadResponse<ReadMethodValue<M>>> {
    const consistent = options.consistency === "consistent";
    const { minAppliedIndex = 0 } = options;
    const isCurrent = this.#canUseLease() && !this.isBehind(call.method, minAppliedIndex);
    await this.confirmLeadership(consistent || !isCurrent);
    if (!this.#hasApplied(minAppliedIndex)) throw createUnknownIndexError(minAppliedIndex);
    // Reads that were forwarded or confirmed together all continue here in one tick.
    if (this.#mustDefer(call.method)) await this.#waitForListTurn(call, onCancel);
    let result = this.#deps.blocking.now(options.minIndex, call.read);
    if (result === undefined) {
      result = await this.#wait(call, options, onCancel, "leadership").promise();
      await this.confirmLeadership(consistent);
    }
    return this.#respond({ ...call, onCancel }, result, this.#toLeaderResponse);
  }

  async #readStale<M extends ReadMethodName>(
    call: RoutedRead<M>,
  ): Promise<ReadResponse<ReadMethodValue<M>>> {
    const result =
      this.#deps.blocking.now(call.options.minIndex, call.read) ??
      (await this.#wait(call, call.options, call.onCancel, getWaitBasis(call.options)).promise());
    return this.#respond(call, result, this.#toStaleResponse);
  }

  /**
   * Builds the leader's response to a read. Consecutive identical responses share one object, so
   * the response is serialized only once when a change wakes many blocking queries.
   */
  readonly #toLeaderResponse = <T>(result: IndexedResult<T>): ReadResponse<T> => {
    const index = getReportedIndex(result);
    const dataIndex = this.#getDataIndex(result);
    const last = this.#lastResponse;
    if (
      last?.meta.index === index &&
      last.value === result.value &&
      last.meta.dataIndex === dataIndex &&
      !last.meta.filteredByAcls === !result.filteredByAcls
    )
      return last as ReadResponse<T>;
    const read = buildResponse(result, { index, ...LEADER_CONTACT }, dataIndex);
    this.#lastResponse = read;
    return read;
  };

  readonly #toStaleResponse = <T>(result: IndexedResult<T>): ReadResponse<T> => {
    const { lastContactMs, knownLeader } = this.contact();
    const shownMs = lastContactMs === Number.MAX_SAFE_INTEGER ? 0 : lastContactMs;
    const meta = { index: getReportedIndex(result), lastContactMs: shownMs, knownLeader };
    return buildResponse(result, meta, this.#getDataIndex(result));
  };

  /** Returns `ReadMeta.dataIndex`, raised to the last restore's index if the rows are older. */
  #getDataIndex(result: IndexedResult<unknown>): number | undefined {
    const { dataIndex } = result;
    const restoreIndex = this.#deps.state.maxRestoreIndex;
    return restoreIndex > (dataIndex ?? getReportedIndex(result)) ? restoreIndex : dataIndex;
  }

  /**
   * Runs a blocking query on this server. If this server can no longer serve the read, the read is
   * routed again with the remaining wait time.
   */
  #waitLocally<M extends ReadMethodName>(
    call: RoutedRead<M>,
    toResponse: (result: IndexedResult<ReadMethodValue<M>>) => ReadResponse<ReadMethodValue<M>>,
  ): SyncFuture<ReadResponse<ReadMethodValue<M>>> {
    const { clock } = this.#deps;
    const stale = call.options.consistency === "stale";
    const startedAt = clock.now();
    const later = new SyncFuture<ReadResponse<ReadMethodValue<M>>>();
    const reroute = (): void => {
      const options = this.#withRemainingWait(call.options, clock.now() - startedAt);
      settleFuture(later, this.#route({ ...V8_SPREAD_WORKAROUND, ...call, options }));
    };
    this.#wait(call, call.options, call.onCancel, getWaitBasis(call.options)).on(
      (result) => {
        if (stale || this.#holdsLease())
          settleFuture(later, this.#respond(call, result, toResponse));
        else reroute();
      },
      (error) => {
        if (error instanceof KvorumError && error.code === "not-leader") reroute();
        else later.fail(error);
      },
    );
    return later;
  }

  #wait<M extends ReadMethodName>(
    call: RoutedRead<M>,
    options: ReadOptions,
    onCancel: CancelCallbackRegistrar,
    requirement: BlockingQueryRequirement | undefined,
  ): SyncFuture<IndexedResult<ReadMethodValue<M>>> {
    const { blocking } = this.#deps;
    return blocking.wait({
      minIndex: options.minIndex,
      waitMs: blocking.waitMs(options),
      requirement,
      read: call.read,
      onCancel,
    });
  }
}

/**
 * Returns the condition that a wait depends on. A read with bounded staleness requires contact with
 * the leader.
 */
function getWaitBasis({
  consistency,
  maxStaleMs,
}: ReadOptions): BlockingQueryRequirement | undefined {
  if (consistency !== "stale") return "leadership";
  return maxStaleMs === undefined ? undefined : "contact";
}

/** Returns the top-level key prefix or the service that a read names, or "" if it names neither. */
function getSubject(request: { readonly prefix?: string; readonly service?: string }): string {
  return request.prefix?.split("/", 1)[0] ?? request.service ?? "";
}

function settleFuture<T>(future: SyncFuture<T>, outcome: T | Promise<T>): void {
  if (!(outcome instanceof Promise)) return future.settle(outcome);
  outcome.then(
    (value) => future.settle(value),
    (error: unknown) => future.fail(error),
  );
}

/** Returns true if the request lists keys and the caller may write, and so read, all of them. */
function isFullyVisible(request: object, requester: AuthorizationContext | undefined): boolean {
  const { prefix } = request as Partial<MethodRequest<"KV.List">>;
  return prefix !== undefined && requester?.authorizer.allowsWriteUnder(prefix) === true;
}

/** Builds a response, adding the metadata that only some results have. */
function buildResponse<T>(
  result: IndexedResult<T>,
  common: ReadMeta,
  dataIndex: number | undefined,
): ReadResponse<T> {
  const { value, filteredByAcls } = result;
  const meta = dataIndex === undefined ? common : { ...V8_SPREAD_WORKAROUND, ...common, dataIndex };
  return { value, meta: filteredByAcls === true ? { ...meta, filteredByAcls } : meta };
}

/** Returns the index to report to the client. */
function getReportedIndex({ index, shown }: IndexedResult<unknown>): number {
  return shown ?? index;
}

/**
 * Applies a selection to a read. Compiles it lazily, so that only the server that executes the read
 * validates the filter.
 */
function withSelection<T>(
  read: StateRead<T>,
  compile: () => ((value: T, isPart: boolean) => T) | undefined,
): StateRead<T> {
  let compiled: { readonly select: ReturnType<typeof compile> } | undefined;
  return (watch, page) => {
    compiled ??= { select: compile() };
    const found = read(watch, page);
    return compiled.select === undefined
      ? found
      : {
          ...V8_SPREAD_WORKAROUND,
          ...found,
          value: compiled.select(found.value, page !== undefined),
        };
  };
}

/** A read before ACLs filter its result. `requester` is set if ACLs are enabled. */
type UnguardedRead<T> = (
  watch?: WatchSet,
  page?: PagePosition,
  requester?: AuthorizationContext,
) => IndexedResult<T>;

interface RoutedRead<M extends ReadMethodName> {
  readonly method: M;
  readonly request: MethodRequest<M>;
  readonly options: ReadOptions;
  readonly read: StateRead<ReadMethodValue<M>>;
  readonly onCancel: CancelCallbackRegistrar;
  readonly forwarded: boolean;
}
