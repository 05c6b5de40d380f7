import { type Clock, RequestQueue } from "../../lib/platform/index.ts";
import type { MaybeAsync } from "../../lib/util/async/maybe-async.ts";
import { MAX_UNQUEUED_WRITE_BYTES, WRITE_QUEUE_TIMEOUT_MS } from "./limits.ts";
import type { HttpApiRequest } from "./request.ts";

type WriteRequest = Pick<HttpApiRequest, "body" | "onGone">;

/** Routes whose writes cost the leader more than a log entry, and do not wait for a task. */
const QUEUED_ROUTES =
  /^\/v1\/(acl|config|query|engine|kubernetes|workload\/(apply|application|compose|run-state))\b/;

/** Decides which writes of the HTTP API wait in a `RequestQueue`, and with which others. */
export class WriteQueue {
  readonly #datacenter: string;
  readonly #queue: RequestQueue;

  constructor(clock: Clock, datacenter: string) {
    this.#datacenter = datacenter;
    this.#queue = new RequestQueue(clock);
  }

  /** Sends a KV write, transaction or registration. Small ones never wait. */
  run<T>(call: WriteRequest, datacenter: string, send: () => MaybeAsync<T>): MaybeAsync<T> {
    if (call.body.length <= MAX_UNQUEUED_WRITE_BYTES) return send();
    const request = this.#describe(call, "store", datacenter);
    return this.#queue.run({ ...request, timeoutMs: WRITE_QUEUE_TIMEOUT_MS }, send);
  }

  /** Runs the handler of the route with the pattern `path`, in its turn if the route has a queue. */
  runRoute<T>(path: string, call: HttpApiRequest, handle: () => MaybeAsync<T>): MaybeAsync<T> {
    if (call.method === "GET" || !QUEUED_ROUTES.test(path)) return handle();
    const kind = `${call.method} ${path}`;
    return this.#queue.run(this.#describe(call, kind, call.query.get("dc")), handle);
  }

  /** Separates writes to other datacenters, so that an unreachable one does not delay local ones. */
  #describe({ body, onGone }: WriteRequest, kind: string, datacenter: string) {
    const isLocal = datacenter === "" || datacenter === this.#datacenter;
    return { kind: isLocal ? kind : `remote ${kind}`, bodyBytes: body.length, onGone };
  }
}
