import {
  ApiWriteQueue,
  type Clock,
  FairQueue,
  FLOW_LEVELS,
  isLargeBody,
  SMALL_REQUEST_BYTES,
} from "../../lib/platform/index.ts";
import type { MaybeAsync } from "../../lib/util/async/maybe-async.ts";
import { type CommitReader, CommitTimer } from "./commit-timer.ts";
import type { HttpApiRequest } from "./request.ts";

type WriteRequest = Pick<HttpApiRequest, "body" | "caller" | "onGone">;

interface StoreWrite<T> {
  readonly send: () => MaybeAsync<T>;
  readonly readCommit: CommitReader<T>;
  readonly operations?: number;
}

/** Routes whose writes cost the leader more than a log entry, and do not wait for a task. */
const QUEUED_ROUTES =
  /^\/v1\/(acl|config|query|engine|kubernetes|workload\/(apply|application|compose|run-state))\b/;

const OTHER_DATACENTERS = "other datacenters";

/** An operation of a transaction costs the servers about as much as this many bytes of a value. */
const OPERATION_WORK_BYTES = 2 * 1024;

/** The maximum factor by which slow commits raise the limit on work in progress. */
const MAX_WORK_SCALE = 16;
/** Bytes fill the links that other writes need, so their limit rises less. */
const MAX_BYTES_SCALE = 2;

/** Decides which writes of the HTTP API wait, and at which level. */
export class WriteQueue {
  readonly #datacenter: string;
  readonly #storeWrites: FairQueue;
  readonly #smallWrites: FairQueue;
  readonly #apiWrites: ApiWriteQueue;
  readonly #localTimer: CommitTimer;
  readonly #remoteTimer: CommitTimer;

  constructor(clock: Clock, datacenter: string) {
    this.#datacenter = datacenter;
    this.#storeWrites = new FairQueue("store-writes", clock);
    this.#smallWrites = new FairQueue("small-writes", clock);
    this.#apiWrites = new ApiWriteQueue(clock);
    this.#localTimer = new CommitTimer(clock);
    this.#remoteTimer = new CommitTimer(clock);
  }

  /**
   * Sends a KV write, transaction or registration in its turn. A write waits only while its caller
   * has its share of work in progress. It is dropped if its caller leaves until then. A small one
   * is never refused.
   */
  run<T>(
    call: WriteRequest,
    datacenter: string,
    { send, readCommit, operations = 1 }: StoreWrite<T>,
  ): Promise<T> {
    const { body, onGone: onCancel } = call;
    const caller = this.#getCaller(call, datacenter);
    const timer = caller === OTHER_DATACENTERS ? this.#remoteTimer : this.#localTimer;
    const isLarge = isLargeBody(body);
    const isSmall = body.length <= SMALL_REQUEST_BYTES;
    const queue = isSmall ? this.#smallWrites : this.#storeWrites;
    // No write of a busy caller runs alone, unless it takes that caller's whole share.
    const isRenewal = queue.load.waiting > 0 && !isLarge && timer.claimRenewal();
    const runningBytes = isRenewal
      ? FLOW_LEVELS[isSmall ? "small-writes" : "store-writes"].capacity / 2
      : weighWrite(body.length, operations, timer.scale);
    // A large write is not sampled, because its size decides its time.
    const sendTimed = (): Promise<T> => timer.time(send, isLarge ? () => false : readCommit);
    if (isSmall) {
      const kind = operations > 1 ? "batch" : "";
      return queue.run({ caller, kind, runningBytes, onCancel }, sendTimed);
    }
    const kind = isLarge ? "large" : "medium";
    return queue.run({ caller, kind, bytes: body.length, runningBytes, onCancel }, sendTimed);
  }

  /** Runs the handler of the route with the pattern `path`, in its turn if the route has a queue. */
  runRoute<T>(path: string, call: HttpApiRequest, handle: () => MaybeAsync<T>): MaybeAsync<T> {
    if (call.method === "GET" || !QUEUED_ROUTES.test(path)) return handle();
    const kind = `${call.method} ${path}`;
    const caller = this.#getCaller(call, call.query.get("dc"));
    return this.#apiWrites.run(
      { caller, kind, bytes: call.body.length, onCancel: call.onGone },
      handle,
    );
  }

  /** Treats other datacenters as one caller, so that an unreachable one cannot fill the queue. */
  #getCaller(call: WriteRequest, datacenter: string): string {
    return datacenter === "" || datacenter === this.#datacenter ? call.caller : OTHER_DATACENTERS;
  }
}

/**
 * Returns the share of a queue's capacity that a running write takes. Time in a disk or a link is no
 * backlog, so a write counts less if commits take `scale` times longer than usual.
 */
function weighWrite(bytes: number, operations: number, scale: number): number {
  const workScale = Math.min(scale, MAX_WORK_SCALE);
  const size = Math.max(bytes / Math.min(scale, MAX_BYTES_SCALE), SMALL_REQUEST_BYTES / workScale);
  return Math.ceil(size + (Math.max(0, operations - 1) * OPERATION_WORK_BYTES) / workScale);
}
