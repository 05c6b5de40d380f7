import type { Counter, Metrics } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { Soon } from "../../lib/util/later.ts";
import type { TokenBucket } from "../../lib/util/token-bucket.ts";
import type { Backend, MethodName, RequestOf, ResponseOf, Streams } from "../../model/index.ts";

interface CallMeters {
  readonly calls: Counter;
  readonly exceeded: Counter;
}

/**
 * What an agent asks of servers, its own requests and those of its clients, no faster than it may. A call too many fails at once with
 * `rate-limited`. On a server these are the calls of its own agent: those that come from elsewhere were counted there.
 */
export class LimitedBackend implements Backend {
  readonly #backend: Backend;
  readonly #bucket: TokenBucket;
  readonly #meters: CallMeters;

  constructor(backend: Backend, bucket: TokenBucket, metrics: Metrics) {
    this.#backend = backend;
    this.#bucket = bucket;
    this.#meters = {
      calls: metrics.counter("client.rpc", "Calls that this agent made of servers"),
      exceeded: metrics.counter("client.rpc.exceeded", "Calls refused since the agent makes too many (limits.rpc_rate)"),
    };
  }

  call<M extends MethodName>(method: M, request: RequestOf<M>, onCancel?: (cancel: () => void) => void): Soon<ResponseOf<M>> {
    return this.#allows() ? this.#backend.call(method, request, onCancel) : exceeded();
  }

  saveSnapshot(request: Streams["Snapshot.Save"]["request"]): Promise<Streams["Snapshot.Save"]["response"]> {
    return this.#allows() ? this.#backend.saveSnapshot(request) : exceeded();
  }

  restoreSnapshot(request: Streams["Snapshot.Restore"]["request"]): Promise<void> {
    return this.#allows() ? this.#backend.restoreSnapshot(request) : exceeded();
  }

  #allows(): boolean {
    this.#meters.calls.add(1);
    if (this.#bucket.take()) return true;
    this.#meters.exceeded.add(1);
    return false;
  }
}

function exceeded(): Promise<never> {
  return Promise.reject(new KvorumError("rate-limited", "RPC rate limit exceeded"));
}
