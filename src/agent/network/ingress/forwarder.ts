import type { Clock } from "../../../lib/platform/index.ts";
import type { RoundRobinBalancer } from "../proxy/index.ts";
import { ConnectionPool } from "./connection-pool.ts";
import { type HttpExchange, sendStatusResponse } from "./exchange.ts";
import { buildRequestHead, hasBody, type RequestTarget } from "./headers.ts";
import { MAX_BACKEND_ATTEMPTS } from "./limits.ts";
import { type RequestOutcome, TaskRequest } from "./task-request.ts";

const IDEMPOTENT_METHODS = new Set(["GET", "HEAD", "OPTIONS", "PUT", "DELETE"]);

interface RoutedExchange extends HttpExchange {
  readonly target: RequestTarget;
  readonly balancer: RoundRobinBalancer;
}

/** Sends requests to tasks over pooled connections, and tracks which tasks are still responding. */
export class HttpRequestForwarder implements Disposable {
  readonly #pool: ConnectionPool;
  /** Number of requests in progress, by task ID. */
  readonly #active = new Map<string, number>();

  constructor(clock: Clock) {
    this.#pool = new ConnectionPool(clock);
  }

  /** IDs of the tasks that have requests in progress. Upgraded connections do not count. */
  get activeTasks(): Iterable<string> {
    return this.#active.keys();
  }

  /**
   * Forwards a request to a task that is not in `tried`. If the attempt fails and the request is
   * safe to retry, tries another task.
   */
  forward(exchange: RoutedExchange, tried?: ReadonlySet<string>, attempt = 1): void {
    const { request, response, balancer, target } = exchange;
    const backend = balancer.nextFor(request.socket.remoteAddress ?? "", tried);
    if (backend === undefined || attempt > MAX_BACKEND_ATTEMPTS) {
      sendStatusResponse(response, attempt === 1 ? 503 : 502);
      return;
    }
    const connection = this.#pool.acquire(backend);
    const onOutcome = (outcome: RequestOutcome): void => {
      this.#count(backend.taskId, -1);
      if (outcome === "finished") return;
      if (outcome === "reusable") this.#pool.release(connection);
      else if (outcome === "unanswered" && !isRepeatable(exchange))
        sendStatusResponse(response, 502);
      // A closed pooled connection does not mean that the task has failed, so the task stays
      // eligible for the retry.
      else if (connection.releasedAt !== undefined) this.forward(exchange, tried, attempt + 1);
      else {
        balancer.markFailed(backend);
        this.forward(exchange, new Set([...(tried ?? []), backend.taskId]), attempt + 1);
      }
    };
    this.#count(backend.taskId, 1);
    new TaskRequest(exchange, connection, onOutcome).start(buildRequestHead(exchange, target));
  }

  [Symbol.dispose](): void {
    this.#pool[Symbol.dispose]();
  }

  #count(taskId: string, change: 1 | -1): void {
    const count = (this.#active.get(taskId) ?? 0) + change;
    if (count === 0) this.#active.delete(taskId);
    else this.#active.set(taskId, count);
  }
}

function isRepeatable({ request }: HttpExchange): boolean {
  return !hasBody(request) && IDEMPOTENT_METHODS.has(request.method ?? "");
}
