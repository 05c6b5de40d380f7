import type { Counter, Metrics } from "../../lib/platform/index.ts";
import { type MaybeAsync, observeOutcome } from "../../lib/util/async/maybe-async.ts";
import {
  type MethodName,
  type MethodRequest,
  type MethodResponse,
  RPC_METHODS,
  type RpcBackend,
} from "../../model/index.ts";

interface ApiCallMetrics {
  readonly requests: Counter;
  readonly successes: Counter;
  readonly failed: Counter;
}

/**
 * Wraps a backend to count the catalog requests of this agent's HTTP API, under Consul's metric
 * names.
 */
export class ApiMetricsBackend implements RpcBackend {
  readonly #inner: RpcBackend;
  readonly #metricsByMethod = new Map<string, ApiCallMetrics>();

  constructor(inner: RpcBackend, metrics: Metrics) {
    this.#inner = inner;
    for (const [method, { apiMetric: name }] of Object.entries(RPC_METHODS)) {
      if (name === undefined) continue;
      this.#metricsByMethod.set(method, {
        requests: metrics.counter(`client.api.${name}`, `Requests for ${name} at this agent`),
        successes: metrics.counter(`client.api.success.${name}`, `Successful requests for ${name}`),
        failed: metrics.counter(`client.rpc.error.${name}`, `Failed requests for ${name}`),
      });
    }
  }

  call<M extends MethodName>(
    method: M,
    request: MethodRequest<M>,
    onCancel?: (cancel: () => void) => void,
  ): MaybeAsync<MethodResponse<M>> {
    const counters = this.#metricsByMethod.get(method);
    if (counters === undefined) return this.#inner.call(method, request, onCancel);
    counters.requests.add(1);
    return observeOutcome(() => this.#inner.call(method, request, onCancel), {
      done: () => counters.successes.add(1),
      failed: () => counters.failed.add(1),
    });
  }

  saveSnapshot: RpcBackend["saveSnapshot"] = (request, onCancel) =>
    this.#inner.saveSnapshot(request, onCancel);
  restoreSnapshot: RpcBackend["restoreSnapshot"] = (request, onCancel) =>
    this.#inner.restoreSnapshot(request, onCancel);
}
