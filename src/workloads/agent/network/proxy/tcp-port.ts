import {
  type Clock,
  formatAddress,
  type HostPort,
  type Logger,
  sleepUnlessAborted,
} from "../../../../lib/platform/index.ts";
import { runInBackground } from "../../../../lib/util/async/background.ts";
import { CLIENT_PATIENCE_MS } from "../../../../model/workload/index.ts";
import type { RequestMonitor } from "../signals/index.ts";
import type { ProxiedConnectionTracker } from "./connection-tracker.ts";
import type { ListenFunction } from "./listen.ts";
import type { TrafficMetrics } from "./metrics.ts";
import { createRelayServer, ProxiedConnection, type RelayByteCounter } from "./node-relay.ts";
import { buildProxyHeader } from "./proxy-header.ts";
import { isClientAllowed, type PublishedPortRoute } from "./route.ts";

/**
 * How long a client waits while no task is reachable. A stop-first update leaves a gap of a few
 * seconds.
 */
const BACKEND_WAIT_TIMEOUT_MS = 10_000;
/** Delay before retrying after every task has failed once. */
const BACKEND_RETRY_DELAY_MS = 100;

/**
 * Interval for flushing byte counts to the metrics. Updating them for every chunk would cost as
 * much as forwarding it.
 */
const TRAFFIC_METRICS_FLUSH_INTERVAL_MS = 100;

export interface TcpPortProxyOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly listen: ListenFunction;
  readonly route: PublishedPortRoute;
  readonly requests: RequestMonitor;
  readonly relays: ProxiedConnectionTracker;
}

/** A published TCP port on this node. Accepts connections and proxies each one to a task. */
export class TcpPortProxy implements AsyncDisposable {
  readonly #options: TcpPortProxyOptions;
  readonly #counts: BatchedByteCounter;
  readonly #server = createRelayServer((client) => {
    const relay = new ProxiedConnection(client, this.#options.clock);
    client.once("close", () => this.#options.relays.remove(relay));
    this.#accept(relay);
  });
  readonly #address: string;
  #closed = false;

  private constructor({ host, port }: HostPort, options: TcpPortProxyOptions) {
    this.#address = formatAddress(host, port);
    this.#options = options;
    this.#counts = new BatchedByteCounter(options.clock, options.route.metrics);
  }

  /** Rejects with code `unavailable` if the port is in use. */
  static async open(at: HostPort, options: TcpPortProxyOptions): Promise<TcpPortProxy> {
    const opened = new TcpPortProxy(at, options);
    await options.listen(opened.#server, at);
    opened.#server.on("error", () => undefined); // a failed accept affects only that client
    return opened;
  }

  /** Stops accepting connections. Existing connections stay open. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#closed = true;
    this.#server.close();
  }

  #accept(relay: ProxiedConnection): void {
    const { relays, logger, route } = this.#options;
    if (route.allow !== undefined && !isClientAllowed(route.allow, relay.ends.from.host)) {
      relay.reset();
      return;
    }
    if (!relays.add(relay)) {
      logger.warn("Too many connections to published ports: refusing one", {
        client: relay.ends.from.host,
      });
      relay.reset();
      return;
    }
    runInBackground(this.#serve(relay), (error) => {
      logger.error("Failed to proxy a connection", { error });
      relay.reset();
    });
  }

  /**
   * Finds a task that accepts the connection. No client data has been read yet, so retrying is
   * safe.
   */
  async #serve(relay: ProxiedConnection): Promise<void> {
    const { clock, logger, relays, requests, route } = this.#options;
    const startedAt = clock.now();
    const tried = new Set<string>();
    const client = route.balancer.isSticky ? relay.ends.from.host : "";
    while (!relay.isClosed) {
      const backend = route.balancer.nextFor(client, tried);
      if (backend === undefined) {
        if (this.#closed || clock.now() - startedAt >= BACKEND_WAIT_TIMEOUT_MS) {
          logger.debug("No task accepted the connection", { address: this.#address });
          break;
        }
        tried.clear();
        await sleepUnlessAborted(clock, BACKEND_RETRY_DELAY_MS);
        continue;
      }
      relays.assign(relay, backend.taskId);
      const { proxyProtocol, metrics } = route;
      const first =
        proxyProtocol === undefined ? undefined : buildProxyHeader(proxyProtocol, relay.ends);
      if (await relay.join(backend, { first, counts: this.#counts })) {
        relays.watch(relay, backend, route.balancer);
        requests.record(route.upstream, undefined);
        metrics.connections.add(1);
        metrics.connectTime.observe(clock.now() - startedAt);
        return;
      }
      route.balancer.markFailed(backend);
      tried.add(backend.taskId);
    }
    if (clock.now() - startedAt >= CLIENT_PATIENCE_MS)
      requests.record(
        route.upstream,
        route.balancer.backends.length === 0 ? "no-task" : "unreachable",
      );
    route.metrics.failures.add(1);
    relay.reset();
  }
}

/**
 * Accumulates the byte counts of all connections to a port and flushes them to the metrics in
 * batches.
 */
class BatchedByteCounter implements RelayByteCounter {
  readonly #clock: Clock;
  readonly #metrics: TrafficMetrics;
  #received = 0;
  #sent = 0;
  #armed = false;

  constructor(clock: Clock, metrics: TrafficMetrics) {
    this.#clock = clock;
    this.#metrics = metrics;
  }

  received(bytes: number): void {
    this.#received += bytes;
    if (!this.#armed) this.#arm();
  }

  sent(bytes: number): void {
    this.#sent += bytes;
    if (!this.#armed) this.#arm();
  }

  #arm(): void {
    this.#armed = true;
    this.#clock.after(TRAFFIC_METRICS_FLUSH_INTERVAL_MS, () => {
      this.#armed = false;
      if (this.#received > 0) this.#metrics.received.add(this.#received);
      if (this.#sent > 0) this.#metrics.sent.add(this.#sent);
      this.#received = 0;
      this.#sent = 0;
    });
  }
}
