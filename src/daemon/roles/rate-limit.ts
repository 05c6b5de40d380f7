import type { Counter, Metrics } from "../../lib/platform/index.ts";
import type { MaybeAsync } from "../../lib/util/async/maybe-async.ts";
import type { TokenBucket } from "../../lib/util/async/token-bucket.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import {
  type MethodName,
  type MethodRequest,
  type MethodResponse,
  RPC_METHODS,
  type RpcBackend,
  type StreamingRpcMethods,
} from "../../model/index.ts";

interface ApiCallMetrics {
  readonly calls: Counter;
  readonly exceeded: Counter;
}

/**
 * Rate-limits the RPCs of an agent and its clients. Excess calls fail immediately with
 * `rate-limited`. On a server, calls from other agents are not limited, because they were counted
 * at their source.
 */
export class RateLimitedBackend implements RpcBackend {
  readonly #backend: RpcBackend;
  readonly #bucket: TokenBucket;
  readonly #metrics: ApiCallMetrics;

  constructor(backend: RpcBackend, bucket: TokenBucket, metrics: Metrics) {
    this.#backend = backend;
    this.#bucket = bucket;
    this.#metrics = {
      calls: metrics.counter("client.rpc", "RPC calls that this agent made to servers"),
      exceeded: metrics.counter(
        "client.rpc.exceeded",
        "RPC calls rejected by the rate limit (limits.rpc_rate)",
      ),
    };
  }

  call<M extends MethodName>(
    method: M,
    request: MethodRequest<M>,
    onCancel?: (cancel: () => void) => void,
  ): MaybeAsync<MethodResponse<M>> {
    return RPC_METHODS[method].rateLimits === "none" || this.#tryAcquire()
      ? this.#backend.call(method, request, onCancel)
      : rejectRateLimited();
  }

  saveSnapshot(
    request: StreamingRpcMethods["Snapshot.Save"]["request"],
    onCancel?: (cancel: () => void) => void,
  ): Promise<StreamingRpcMethods["Snapshot.Save"]["response"]> {
    return this.#tryAcquire() ? this.#backend.saveSnapshot(request, onCancel) : rejectRateLimited();
  }

  restoreSnapshot(
    request: StreamingRpcMethods["Snapshot.Restore"]["request"],
    onCancel?: (cancel: () => void) => void,
  ): Promise<StreamingRpcMethods["Snapshot.Restore"]["response"]> {
    return this.#tryAcquire()
      ? this.#backend.restoreSnapshot(request, onCancel)
      : rejectRateLimited();
  }

  #tryAcquire(): boolean {
    this.#metrics.calls.add(1);
    if (this.#bucket.take()) return true;
    this.#metrics.exceeded.add(1);
    return false;
  }
}

function rejectRateLimited(): Promise<never> {
  return Promise.reject(new KvorumError("rate-limited", "RPC rate limit exceeded"));
}
