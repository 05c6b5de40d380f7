import {
  ApiWriteQueue,
  type Clock,
  FairQueue,
  isLargeBody,
  type QueuedRequest,
  SMALL_REQUEST_BYTES,
} from "../../lib/platform/index.ts";
import type { MaybeAsync } from "../../lib/util/async/maybe-async.ts";
import type { HttpApiRequest } from "./request.ts";

type WriteRequest = Pick<HttpApiRequest, "body" | "caller" | "onGone">;

/** Routes whose writes cost the leader more than a log entry, and do not wait for a task. */
const QUEUED_ROUTES =
  /^\/v1\/(acl|config|query|engine|kubernetes|workload\/(apply|application|compose|run-state))\b/;

/** Decides which writes of the HTTP API wait, and at which level. */
export class WriteQueue {
  readonly #datacenter: string;
  readonly #storeWrites: FairQueue;
  readonly #apiWrites: ApiWriteQueue;

  constructor(clock: Clock, datacenter: string) {
    this.#datacenter = datacenter;
    this.#storeWrites = new FairQueue("store-writes", clock);
    this.#apiWrites = new ApiWriteQueue(clock);
  }

  /** Sends a KV write, transaction or registration. Small ones never wait. */
  run<T>(call: WriteRequest, datacenter: string, send: () => MaybeAsync<T>): MaybeAsync<T> {
    if (call.body.length <= SMALL_REQUEST_BYTES) return send();
    const kind = isLargeBody(call.body) ? "large" : "medium";
    return this.#storeWrites.run(this.#describe(call, kind, datacenter), send);
  }

  /** Runs the handler of the route with the pattern `path`, in its turn if the route has a queue. */
  runRoute<T>(path: string, call: HttpApiRequest, handle: () => MaybeAsync<T>): MaybeAsync<T> {
    if (call.method === "GET" || !QUEUED_ROUTES.test(path)) return handle();
    const kind = `${call.method} ${path}`;
    return this.#apiWrites.run(this.#describe(call, kind, call.query.get("dc")), handle);
  }

  /** Treats other datacenters as one caller, so that an unreachable one cannot fill the queue. */
  #describe(call: WriteRequest, kind: string, datacenter: string): QueuedRequest {
    const isLocal = datacenter === "" || datacenter === this.#datacenter;
    const caller = isLocal ? call.caller : "other datacenters";
    return { caller, kind, bytes: call.body.length, onCancel: call.onGone };
  }
}
