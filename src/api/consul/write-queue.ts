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

/** An operation of a transaction costs the servers about as much as this many bytes of a value. */
const OPERATION_WORK_BYTES = 2 * 1024;

/** Decides which writes of the HTTP API wait, and at which level. */
export class WriteQueue {
  readonly #datacenter: string;
  readonly #storeWrites: FairQueue;
  readonly #smallWrites: FairQueue;
  readonly #apiWrites: ApiWriteQueue;

  constructor(clock: Clock, datacenter: string) {
    this.#datacenter = datacenter;
    this.#storeWrites = new FairQueue("store-writes", clock);
    this.#smallWrites = new FairQueue("small-writes", clock);
    this.#apiWrites = new ApiWriteQueue(clock);
  }

  /**
   * Sends a KV write, transaction or registration in its turn. A write waits only while its caller
   * has its share of work in progress. A small one is never refused or canceled.
   */
  run<T>(
    call: WriteRequest,
    datacenter: string,
    send: () => MaybeAsync<T>,
    operations = 1,
  ): Promise<T> {
    const workBytes = Math.max(0, operations - 1) * OPERATION_WORK_BYTES;
    if (call.body.length <= SMALL_REQUEST_BYTES) {
      const caller = this.#getCaller(call, datacenter);
      return this.#smallWrites.run({ caller, kind: workBytes > 0 ? "batch" : "", workBytes }, send);
    }
    const kind = isLargeBody(call.body) ? "large" : "medium";
    return this.#storeWrites.run({ ...this.#describe(call, kind, datacenter), workBytes }, send);
  }

  /** Runs the handler of the route with the pattern `path`, in its turn if the route has a queue. */
  runRoute<T>(path: string, call: HttpApiRequest, handle: () => MaybeAsync<T>): MaybeAsync<T> {
    if (call.method === "GET" || !QUEUED_ROUTES.test(path)) return handle();
    const kind = `${call.method} ${path}`;
    return this.#apiWrites.run(this.#describe(call, kind, call.query.get("dc")), handle);
  }

  #describe(call: WriteRequest, kind: string, datacenter: string): QueuedRequest {
    const caller = this.#getCaller(call, datacenter);
    return { caller, kind, bytes: call.body.length, onCancel: call.onGone };
  }

  /** Treats other datacenters as one caller, so that an unreachable one cannot fill the queue. */
  #getCaller(call: WriteRequest, datacenter: string): string {
    return datacenter === "" || datacenter === this.#datacenter ? call.caller : "other datacenters";
  }
}
