import type { Clock } from "../../../lib/platform/index.ts";
import type { ProxyBackend, RoundRobinBalancer } from "../proxy/index.ts";
import { ConnectionPool } from "./connection-pool.ts";
import { type HttpExchange, sendStatusResponse } from "./exchange.ts";
import type { ForwardedRequest, RequestOutcome } from "./forwarded-request.ts";
import { Http2SessionPool } from "./http2-session-pool.ts";
import { Http2TaskRequest } from "./http2-task-request.ts";
import { MAX_BACKEND_ATTEMPTS } from "./limits.ts";
import { TaskRequest } from "./task-request.ts";

const IDEMPOTENT_METHODS = new Set(["GET", "HEAD", "OPTIONS", "PUT", "DELETE"]);

/** Sends requests to tasks over pooled connections, and tracks which tasks are still responding. */
export class HttpRequestForwarder implements Disposable {
  readonly #clock: Clock;
  readonly #pool: ConnectionPool;
  readonly #sessions: Http2SessionPool;
  /** Number of requests in progress, by task ID. */
  readonly #active = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#pool = new ConnectionPool(clock);
    this.#sessions = new Http2SessionPool(clock);
  }

  /** IDs of the tasks that have requests in progress. Upgraded connections do not count. */
  get activeTasks(): Iterable<string> {
    return this.#active.keys();
  }

  /**
   * Forwards a request to a task that is not in `tried`. If the attempt fails and the request is
   * safe to retry, tries another task.
   */
  forward(
    request: ForwardedRequest,
    balancer: RoundRobinBalancer,
    tried?: ReadonlySet<string>,
    attempt = 1,
  ): void {
    const { exchange } = request;
    const backend = balancer.nextFor(request.clientAddress, tried);
    if (backend === undefined || attempt > MAX_BACKEND_ATTEMPTS) {
      sendStatusResponse(exchange, attempt === 1 ? 503 : 502);
      return;
    }
    this.#count(backend.taskId, 1);
    this.#send(request, backend, (outcome, wasPooled) => {
      this.#count(backend.taskId, -1);
      if (outcome === "finished" || outcome === "reusable") return;
      if (outcome === "unanswered" && !isRepeatable(exchange)) sendStatusResponse(exchange, 502);
      // A closed pooled connection does not mean that the task has failed, so the task stays
      // eligible for the retry.
      else if (wasPooled) this.forward(request, balancer, tried, attempt + 1);
      else {
        balancer.markFailed(backend);
        this.forward(request, balancer, new Set([...(tried ?? []), backend.taskId]), attempt + 1);
      }
    });
  }

  [Symbol.dispose](): void {
    this.#pool[Symbol.dispose]();
    this.#sessions[Symbol.dispose]();
  }

  #send(
    request: ForwardedRequest,
    backend: ProxyBackend,
    onOutcome: (outcome: RequestOutcome, wasPooled: boolean) => void,
  ): void {
    const { protocol, exchange } = request;
    // Only HTTP/1.1 can switch protocols.
    if ((protocol === "h2" || protocol === "h2c") && !exchange.isUpgrade) {
      const session = this.#sessions.acquire(backend, protocol);
      const wasPooled = session.isConnected;
      new Http2TaskRequest(this.#clock, request, (outcome) => {
        this.#sessions.release(session);
        onOutcome(outcome, wasPooled);
      }).start(session);
      return;
    }
    const usesTls = protocol === "https" || protocol === "h2";
    const connection = this.#pool.acquire(backend, usesTls ? "https" : "http");
    const wasPooled = connection.isConnected;
    new TaskRequest(this.#clock, request, connection, (outcome) => {
      if (outcome === "reusable") this.#pool.release(connection);
      onOutcome(outcome, wasPooled);
    }).start();
  }

  #count(taskId: string, change: 1 | -1): void {
    const count = (this.#active.get(taskId) ?? 0) + change;
    if (count === 0) this.#active.delete(taskId);
    else this.#active.set(taskId, count);
  }
}

function isRepeatable({ body, method }: HttpExchange): boolean {
  return body === undefined && IDEMPOTENT_METHODS.has(method);
}
