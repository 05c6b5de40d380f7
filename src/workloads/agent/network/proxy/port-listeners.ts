import type { Clock, Logger, Network, RandomSource } from "../../../../lib/platform/index.ts";
import { runInBackground } from "../../../../lib/util/async/background.ts";
import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import { getErrorMessage } from "../../../../lib/util/errors.ts";
import { parseCidrs } from "../../../../lib/util/net/subnet.ts";
import type { RequestMonitor } from "../signals/index.ts";
import { RoundRobinBalancer } from "./balancer.ts";
import type { ProxiedConnectionTracker } from "./connection-tracker.ts";
import type { PublishedPort } from "./interfaces.ts";
import type { ListenFunction } from "./listen.ts";
import type { TrafficMetrics } from "./metrics.ts";
import type { PublishedPortRoute } from "./route.ts";
import { TcpPortProxy } from "./tcp-port.ts";
import { UdpPortProxy } from "./udp-port.ts";

/** Retry interval for listening on a port that another program is using. */
const LISTEN_RETRY_MS = 5_000;

export interface PortListenerSetOptions {
  readonly clock: Clock;
  readonly random: RandomSource;
  readonly logger: Logger;
  readonly network: Network;
  readonly listen: ListenFunction;
  readonly getMetrics: (service: string) => TrafficMetrics;
  readonly requests: RequestMonitor;
  readonly relays: ProxiedConnectionTracker;
}

interface Listener {
  readonly key: string;
  readonly route: PublishedPortRoute;
  published: PublishedPort;
  socket: AsyncDisposable | undefined;
  /** The error that prevented the port from opening, or empty. */
  error: string;
  retryTimer: Disposable | undefined;
}

/** Listens on published ports. A port that another program holds is retried. */
export class PortListenerSet {
  readonly #options: PortListenerSetOptions;
  readonly #listeners = new Map<string, Listener>();
  /** Pending attempts to open or close a port. They never reject. */
  readonly #pending = new Set<Promise<void>>();

  constructor(options: PortListenerSetOptions) {
    this.#options = options;
  }

  /** The result of the last attempt to open each port: an error message, or empty if it is open. */
  get results(): Readonly<Record<string, string>> {
    const tried = [...this.#listeners.values()].filter(
      ({ socket, error }) => socket !== undefined || error !== "",
    );
    return Object.fromEntries(tried.map(({ key, error }) => [key, error]));
  }

  /**
   * Opens and closes ports, and updates their backends. Connections stay open. Resolves when every
   * port is either open or known to be unavailable.
   */
  async update(ports: ReadonlyMap<string, PublishedPort>): Promise<void> {
    for (const listener of this.#listeners.values())
      if (!canServe(listener, ports.get(listener.key))) this.#close(listener);
    for (const [key, published] of ports) {
      const listener = this.#listeners.get(key) ?? this.#open(key, published);
      const { route } = listener;
      if (listener.published.allow !== published.allow)
        route.allow = published.allow && parseCidrs(published.allow);
      listener.published = published;
      if (route.balancer.backends !== published.backends)
        route.balancer.backends = published.backends;
      route.balancer.isSticky = published.isSticky;
      route.upstream = published.upstream;
      route.proxyProtocol = published.proxyProtocol;
    }
    while (this.#pending.size > 0) await Promise.all(this.#pending);
  }

  #open(key: string, published: PublishedPort): Listener {
    const route = {
      balancer: new RoundRobinBalancer(this.#options),
      metrics: this.#options.getMetrics(published.serviceName),
      upstream: published.upstream,
      proxyProtocol: undefined,
      allow: published.allow && parseCidrs(published.allow),
    };
    const listener = { key, route, published, socket: undefined, error: "", retryTimer: undefined };
    this.#listeners.set(key, listener);
    this.#track(this.#tryOpen(listener));
    return listener;
  }

  async #tryOpen(listener: Listener): Promise<void> {
    const { logger, clock } = this.#options;
    const { key } = listener;
    try {
      const socket = await this.#listen(listener);
      if (this.#listeners.get(key) !== listener) return await socket[Symbol.asyncDispose]();
      logger.info("Opened a published port", { port: key });
      listener.socket = socket;
      listener.error = "";
    } catch (error) {
      if (this.#listeners.get(key) !== listener) return;
      if (listener.error === "")
        logger.warn("Cannot open a published port on this node; trying again", {
          port: key,
          error,
        });
      listener.error = getErrorMessage(error);
      const retry = (): void => this.#track(this.#tryOpen(listener));
      listener.retryTimer = clock.after(LISTEN_RETRY_MS, retry);
    }
  }

  async #listen({ route, published }: Listener): Promise<AsyncDisposable> {
    const { protocol, port, hosts } = published;
    const proxy = protocol === "udp" ? UdpPortProxy : TcpPortProxy;
    let firstError: unknown;
    for (const host of hosts) {
      try {
        return await proxy.open({ host, port }, { ...this.#options, route });
      } catch (error) {
        firstError ??= error;
      }
    }
    throw firstError;
  }

  #close({ key, socket, retryTimer }: Listener): void {
    retryTimer?.[Symbol.dispose]();
    this.#listeners.delete(key);
    if (socket !== undefined) this.#track(Promise.resolve(socket[Symbol.asyncDispose]()));
  }

  #track(operation: Promise<void>): void {
    const forget = (): void => void this.#pending.delete(settled);
    const settled = operation.then(forget, forget);
    this.#pending.add(settled);
    runInBackground(operation, () => undefined);
  }
}

/** Reports whether a listener can stay open. A port that moved to another service is reopened. */
function canServe({ published }: Listener, next: PublishedPort | undefined): boolean {
  return published.serviceName === next?.serviceName && deepEqual(published.hosts, next.hosts);
}
