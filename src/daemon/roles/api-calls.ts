import type { Counter, Metrics } from "../../lib/platform/index.ts";
import { noting, type Soon } from "../../lib/util/later.ts";
import type { Backend, MethodName, RequestOf, ResponseOf } from "../../model/index.ts";

/** Methods whose calls Consul counts at the agent that was asked, and its names for them. */
const COUNTED: readonly (readonly [method: MethodName, name: string])[] = [
  ["Catalog.Register", "catalog_register"],
  ["Catalog.Deregister", "catalog_deregister"],
  ["Catalog.Datacenters", "catalog_datacenters"],
  ["Catalog.Nodes", "catalog_nodes"],
  ["Catalog.Services", "catalog_services"],
  ["Catalog.ServiceNodes", "catalog_service_nodes"],
  ["Catalog.NodeServices", "catalog_node_services"],
];

interface CallMeters {
  readonly asked: Counter;
  readonly answered: Counter;
  readonly failed: Counter;
}

/** Counts what clients ask of the catalog at this agent's HTTP API, under the names of Consul's telemetry. */
export class ApiCalls implements Backend {
  readonly #inner: Backend;
  readonly #meters: ReadonlyMap<MethodName, CallMeters>;

  constructor(inner: Backend, metrics: Metrics) {
    this.#inner = inner;
    this.#meters = new Map(
      COUNTED.map(([method, name]) => [
        method,
        {
          asked: metrics.counter(`client.api.${name}`, `Requests for ${name} at this agent`),
          answered: metrics.counter(`client.api.success.${name}`, `Requests for ${name} that were answered`),
          failed: metrics.counter(`client.rpc.error.${name}`, `Requests for ${name} that no server could answer`),
        },
      ]),
    );
  }

  call<M extends MethodName>(method: M, request: RequestOf<M>, onCancel?: (cancel: () => void) => void): Soon<ResponseOf<M>> {
    const meters = this.#meters.get(method);
    if (meters === undefined) return this.#inner.call(method, request, onCancel);
    meters.asked.add(1);
    return noting(() => this.#inner.call(method, request, onCancel), { done: () => meters.answered.add(1), failed: () => meters.failed.add(1) });
  }

  saveSnapshot: Backend["saveSnapshot"] = (request) => this.#inner.saveSnapshot(request);
  restoreSnapshot: Backend["restoreSnapshot"] = (request) => this.#inner.restoreSnapshot(request);
}
