import { createReplacedError } from "../cluster/raft/index.ts";
import {
  getSharedBudget,
  sleepUnlessAborted,
  type TickBudget,
  TimeSlicer,
} from "../lib/platform/index.ts";
import { markActivity } from "../lib/util/activity.ts";
import type { MaybeAsync } from "../lib/util/async/maybe-async.ts";
import {
  KvorumError,
  NoLeaderError,
  UNCHECKED_TOKEN_DETAIL,
  UPGRADE_REQUIRED_DETAIL,
} from "../lib/util/errors.ts";
import {
  getCaller,
  getMethodFlow,
  getWriteId,
  type MethodName,
  type MethodRequest,
  type MethodResponse,
  type ReadOptions,
  RPC_METHODS,
  type RpcBackend,
  type StreamingRpcMethods,
  suggestRecovery,
} from "../model/index.ts";
import { TokenSynchronizer } from "./access/token-sync.ts";
import { CallCancellation, type CancelCallbackRegistrar } from "./cancel.ts";
import type { ServerContext } from "./context.ts";
import type { PreparedQueryExecutor } from "./endpoints/query-execute.ts";
import { isReadMethod } from "./endpoints/reads.ts";
import type { SnapshotEndpoint } from "./endpoints/snapshot.ts";
import {
  handleLeaderCall,
  isLocalMethod,
  type LeaderDeps,
  type LeaderMethodName,
  LOCAL_HANDLERS,
  type LocalMethodName,
} from "./endpoints/table.ts";
import type { LeaderForwarder } from "./forward.ts";
import type { DatacenterRouter, ServerOptions } from "./interfaces.ts";
import { createAwaitingSnapshotError, isAwaitingSnapshot } from "./leader/initial-snapshot.ts";
import { CATCH_UP_POLL_MS } from "./limits.ts";
import { normalizeUuids } from "./normalize-uuids.ts";
import type { ReadOrigin } from "./reads/decide.ts";
import type { ReadRouter } from "./reads/reads.ts";
import { mayHaveRivals } from "./writes/claims.ts";
import { authorizeRepeat, runOnce } from "./writes/run-once.ts";

interface DispatcherDeps {
  readonly datacenters: DatacenterRouter | undefined;
  readonly leaderDeps: LeaderDeps;
  readonly reads: ReadRouter;
  readonly forwarder: LeaderForwarder;
  readonly snapshots: SnapshotEndpoint;
  readonly admit: ServerOptions["admit"];
  readonly executions: PreparedQueryExecutor;
}

/** Routes each call to a local handler, the leader or another datacenter. */
export class Dispatcher {
  readonly #datacenters: DatacenterRouter | undefined;
  readonly #leaderDeps: LeaderDeps;
  readonly #reads: ReadRouter;
  readonly #forwarder: LeaderForwarder;
  readonly #snapshots: SnapshotEndpoint;
  readonly #admit: ServerOptions["admit"];
  readonly #executions: PreparedQueryExecutor;
  readonly #longWork: TickBudget;
  readonly #tokenSync: TokenSynchronizer;

  constructor(options: DispatcherDeps) {
    this.#datacenters = options.datacenters;
    this.#leaderDeps = options.leaderDeps;
    this.#reads = options.reads;
    this.#forwarder = options.forwarder;
    this.#snapshots = options.snapshots;
    this.#admit = options.admit;
    this.#executions = options.executions;
    this.#tokenSync = new TokenSynchronizer(options.leaderDeps.context, options.forwarder);
    this.#longWork = getSharedBudget(options.leaderDeps.context.platform.clock);
  }

  /**
   * Returns a backend for calls from `origin`. The backend for `server` forwards no call to the
   * leader.
   */
  backend(origin: ReadOrigin): RpcBackend {
    const forwarded = origin === "server";
    const { access, raft } = this.#leaderDeps.context;
    return {
      call: (method, raw, onCancel) => {
        markActivity("rpc", method);
        const rejection = this.#admit?.(method);
        if (rejection !== undefined) return Promise.reject(rejection);
        if (isAwaitingSnapshot(this.#leaderDeps.context) && !RPC_METHODS[method].isRaftStatus)
          return Promise.reject(createAwaitingSnapshotError());
        if (raft.fault?.kind === "replaced" && !isLocalMethod(method))
          return Promise.reject(createReplacedError());
        const versionError = findVersionError(this.#leaderDeps.context, method);
        if (versionError !== undefined) return Promise.reject(versionError);
        const request = normalizeUuids(method, raw);
        const preparation = access.appliesTo(request)
          ? this.#prepareToken(method, request)
          : undefined;
        if (preparation !== undefined) {
          const cancel = new CallCancellation();
          onCancel?.(cancel.fire);
          return preparation.then(() => this.#route(method, request, cancel.onCancel, origin));
        }
        return this.#route(method, request, onCancel, origin);
      },
      saveSnapshot: (request, onCancel) => this.#saveSnapshot(request, onCancel, forwarded),
      restoreSnapshot: (request, onCancel) => this.#restoreSnapshot(request, onCancel, forwarded),
    };
  }

  /** Returns a promise if the request's token must be awaited or compiled before it is checked. */
  #prepareToken(method: MethodName | "Snapshot.Save", request: object): Promise<void> | undefined {
    const { access, raft, leadership, settings } = this.#leaderDeps.context;
    if (!access.lacksToken(request)) return this.#compileToken(request);
    const isOwnDatacenter = ["", settings.datacenter].includes(getRequestDatacenter(request));
    const isSnapshot = method === "Snapshot.Save";
    const isCheckedHere = (!isSnapshot && isLocalMethod(method)) || this.#allowsStaleRead(request);
    const needsLeader = isOwnDatacenter && (leadership.isLeader || !isCheckedHere);
    if (needsLeader && access.awaitsInitialToken(request))
      return this.#awaitInitialToken(request).then(() =>
        isCheckedHere ? this.#prepareToken(method, request) : undefined,
      );
    if (raft.holdsLease() || !isOwnDatacenter || !isCheckedHere) return undefined;
    return this.#tokenSync.catchUp().then((isCurrent) => {
      // Clients treat "ACL not found" as final.
      if (access.lacksToken(request) && (!isCurrent || access.awaitsInitialToken(request)))
        throw new KvorumError(
          "unavailable",
          "No cluster leader to ask about an unknown ACL token",
          { detail: UNCHECKED_TOKEN_DETAIL },
        );
      return this.#compileToken(request);
    });
  }

  /**
   * Waits until another server leads, or this one has created the configured management token.
   * Rejects with code `no-leader` after the hold timeout.
   */
  #awaitInitialToken(request: object): Promise<void> {
    const { access } = this.#leaderDeps.context;
    return this.#forwarder.run({
      runLocally: async () => {
        if (access.awaitsInitialToken(request)) throw new NoLeaderError();
      },
      // The leader holds the forwarded request in the same way.
      runOnLeader: async () => undefined,
      reads: true,
      cancel: new CallCancellation(),
    });
  }

  #compileToken(request: object): Promise<void> | undefined {
    const { access, platform } = this.#leaderDeps.context;
    const steps = access.prepare(request);
    return steps && new TimeSlicer(platform.clock).drive(steps);
  }

  /** Routes a call. A read of this datacenter needs no promise if it waits for nothing. */
  #route<M extends MethodName>(
    method: M,
    request: MethodRequest<M>,
    onCancel: CancelCallbackRegistrar,
    origin: ReadOrigin,
  ): MaybeAsync<MethodResponse<M>> {
    if (
      !isReadMethod(method) ||
      this.#getRemoteBackend(getRequestDatacenter(request)) !== undefined
    )
      return this.#call(method, request, onCancel, origin);
    // The casts are safe because each handler returns its own method's response type.
    const read = request as MethodRequest<typeof method>;
    return this.#reads.handleRead(method, read, onCancel, origin) as MaybeAsync<MethodResponse<M>>;
  }

  async #call<M extends MethodName>(
    method: M,
    request: MethodRequest<M>,
    onCancel: CancelCallbackRegistrar,
    origin: ReadOrigin,
  ): Promise<MethodResponse<M>> {
    const forwarded = origin === "server";
    const remote = this.#getRemoteBackend(getRequestDatacenter(request));
    if (remote !== undefined) return remote.call(method, request, onCancel);
    // The casts are safe because each handler returns its method's response type. TypeScript cannot
    // narrow the generic method.
    if (method === "Query.Execute")
      return this.#executions.execute(
        request as MethodRequest<"Query.Execute">,
        onCancel,
        origin,
      ) as Promise<MethodResponse<M>>;
    if (isLocalMethod(method))
      return (await this.#callLocal(
        method,
        request as MethodRequest<typeof method>,
        onCancel,
      )) as MethodResponse<M>;
    const isUrgent = RPC_METHODS[method].flow === "urgent";
    if (isUrgent) this.#longWork.beginUrgentRequest();
    try {
      return (await this.#callLeader(
        method as LeaderMethodName,
        request as MethodRequest<LeaderMethodName>,
        onCancel,
        forwarded,
      )) as MethodResponse<M>;
    } finally {
      if (isUrgent) this.#longWork.endUrgentRequest();
    }
  }

  /**
   * Returns the backend of a remote datacenter, or `undefined` for the local one. Throws an error
   * with code `unknown-datacenter`.
   */
  #getRemoteBackend(datacenter: string): RpcBackend | undefined {
    if (datacenter === "" || datacenter === this.#leaderDeps.context.settings.datacenter)
      return undefined;
    if (this.#datacenters === undefined)
      throw new KvorumError("unknown-datacenter", "No path to datacenter");
    return this.#datacenters.of(datacenter);
  }

  async #callLocal<M extends LocalMethodName>(
    method: M,
    request: MethodRequest<M>,
    onCancel: CancelCallbackRegistrar,
  ): Promise<MethodResponse<M>> {
    const { context, orchestrator } = this.#leaderDeps;
    const { catchUp } = RPC_METHODS[method];
    const readsTokens = catchUp === "with-acls" && context.access.settings.enabled;
    if (catchUp === "always" || readsTokens) await this.#waitForCatchUp();
    return context.access.call(method, request, () =>
      LOCAL_HANDLERS[method](context, request, orchestrator, onCancel),
    );
  }

  /**
   * Waits while a new or restarted server applies the leader's log, because it would refuse valid
   * tokens and report past problems. Rejects with code `unavailable` after the hold timeout.
   */
  async #waitForCatchUp(): Promise<void> {
    const { platform, settings } = this.#leaderDeps.context;
    const deadline = platform.clock.now() + settings.rpcHoldTimeoutMs;
    while (this.#reads.condition.isReplaying) {
      if (platform.clock.now() >= deadline)
        throw new KvorumError(
          "unavailable",
          "This server is still catching up with the leader. Retry later, or ask another server",
        );
      await sleepUnlessAborted(platform.clock, CATCH_UP_POLL_MS);
    }
  }

  async #callLeader<M extends LeaderMethodName>(
    method: M,
    request: MethodRequest<M>,
    onCancel: CancelCallbackRegistrar,
    forwarded: boolean,
  ): Promise<MethodResponse<M>> {
    const { context } = this.#leaderDeps;
    const { allowsStale, isIdempotent } = RPC_METHODS[method];
    if (forwarded) return this.#runAsLeader(method, request, onCancel);
    if (allowsStale && this.#allowsStaleRead(request))
      return context.access.call(method, request, () =>
        this.#runEndpoint(method, request, onCancel),
      );
    if (context.leadership.isLeader && onCancel === undefined) {
      try {
        return await this.#runAsLeader(method, request, onCancel);
      } catch (error) {
        // A `not-leader` error means that the call had no effect, so the forwarder can safely retry
        // the call on the new leader.
        if (!(error instanceof KvorumError) || error.code !== "not-leader") throw error;
      }
    }
    const cancel = new CallCancellation();
    onCancel?.(cancel.fire);
    return this.#forwarder.run({
      runLocally: () => this.#runAsLeader(method, request, cancel.onCancel),
      runOnLeader: (leader, onCancelRemote) =>
        context.rpc.call(leader, method, request, { onCancel: onCancelRemote }),
      reads: isIdempotent,
      hasWriteId: getWriteId(request) !== undefined,
      cancel,
    });
  }

  #allowsStaleRead(request: object): boolean {
    const { options } = request as { readonly options?: Partial<ReadOptions> };
    if (options?.consistency !== "stale") return false;
    const { condition } = this.#reads;
    return !condition.isReplaying && !condition.mayReplayToken(options.token ?? "");
  }

  async #runAsLeader<M extends LeaderMethodName>(
    method: M,
    request: MethodRequest<M>,
    onCancel: CancelCallbackRegistrar,
  ): Promise<MethodResponse<M>> {
    if (!this.#leaderDeps.context.leadership.isLeader)
      throw new KvorumError("not-leader", "Not the leader");
    const { access, raft } = this.#leaderDeps.context;
    const needsToken = access.appliesTo(request);
    // A new leader may not have applied the rows that the handler reads, or the caller's token.
    if (needsToken ? !raft.holdsLease() : !raft.isCurrentLeader)
      await this.#reads.confirmLeadership();
    if (!needsToken) return await this.#runEndpoint(method, request, onCancel);
    const run = () => this.#runEndpoint(method, request, onCancel);
    const id = getWriteId(request);
    if (id === undefined || !mayHaveRivals(id)) return await access.call(method, request, run);
    return await authorizeRepeat(this.#leaderDeps.context, { method, request, id }, run);
  }

  #runEndpoint<M extends LeaderMethodName>(
    method: M,
    request: MethodRequest<M>,
    onCancel: CancelCallbackRegistrar,
  ): MethodResponse<M> | Promise<MethodResponse<M>> {
    const deps = this.#leaderDeps;
    const id = RPC_METHODS[method].hasReceipt ? getWriteId(request) : undefined;
    if (id !== undefined)
      return runOnce(deps.context, { method, request, id }, () =>
        handleLeaderCall(deps, method, request),
      );
    if (getMethodFlow(method, request) !== "computed")
      return handleLeaderCall(deps, method, request);
    const queued = { caller: getCaller(request), kind: method, onCancel };
    return deps.context.computedReads.run(queued, () => handleLeaderCall(deps, method, request));
  }

  async #saveSnapshot(
    request: StreamingRpcMethods["Snapshot.Save"]["request"],
    onCancel: CancelCallbackRegistrar,
    forwarded: boolean,
  ): Promise<StreamingRpcMethods["Snapshot.Save"]["response"]> {
    const { context } = this.#leaderDeps;
    const remote = this.#getRemoteBackend(request.options.datacenter);
    if (remote !== undefined) return remote.saveSnapshot(request, onCancel);
    const { fault } = context.raft;
    if (fault?.kind === "replaced") throw createReplacedError();
    const isLocal = request.options.consistency === "stale";
    if (isLocal && (fault !== undefined || !this.#reads.condition.hasCaughtUp)) {
      const reason = fault ? "has damaged data" : "has not applied its log since it started";
      const options = { ...request.options, consistency: "default" } as const;
      return this.#saveSnapshot({ ...request, options }, onCancel, forwarded).catch(
        (error: unknown) => explainIncompleteState(error, reason),
      );
    }
    const cancel = new CallCancellation();
    onCancel?.(cancel.fire);
    if (context.access.lacksToken(request)) await this.#prepareToken("Snapshot.Save", request);
    if (forwarded || isLocal) return this.#snapshots.save(request, cancel);
    return this.#forwarder.run({
      runLocally: () => this.#snapshots.save(request, cancel),
      runOnLeader: (leader, onCancelRemote) =>
        context.rpc.saveSnapshot(leader, request, onCancelRemote),
      reads: true,
      plain: true,
      cancel,
    });
  }

  async #restoreSnapshot(
    request: StreamingRpcMethods["Snapshot.Restore"]["request"],
    onCancel: CancelCallbackRegistrar,
    forwarded: boolean,
  ): Promise<StreamingRpcMethods["Snapshot.Restore"]["response"]> {
    const { context } = this.#leaderDeps;
    const remote = this.#getRemoteBackend(request.options.datacenter);
    if (remote !== undefined) return remote.restoreSnapshot(request, onCancel);
    const cancel = new CallCancellation();
    onCancel?.(cancel.fire);
    if (forwarded) return this.#snapshots.restore(request, cancel);
    // The body can be read only once, so resolve the leader first and do not retry.
    const target = await this.#forwarder.run<
      "here" | Parameters<typeof context.rpc.restoreSnapshot>[0]
    >({
      runLocally: async () => "here",
      runOnLeader: async (leader) => leader,
      plain: true,
      reads: true,
      cancel,
    });
    return target === "here"
      ? this.#snapshots.restore(request, cancel)
      : context.rpc.restoreSnapshot(target, request, cancel.onCancel);
  }
}

/** Returns why this server cannot serve a call, if servers of an old release keep it out. */
function findVersionError(
  { leadership, logVersions, raft, rpc }: ServerContext,
  method: MethodName,
): KvorumError | undefined {
  if (logVersions.hasMinimum || leadership.view.leader !== undefined || isLocalMethod(method))
    return undefined;
  const advice = rpc.outdatedServers.findAdvice(raft.status().configuration.servers);
  if (advice === undefined) return undefined;
  return new KvorumError("unavailable", advice, { detail: UPGRADE_REQUIRED_DETAIL });
}

/** Rethrows an error. If there is no leader, adds why a stale snapshot needs one. */
function explainIncompleteState(error: unknown, reason: string): never {
  if (!(error instanceof KvorumError) || error.code !== "no-leader") throw error;
  throw new KvorumError(
    "no-leader",
    `${error.message}. This server ${reason}, so its snapshot would be incomplete. ${suggestRecovery().Text}`,
  );
}

/** Returns the request's target datacenter, or an empty string for the local one. */
function getRequestDatacenter(request: object): string {
  const { options, datacenter } = request as {
    readonly options?: { readonly datacenter: string };
    readonly datacenter?: string;
  };
  return options?.datacenter ?? datacenter ?? "";
}
