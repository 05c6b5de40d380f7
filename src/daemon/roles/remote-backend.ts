import { ConnectionLostError, type RpcTransport } from "../../cluster/rpc/index.ts";
import type { Platform } from "../../lib/platform/index.ts";
import { CancelledError, KvorumError, SERVER_STARTING_DETAIL } from "../../lib/util/errors.ts";
import {
  getWriteId,
  type MethodName,
  type MethodRequest,
  type MethodResponse,
  type ReadMeta,
  type ReadOptions,
  RPC_METHODS,
  RPC_TIMEOUT_MS,
  type RpcBackend,
  type StreamingRpcMethods,
  type TrackerFollower,
  type TrackerHeartbeat,
  WAIT_TIMEOUT_FACTOR,
} from "../../model/index.ts";
import { ReadFloor, type ReadFloors } from "../../server/index.ts";
import { LeaderFinder } from "./failover/leader-finder.ts";
import { NearServerFinder, type NearServerOptions } from "./failover/near-servers.ts";
import { StallDetector } from "./failover/stall-detector.ts";
import type { KnownServer, ServerList } from "./server-list.ts";

/** Maximum pause before retrying after every server has failed. Comparable to Consul's jitter. */
const MAX_RPC_RETRY_DELAY_MS = 200;

export interface RemoteBackendOptions extends Pick<NearServerOptions, "getRoundTripMs"> {
  readonly rpc: RpcTransport;
  readonly servers: ServerList;
  readonly platform: Pick<Platform, "clock" | "random">;
  /** The datacenter of the servers. */
  readonly datacenter: string;
  /** How long a call keeps retrying to find a responsive server. */
  readonly holdMs: number;
  /**
   * The RPC timeout from `limits.rpc_client_timeout`. A positive value overrides the default
   * timeout.
   */
  readonly timeoutMs?: number;
  /** Wait time for blocking queries that do not specify one. */
  readonly defaultWaitMs: number;
  /** Creates the error for when no server is known. */
  readonly noServersError: () => KvorumError;
  /** Called when an attempt fails for any reason but its cancellation. */
  readonly onFailure?: () => void;
  readonly readFloors?: ReadFloors | undefined;
}

interface RetryPolicy {
  /** Whether the call may be retried if its outcome is unknown. */
  readonly isIdempotent: boolean;
  readonly isBlocking?: boolean;
  /** Returns whether the client has cancelled the call. */
  readonly gone: () => boolean;
  /** Returns whether a request body that cannot be replayed has been consumed. */
  readonly isBodyConsumed?: () => boolean;
  /** Whether to return server errors without a prefix, as Consul does for snapshots. */
  readonly plain?: boolean;
  /** The server for the first attempt, if not the first of the list. */
  readonly preferred?: KnownServer | undefined;
}

/**
 * A backend that calls remote servers and fails over to the next if one is unreachable. A call with
 * an unknown outcome is retried only if it is idempotent; `repeatWrites` repeats the others. As in
 * Consul, server errors are prefixed with `rpc error making call: `.
 */
export class RemoteBackend implements RpcBackend, TrackerFollower {
  readonly #options: RemoteBackendOptions;
  readonly #stalls: StallDetector;
  readonly #floor: ReadFloor;
  readonly #leaders: LeaderFinder;
  readonly #near: NearServerFinder;

  constructor(options: RemoteBackendOptions) {
    this.#options = options;
    this.#stalls = new StallDetector(options);
    this.#leaders = new LeaderFinder(options);
    this.#near = new NearServerFinder(options);
    this.#floor = new ReadFloor(options.datacenter, options.readFloors);
  }

  /** See `ServerList.isOutage`. */
  get isOutage(): boolean {
    return this.#options.servers.isOutage;
  }

  /** See `ServerList.outageMs`. */
  get outageMs(): number {
    return this.#options.servers.outageMs;
  }

  call<M extends MethodName>(
    method: M,
    request: MethodRequest<M>,
    onCancel?: (cancel: () => void) => void,
  ): Promise<MethodResponse<M>> {
    const { rpc, datacenter, platform } = this.#options;
    const began = platform.clock.now();
    const { gone, registerCancel, cancelAttempt } = trackCancellation(onCancel);
    const { isIdempotent, timeoutMs, by, isDrained } = RPC_METHODS[method];
    const { options } = request as { readonly options?: Partial<ReadOptions> };
    const isBlocking = (options?.minIndex ?? 0) > 0 && options?.maxWaitMs !== undefined;
    // Stale reads, long polls and periodic reports stay spread over all near servers.
    this.#near.recordCall(began);
    const needsLeader =
      by === "state"
        ? !isBlocking && options?.consistency !== "stale"
        : by === "leader" && isDrained;
    const preferred = needsLeader ? this.#leaders.chooseServer(began) : undefined;
    const mayMove = isIdempotent ? timeoutMs === RPC_TIMEOUT_MS : getWriteId(request) !== undefined;
    const interrupt = mayMove ? cancelAttempt : undefined;
    // Reports and streams can be long polls.
    const mayWait = isBlocking || (!isIdempotent && !isDrained);
    const policy = { isIdempotent, isBlocking, gone, preferred };
    return this.#callWithRetries(policy, async (server, movedAt) => {
      const adjusted = isBlocking
        ? this.#withRemainingWait(request, platform.clock.now() - began)
        : { request, waitMs: 0 };
      const id = RPC_METHODS[method].isProbed
        ? this.#stalls.begin({ server, isBlocking: mayWait, movedAt, interrupt })
        : undefined;
      try {
        return await this.#floor.call(method, adjusted.request, (sent) =>
          rpc.call({ address: server.address, datacenter }, method, sent, {
            timeoutMs: this.#getTimeoutMs(timeoutMs) + WAIT_TIMEOUT_FACTOR * adjusted.waitMs,
            onCancel: registerCancel,
          }),
        );
      } finally {
        if (id !== undefined) this.#stalls.end(id);
      }
    });
  }

  followTracker(tracker: string): TrackerHeartbeat | undefined {
    const { rpc, servers, datacenter, platform } = this.#options;
    // Kept answers should come from a near server too, although they need no calls.
    this.#near.recordCall(platform.clock.now());
    const server = servers.first;
    return server && rpc.findHeartbeats(server.address, datacenter)?.followTracker(tracker);
  }

  /** Returns to the first server of the original order, unless it is silent or has no leader. */
  rebalance(): void {
    const { servers } = this.#options;
    servers.restoreOrder();
    if (servers.first !== undefined) this.#stalls.check(servers.first);
  }

  saveSnapshot(
    request: StreamingRpcMethods["Snapshot.Save"]["request"],
    onCancel?: (cancel: () => void) => void,
  ): Promise<StreamingRpcMethods["Snapshot.Save"]["response"]> {
    const { rpc, datacenter } = this.#options;
    const { gone, registerCancel } = trackCancellation(onCancel);
    return this.#callWithRetries({ isIdempotent: true, gone, plain: true }, ({ address }) =>
      rpc.saveSnapshot({ address, datacenter }, request, registerCancel),
    );
  }

  restoreSnapshot(
    request: StreamingRpcMethods["Snapshot.Restore"]["request"],
    onCancel?: (cancel: () => void) => void,
  ): Promise<StreamingRpcMethods["Snapshot.Restore"]["response"]> {
    const { rpc, datacenter } = this.#options;
    const { gone, registerCancel } = trackCancellation(onCancel);
    const body = request.body;
    let begun = false;
    const once = {
      [Symbol.asyncIterator]: () => {
        begun = true;
        return body[Symbol.asyncIterator]();
      },
    };
    // A partly consumed body cannot be resent.
    return this.#callWithRetries(
      { isIdempotent: false, gone, isBodyConsumed: () => begun, plain: true },
      ({ address }) =>
        rpc.restoreSnapshot({ address, datacenter }, { ...request, body: once }, registerCancel),
    );
  }

  async #callWithRetries<T>(
    call: RetryPolicy,
    run: (server: KnownServer, movedAt: number | undefined) => Promise<T>,
  ): Promise<T> {
    const { servers, platform, holdMs, noServersError } = this.#options;
    let failingSince: number | undefined;
    let movedAt: number | undefined;
    /** The servers that have failed this call since its last pause. */
    let failed: readonly string[] = [];
    const findUntried = (): KnownServer | undefined =>
      servers.all.find(({ name }) => !failed.includes(name));
    for (let server = call.preferred ?? servers.first; ; server = findUntried() ?? servers.first) {
      if (server === undefined) throw noServersError();
      const began = platform.clock.now();
      try {
        const response = await run(server, movedAt);
        this.#stalls.recordReply(server);
        const meta = (response as { readonly meta?: ReadMeta } | undefined)?.meta;
        if (meta?.knownLeader === false) this.#stalls.check(server);
        return response;
      } catch (error) {
        const isInterrupted = error instanceof CancelledError && !call.gone();
        if (isInterrupted && call.isIdempotent) {
          movedAt = platform.clock.now();
          failed = [];
          continue;
        }
        if (isInterrupted)
          throw new KvorumError(
            "leadership-lost",
            "rpc error making call: the server stopped responding",
          );
        if (!(error instanceof KvorumError)) throw error;
        const unsent = error.code === "unavailable" || error.detail === SERVER_STARTING_DETAIL;
        const broken = error instanceof ConnectionLostError;
        if (call.gone()) throw error;
        this.#options.onFailure?.();
        if (unsent || broken || error.code === "no-leader") {
          servers.recordFailure(server);
          this.#stalls.check(server);
        }
        const now = platform.clock.now();
        // A blocking query may have waited a long time before its server failed. In that case,
        // start the retry timeout now rather than at the start of the call.
        const hasWaited = call.isBlocking === true || now - began > holdMs;
        if (failingSince === undefined || now - began > holdMs)
          failingSince = hasWaited ? now : began;
        const mayRetry =
          call.isBodyConsumed?.() !== true &&
          (unsent || (broken && call.isIdempotent)) &&
          now - failingSince < holdMs;
        if (!mayRetry && call.plain === true && !unsent) throw error;
        if (!mayRetry)
          throw new KvorumError(
            error.code,
            `${unsent ? "rpc error getting client" : "rpc error making call"}: ${error.message}`,
            {
              cause: error,
              detail: error.detail,
            },
          );
        failed = [...failed, server.name];
        if (findUntried() !== undefined) continue;
        failed = [];
        await this.#pause();
      }
    }
  }

  /** Applies the configured timeout, except to methods that have a timeout of their own. */
  #getTimeoutMs(methodTimeoutMs: number): number {
    const { timeoutMs = 0 } = this.#options;
    return timeoutMs > 0 && methodTimeoutMs === RPC_TIMEOUT_MS ? timeoutMs : methodTimeoutMs;
  }

  #pause(): Promise<void> {
    const { clock, random } = this.#options.platform;
    return new Promise((resolve) =>
      clock.after(MAX_RPC_RETRY_DELAY_MS / 2 + random.int(MAX_RPC_RETRY_DELAY_MS / 2), resolve),
    );
  }

  /** Reduces a retried blocking query's wait by the time already spent. */
  #withRemainingWait<M extends MethodName>(
    request: MethodRequest<M>,
    elapsedMs: number,
  ): { readonly request: MethodRequest<M>; readonly waitMs: number } {
    const { options } = request as { readonly options: ReadOptions };
    const wanted = options.maxWaitMs === 0 ? this.#options.defaultWaitMs : options.maxWaitMs;
    // Wait at least 1 ms, because 0 selects the default wait time.
    const left = Math.max(1, Math.ceil(wanted - elapsedMs));
    return { request: { ...request, options: { ...options, maxWaitMs: left } }, waitMs: left };
  }
}

/** Passes the caller's cancellation on to the current attempt, and to any later one. */
function trackCancellation(onCancel: ((cancel: () => void) => void) | undefined): {
  readonly gone: () => boolean;
  readonly registerCancel: (cancel: () => void) => void;
  readonly cancelAttempt: () => void;
} {
  let isGone = false;
  let stop: (() => void) | undefined;
  onCancel?.(() => {
    isGone = true;
    stop?.();
  });
  return {
    gone: () => isGone,
    cancelAttempt: () => stop?.(),
    registerCancel: (cancel) => {
      stop = cancel;
      if (isGone) cancel();
    },
  };
}
