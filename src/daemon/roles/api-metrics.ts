import type { Counter, Metrics } from "../../lib/platform/index.ts";
import { type MaybeAsync, observeOutcome } from "../../lib/util/async/maybe-async.ts";
import type { MethodName, MethodRequest, MethodResponse, RpcBackend } from "../../model/index.ts";

/**
 * Maps RPC methods to metric names, for the methods that Consul counts on the agent that receives
 * the HTTP request.
 */
const COUNTED_METHODS: readonly (readonly [method: MethodName, name: string])[] = [
  ["Catalog.Register", "catalog_register"],
  ["Catalog.Deregister", "catalog_deregister"],
  ["Catalog.Datacenters", "catalog_datacenters"],
  ["Catalog.Nodes", "catalog_nodes"],
  ["Catalog.Services", "catalog_services"],
  ["Catalog.ServiceNodes", "catalog_service_nodes"],
  ["Catalog.NodeServices", "catalog_node_services"],
];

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
  readonly #metricsByMethod: ReadonlyMap<MethodName, ApiCallMetrics>;

  constructor(inner: RpcBackend, metrics: Metrics) {
    this.#inner = inner;
    this.#metricsByMethod = new Map(
      COUNTED_METHODS.map(([method, name]) => [
        method,
        {
          requests: metrics.counter(`client.api.${name}`, `Requests for ${name} at this agent`),
          successes: metrics.counter(
            `client.api.success.${name}`,
            `Successful requests for ${name}`,
          ),
          failed: metrics.counter(`client.rpc.error.${name}`, `Failed requests for ${name}`),
        },
      ]),
    );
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
