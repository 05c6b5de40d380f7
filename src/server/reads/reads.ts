import { createReplacedError } from "../../cluster/raft/index.ts";
import {
  type Clock,
  deferListStep,
  FairQueue,
  getListBudget,
  sleepUnlessAborted,
} from "../../lib/platform/index.ts";
import { assertNever, crashOnBug } from "../../lib/util/assert.ts";
import { type MaybeAsync, SyncFuture } from "../../lib/util/async/maybe-async.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { asLogIndex } from "../../lib/util/ids.ts";
import { hasSameRows, PagePool } from "../../lib/util/page-pool.ts";
import { V8_SPREAD_WORKAROUND } from "../../lib/util/stable-shape.ts";
import {
  getCaller,
  type MethodRequest,
  type MethodResponse,
  type ReadMeta,
  type ReadMethodName,
  type ReadOptions,
  type ReadResponse,
  RPC_METHODS,
} from "../../model/index.ts";
import { CallCancellation, type CancelCallbackRegistrar } from "../cancel.ts";
import type { ServerContext } from "../context.ts";
import type { LeaderForwarder } from "../forward.ts";
import { createAwaitingSnapshotError } from "../leader/initial-snapshot.ts";
import { READ_FLOOR_WAIT_MS } from "../limits.ts";
import { type IndexedResult, type StateRead, WatchSet } from "../state/index.ts";
import { createUnknownIndexError, getDataIndex } from "./bare-index.ts";
import type { BlockingQueryManager, BlockingQueryRequirement } from "./blocking.ts";
import { LiveServerCondition } from "./condition.ts";
import {
  decideRead,
  getRequiredIndex,
  type ReadDemand,
  type ReadOrigin,
  type ReadRefusal,
  type ReadStage,
} from "./decide.ts";
import type { Difference, DifferenceRead, ListDifferences } from "./differences/index.ts";
import { type LargeRead, readLargeList } from "./large-reads.ts";
import { addFloor, ReadFloor, type ReadFloors } from "./read-floor.ts";
import type { ReadStreamLimiter } from "./read-streams.ts";
import { ReaderFactory } from "./readers.ts";

interface ReadRouterOptions {
  readonly forwarder: LeaderForwarder;
  readonly blocking: BlockingQueryManager;
  readonly streams: ReadStreamLimiter;
  readonly differences: ListDifferences;
  readonly readFloors?: ReadFloors | undefined;
}

/** A read on its way through this server. */
interface PendingRead extends ReadDemand {
  readonly method: ReadMethodName;
  readonly request: MethodRequest<ReadMethodName>;
  readonly options: ReadOptions;
  stage: ReadStage;
  onCancel: CancelCallbackRegistrar;
  /** Set once the read has waited for anything but its data. */
  cancel: CallCancellation | undefined;
  /** The monotonic time at which a blocking query arrived. */
  readonly startedAt: number;
  /** Set once this server has run the read. */
  reader: StateRead<unknown> | undefined;
  /** Set with `reader`, if the agent holds an earlier result. */
  difference: DifferenceRead | undefined;
  /** The result with which a blocking query woke. */
  result: IndexedResult<unknown> | undefined;
}

type Response = ReadResponse<unknown>;

/** Carries out the decisions of `decideRead`, until a read has its response. */
export class ReadRouter {
  readonly condition: LiveServerCondition;
  readonly #context: ServerContext;
  readonly #deps: ReadRouterOptions;
  readonly #clock: Clock;
  readonly #readers: ReaderFactory;
  readonly #lists: FairQueue;
  readonly #floor: ReadFloor;
  readonly #pages = new PagePool<object>(hasSameRows);
  #lastResponse: Response | undefined;

  constructor(context: ServerContext, options: ReadRouterOptions) {
    this.condition = new LiveServerCondition(context);
    this.#context = context;
    this.#deps = options;
    this.#clock = context.platform.clock;
    this.#readers = new ReaderFactory(context, () => options.streams.hasOpenLists);
    this.#lists = new FairQueue("lists", this.#clock);
    this.#floor = new ReadFloor(context.rpc.self.datacenter, options.readFloors);
  }

  /** Handles a read. It returns or throws synchronously if the read waits for nothing. */
  handleRead<M extends ReadMethodName>(
    method: M,
    request: MethodRequest<M>,
    onCancel: CancelCallbackRegistrar,
    origin: ReadOrigin,
  ): MaybeAsync<MethodResponse<M>> {
    this.#context.metrics.query.add(1);
    const { canBlock, needsData } = RPC_METHODS[method];
    const requested = (request as { readonly options: ReadOptions }).options;
    const options = canBlock ? requested : { ...requested, minIndex: 0 };
    const read: PendingRead = {
      method,
      request,
      options,
      relayedIndex: this.#floor.get(method),
      needsData,
      origin,
      stage: "arrived",
      onCancel,
      cancel: undefined,
      startedAt: options.minIndex === 0 ? 0 : this.#clock.now(),
      reader: undefined,
      difference: undefined,
      result: undefined,
    };
    // The cast is safe because the value comes from this method's own handler.
    return this.#advanceInTurn(read) as MaybeAsync<MethodResponse<M>>;
  }

  /** Reports whether this server's state may answer a read right now. */
  canServe(method: ReadMethodName, options: ReadDemand["options"]): boolean {
    const read: ReadDemand = {
      options,
      relayedIndex: this.#floor.get(method),
      needsData: RPC_METHODS[method].needsData,
      origin: "local",
      stage: "arrived",
    };
    return decideRead(this.condition, read) === "serve";
  }

  /** Confirms with a quorum that this server is the leader, or rejects with code `not-leader`. */
  async confirmLeadership(): Promise<void> {
    const { raft, metrics } = this.#context;
    const startedAt = this.#clock.now();
    await raft.readBarrier();
    metrics.consistentRead.observe(this.#clock.now() - startedAt);
  }

  /** Returns this server's last contact with the leader and whether a leader is known. */
  contact(): Omit<ReadMeta, "index"> {
    return { lastContactMs: this.condition.lastContactMs, knownLeader: this.condition.knowsLeader };
  }

  /** Takes the next step of a read. Every step that waits returns here. */
  #advance(read: PendingRead): MaybeAsync<Response> {
    const decision = decideRead(this.condition, read);
    switch (decision) {
      case "serve":
        return this.#serve(read);
      case "wait":
        return this.#waitForFloor(read);
      case "confirm":
        return this.#confirm(read);
      case "forward":
        return this.#forward(read);
      default:
        return Promise.reject(this.#createRefusalError(decision.refuse, read));
    }
  }

  /** Like `#advance`, but a list continues in a later tick if this tick's list budget is spent. */
  #advanceInTurn(read: PendingRead): MaybeAsync<Response> {
    const { method, request } = read;
    if (RPC_METHODS[method].flow !== "list" || getListBudget(this.#clock).hasTime())
      return this.#advance(read);
    // Each method is a flow, so that a burst over many prefixes does not delay health queries.
    const queued = {
      caller: `${method} ${getCaller(request)}`,
      kind: getSubject(request as object),
      onCancel: trackCancellation(read).onCancel,
    };
    // One caller could use up the work allowed per event-loop turn. The read therefore waits in a
    // queue that serves the callers in turn.
    const turn = this.#lists.run(queued, () => deferListStep(this.#clock, () => undefined));
    return turn.then(() => this.#advance(read));
  }

  #serve(read: PendingRead): MaybeAsync<Response> {
    const { method, request, options, onCancel } = read;
    const isFirstRun = read.reader === undefined;
    if (isFirstRun && options.held !== undefined)
      read.difference = this.#deps.differences.open(method, request);
    read.reader ??= read.difference?.readIndex ?? this.#readers.create(method, request, options);
    const watch = isTrackable(read) ? new WatchSet() : undefined;
    const result =
      read.result ??
      (watch ? read.reader(watch) : this.#deps.blocking.now(options.minIndex, read.reader));
    if (result === undefined)
      return isFirstRun && read.difference !== undefined
        ? this.#recordBeforeBlocking(read, read.difference, read.reader)
        : this.#block(read, read.reader);
    this.#announce(read, result);
    const isTracked = watch !== undefined && this.#context.answers.track(options, watch);
    const toResponse = isTracked ? this.#toTrackedResponse : this.#toResponse;
    if (read.difference !== undefined)
      return this.#sendDifference(read, read.difference, toResponse);
    if (result.next === undefined) return toResponse(result);
    const name = `${method} ${getSubject(request as object)}`;
    const intern = this.#pages.open(name, (page) => page);
    const large = { method, request, read: read.reader, intern, onCancel, toResponse };
    // The cast is safe because only paged methods set `next`.
    return readLargeList(large as LargeRead<unknown>, this.#context.state, this.#deps.streams);
  }

  /**
   * A result raises the caller's floor, which the followers must reach even if this leader dies.
   */
  #announce({ options }: PendingRead, result: IndexedResult<unknown>): void {
    const { raft, state } = this.#context;
    if (options.minAppliedIndex !== undefined)
      raft.announceCommit(state.toLogIndex(result.dataIndex ?? getReportedIndex(result)));
  }

  /**
   * Records the version that a waiting agent holds, because the next change is compared with it.
   */
  #recordBeforeBlocking(
    read: PendingRead,
    difference: DifferenceRead,
    reader: StateRead<unknown>,
  ): MaybeAsync<Response> {
    const recorded = difference.compare(trackCancellation(read).onCancel);
    return recorded instanceof Promise
      ? recorded.then(() => this.#advance(read))
      : this.#block(read, reader);
  }

  #sendDifference(
    read: PendingRead,
    source: DifferenceRead,
    toResponse: (result: IndexedResult<unknown>) => Response,
  ): MaybeAsync<Response> {
    const { onCancel } = trackCancellation(read);
    const respond = (difference: Difference | undefined): MaybeAsync<Response> => {
      if (difference === undefined || difference.comparison.kind === "too-different")
        return this.#sendNewListing(read);
      this.#announce(read, difference.result);
      const { meta } = toResponse(difference.result);
      return this.#deps.differences.respond(source.question, difference, meta);
    };
    const isBlocking = read.options.minIndex > 0;
    const difference = isBlocking ? source.compareInTurn(onCancel) : source.compare(onCancel);
    return difference instanceof Promise ? difference.then(respond) : respond(difference);
  }

  #sendNewListing(read: PendingRead): MaybeAsync<Response> {
    const options = { ...read.options, held: undefined, minIndex: 0 };
    const fresh = { reader: undefined, difference: undefined, result: undefined };
    return this.#advanceInTurn({ ...read, ...fresh, options });
  }

  /** Waits for a change without promises, so that each woken query responds before the next runs. */
  #block(read: PendingRead, reader: StateRead<unknown>): SyncFuture<Response> {
    const { blocking } = this.#deps;
    const { options, onCancel, stage } = read;
    const maxWaitMs = stage === "arrived" ? options.maxWaitMs : this.#getRemainingWaitMs(read);
    const response = new SyncFuture<Response>();
    const change = blocking.wait({
      minIndex: options.minIndex,
      waitMs: blocking.waitMs({ maxWaitMs }),
      requirement: getWaitBasis(options),
      read: reader,
      onCancel,
    });
    change.on(
      (result) => {
        read.stage = "woken";
        read.result = result;
        settleFuture(response, () => this.#advance(read));
      },
      (error) => {
        if (!isLeadershipError(error)) return response.fail(error);
        settleFuture(response, () => this.#resumeInterrupted(read));
      },
    );
    return response;
  }

  async #waitForFloor(read: PendingRead): Promise<Response> {
    const { raft, state } = this.#context;
    trackCancellation(read);
    const index = asLogIndex(Math.max(0, state.toLogIndex(getRequiredIndex(read))));
    await raft.waitApplied(index, READ_FLOOR_WAIT_MS).catch(crashOnBug);
    read.stage = "waited";
    return this.#advance(read);
  }

  async #confirm(read: PendingRead): Promise<Response> {
    trackCancellation(read);
    try {
      await this.confirmLeadership();
    } catch (error) {
      if (!isLeadershipError(error)) throw error;
      return this.#resumeInterrupted(read);
    }
    read.stage = "confirmed";
    // Reads that were confirmed together all continue here in one tick.
    return this.#advanceInTurn(read);
  }

  async #resumeInterrupted(read: PendingRead): Promise<Response> {
    trackCancellation(read);
    // Raft can refuse a barrier before it announces its new role.
    if (this.condition.isLeader) await sleepUnlessAborted(this.#clock, 1);
    read.stage = "interrupted";
    return this.#advance(read);
  }

  async #forward(read: PendingRead): Promise<Response> {
    const { method } = read;
    const response = await this.#deps.forwarder.run<Response | undefined>({
      runLocally: async () => undefined,
      runOnLeader: (leader, onCancel) => {
        const options = this.#getForwardedOptions(read);
        const request = { ...V8_SPREAD_WORKAROUND, ...read.request, options };
        const waitMs = options.minIndex === 0 ? 0 : options.maxWaitMs;
        return this.#floor.call(method, request, (sent) =>
          this.#context.rpc.call(leader, method, sent, { waitMs, onCancel }),
        );
      },
      reads: true,
      cancel: trackCancellation(read),
    });
    if (response !== undefined) return response;
    // This server has become the leader.
    read.stage = "waited";
    return this.#advanceInTurn(read);
  }

  #getForwardedOptions(read: PendingRead): ReadOptions {
    const { lastIndex, epoch } = this.#context.state;
    // The leader must reach this server's state, which stale reads may have exposed.
    const options = addFloor(read.options, { index: lastIndex, epoch: epoch || undefined });
    if (options.minIndex === 0) return options;
    return {
      ...options,
      // A query that waits on the leader must end with its leadership.
      consistency: options.consistency === "stale" ? "default" : options.consistency,
      minIndex: read.result === undefined ? options.minIndex : 0,
      maxWaitMs: this.#getRemainingWaitMs(read),
    };
  }

  /** Returns the rest of a blocking query's wait, so that a leader change does not extend it. */
  #getRemainingWaitMs({ options, startedAt }: PendingRead): number {
    const elapsedMs = this.#clock.now() - startedAt;
    // Use at least 1 ms, because 0 selects the default wait.
    return Math.max(1, Math.ceil(this.#deps.blocking.getAllowedWaitMs(options) - elapsedMs));
  }

  #createRefusalError(refusal: ReadRefusal, { options }: PendingRead): KvorumError {
    switch (refusal) {
      case "withheld":
        return this.#context.raft.fault?.kind === "replaced"
          ? createReplacedError()
          : createAwaitingSnapshotError();
      case "not-leader":
        return new KvorumError("not-leader", "Not the leader");
      case "no-leader":
        // This code makes agents of every version try their next server.
        return new KvorumError(
          "unavailable",
          "No cluster leader, and this server's data may be too old for the read",
        );
      case "unknown-index":
        return createUnknownIndexError(options.minAppliedIndex ?? 0);
      default:
        return assertNever(refusal);
    }
  }

  /** Returns an upper bound on the age of the data, for a server that has just started. */
  #getLastWriteAgeMs(): number {
    const { state, platform } = this.#context;
    if (state.lastWriteMs === 0) return 0;
    return Math.max(0, Math.floor(platform.clock.wall() - state.lastWriteMs));
  }

  /**
   * Builds the response to a read. Consecutive identical responses share one object, so the
   * response is serialized only once when a change wakes many blocking queries.
   */
  readonly #toResponse = (result: IndexedResult<unknown>): Response => {
    const { state } = this.#context;
    const { value, filteredByAcls } = result;
    const { lastContactMs: contactMs, knowsLeader: knownLeader } = this.condition;
    const lastContactMs =
      contactMs === Number.MAX_SAFE_INTEGER ? this.#getLastWriteAgeMs() : contactMs;
    const index = getReportedIndex(result);
    const dataIndex = getDataIndex(state, result);
    const epoch = state.epoch || undefined;
    const last = this.#lastResponse;
    if (
      last?.meta.index === index &&
      last.value === value &&
      last.meta.dataIndex === dataIndex &&
      last.meta.epoch === epoch &&
      last.meta.lastContactMs === lastContactMs &&
      last.meta.knownLeader === knownLeader &&
      !last.meta.filteredByAcls === !filteredByAcls
    )
      return last;
    const meta: ReadMeta =
      dataIndex === undefined
        ? { index, lastContactMs, knownLeader, epoch }
        : { index, lastContactMs, knownLeader, epoch, dataIndex };
    this.#lastResponse = { value, meta: filteredByAcls ? { ...meta, filteredByAcls } : meta };
    return this.#lastResponse;
  };

  readonly #toTrackedResponse = (result: IndexedResult<unknown>): Response => {
    const { value, meta } = this.#toResponse(result);
    return { value, meta: { ...meta, isTracked: true } };
  };
}

/** Reports whether an agent wants to keep a result that changes only when a watch fires. */
function isTrackable({ method, request, options }: PendingRead): boolean {
  if (options.tracking === undefined || options.minIndex > 0) return false;
  const { near = "" } = request as { readonly near?: string };
  return RPC_METHODS[method].answers === "kept" && near === "";
}

/** Makes a read remember a cancellation that arrives between two of its steps. */
function trackCancellation(read: PendingRead): CallCancellation {
  if (read.cancel !== undefined) return read.cancel;
  read.cancel = new CallCancellation();
  read.onCancel?.(read.cancel.fire);
  read.onCancel = read.cancel.onCancel;
  return read.cancel;
}

function isLeadershipError(error: unknown): boolean {
  return error instanceof KvorumError && error.code === "not-leader";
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

function settleFuture<T>(future: SyncFuture<T>, run: () => MaybeAsync<T>): void {
  let outcome: MaybeAsync<T>;
  try {
    outcome = run();
  } catch (error) {
    return future.fail(error);
  }
  if (!(outcome instanceof Promise || outcome instanceof SyncFuture)) return future.settle(outcome);
  outcome.then(
    (value) => future.settle(value),
    (error: unknown) => future.fail(error),
  );
}

/** Returns the index to report to the client. */
function getReportedIndex({ index, shown }: IndexedResult<unknown>): number {
  return shown ?? index;
}
