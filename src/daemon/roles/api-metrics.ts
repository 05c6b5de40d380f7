import type { Counter, Metrics } from "../../lib/platform/index.ts";
import { observeOutcome } from "../../lib/util/async/maybe-async.ts";
import { interceptCalls, RPC_METHODS, type RpcBackend } from "../../model/index.ts";

interface ApiCallMetrics {
  readonly requests: Counter;
  readonly successes: Counter;
  readonly failed: Counter;
}

/**
 * Wraps a backend to count the catalog requests of this agent's HTTP API, under Consul's metric
 * names.
 */
export function withApiMetrics(backend: RpcBackend, metrics: Metrics): RpcBackend {
  const metricsByMethod = new Map<string, ApiCallMetrics>();
  for (const [method, { apiMetric: name }] of Object.entries(RPC_METHODS)) {
    if (name === undefined) continue;
    metricsByMethod.set(method, {
      requests: metrics.counter(`client.api.${name}`, `Requests for ${name} at this agent`),
      successes: metrics.counter(`client.api.success.${name}`, `Successful requests for ${name}`),
      failed: metrics.counter(`client.rpc.error.${name}`, `Failed requests for ${name}`),
    });
  }
  return interceptCalls(backend, (method, request, onCancel) => {
    const counters = metricsByMethod.get(method);
    if (counters === undefined) return backend.call(method, request, onCancel);
    counters.requests.add(1);
    return observeOutcome(() => backend.call(method, request, onCancel), {
      done: () => counters.successes.add(1),
      failed: () => counters.failed.add(1),
    });
  });
}
