import type { Clock, Logger, Metrics, Network, Random } from "../../../lib/platform/index.ts";
import { inBackground } from "../../../lib/util/background.ts";
import { messageOf } from "../../../lib/util/errors.ts";
import type { PortConfig, TrafficChanges, TrafficService } from "../../../model/index.ts";
import { Balancer } from "./balancer.ts";
import type { KernelRoute } from "./kernel-rules.ts";
import { drainMsOf, isLocal, proxyProtocolOf } from "./labels.ts";
import { LISTEN_AGAIN_MS } from "./limits.ts";
import { trafficMeters } from "./meters.ts";
import type { Relays } from "./relays.ts";
import type { Route } from "./route.ts";
import { backendsOf } from "./table.ts";
import { TcpPort } from "./tcp-port.ts";
import { UdpPort } from "./udp-port.ts";

export interface PublishedPortsOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly network: Network;
  readonly metrics: Metrics;
  readonly relays: Relays;
  /** Addresses of this node on which ports are published: the first that can be had. */
  readonly hosts: readonly string[];
  /** Told when a port has been opened. */
  readonly onOpen: () => void;
}

interface Published {
  readonly key: string;
  readonly serviceId: string;
  readonly route: Route;
  isLocal: boolean;
  drainMs: number;
  port: AsyncDisposable | undefined;
  /** Why it is not open. */
  fault: string;
  again: Disposable | undefined;
  closed: boolean;
}

/** The ports that services publish on all nodes, open on this one. */
export class PublishedPorts implements AsyncDisposable {
  readonly #with: PublishedPortsOptions;
  readonly #open = new Map<string, Published>();
  /** By service: its ports that are open here. */
  readonly #keys = new Map<string, ReadonlySet<string>>();
  /** Pending attempts to open a port. They never reject. */
  readonly #attempts = new Set<Promise<void>>();
  #disposed = false;

  constructor(options: PublishedPortsOptions) {
    this.#with = options;
  }

  /** Ports that cannot be opened here, such as `8080/tcp`, and why. */
  get closed(): Readonly<Record<string, string>> {
    return Object.fromEntries([...this.#open.values()].filter(({ fault }) => fault !== "").map(({ key, fault }) => [key, fault]));
  }

  /** Whether it is not known yet of some port. */
  get opening(): boolean {
    return [...this.#open.values()].some(({ port, fault }) => port === undefined && fault === "");
  }

  /** Resolves when every port is either open or known to be unavailable. */
  async settled(): Promise<void> {
    while (this.#attempts.size > 0) await Promise.all(this.#attempts);
  }

  /** Opens and closes what has to be after a change, and tells each port its tasks. */
  update({ whole, services, removed }: Omit<TrafficChanges, "seen">, nodeId: string): void {
    // A change can arrive during shutdown. A port opened then would keep the process alive.
    if (this.#disposed) return;
    for (const id of removed) this.#publish(id, new Set());
    for (const service of services) {
      const wanted = new Set<string>();
      const local = isLocal(service.labels);
      for (const port of service.ports) {
        const backends = backendsOf(service, port, nodeId).filter(({ isHere }) => isHere || !local);
        if (port.Protocol === "sctp" || (local && backends.length === 0)) continue;
        const key = `${port.PublishedPort}/${port.Protocol ?? "tcp"}`;
        wanted.add(key);
        const published = this.#publishedAs(key, service, port);
        published.isLocal = local;
        published.drainMs = drainMsOf(service.labels);
        const { route } = published;
        route.balancer.backends = backends;
        route.proxyProtocol = proxyProtocolOf(service.labels);
      }
      this.#publish(service.id, wanted);
    }
    if (!whole) return;
    const present = new Set(services.map(({ id }) => id));
    for (const id of [...this.#keys.keys()]) if (!present.has(id)) this.#publish(id, new Set());
  }

  /** What of it the kernel can do: to tell a task who its client is, somebody has to speak. */
  kernelRoutes(only: "all" | "local"): readonly KernelRoute[] {
    const routes: KernelRoute[] = [];
    for (const { key, port, route, isLocal, drainMs } of this.#open.values()) {
      if ((only === "local" && !isLocal) || port === undefined || route.proxyProtocol !== undefined) continue;
      const [number, protocol] = key.split("/");
      routes.push({ protocol: protocol === "udp" ? "udp" : "tcp", port: Number(number), backends: route.balancer.backends, isLocal, drainMs });
    }
    return routes;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#disposed = true;
    for (const published of this.#open.values()) this.#close(published);
  }

  /** Notes the ports of a service, and closes others that it had. One may have gone over to another service. */
  #publish(serviceId: string, keys: ReadonlySet<string>): void {
    for (const key of this.#keys.get(serviceId) ?? []) {
      const published = this.#open.get(key);
      if (!keys.has(key) && published?.serviceId === serviceId) this.#close(published);
    }
    if (keys.size === 0) this.#keys.delete(serviceId);
    else this.#keys.set(serviceId, keys);
  }

  /** A port that has gone over to another service begins anew. */
  #publishedAs(key: string, { id: serviceId, name }: TrafficService, port: PortConfig): Published {
    const known = this.#open.get(key);
    if (known?.serviceId === serviceId) return known;
    const route = { balancer: new Balancer(this.#with), meters: trafficMeters(this.#with.metrics, name), proxyProtocol: undefined };
    const published: Published = { key, serviceId, route, isLocal: false, drainMs: 0, port: undefined, fault: "", again: undefined, closed: false };
    if (known !== undefined) this.#close(known);
    this.#open.set(key, published);
    this.#try(published, port);
    return published;
  }

  #try(published: Published, config: PortConfig): void {
    const { logger, clock } = this.#with;
    const opening = this.#listen(published, config).then(async (port) => {
      if (published.closed) return port[Symbol.asyncDispose]();
      logger.info("Opened a published port", { port: published.key });
      published.port = port;
      published.fault = "";
      this.#with.onOpen();
    });
    const forget = (): void => void this.#attempts.delete(attempt);
    const attempt = opening.then(forget, forget);
    this.#attempts.add(attempt);
    inBackground(opening, (error) => {
      if (published.closed) return;
      if (published.fault === "") logger.warn("Cannot open a published port on this node; trying again", { port: published.key, error: messageOf(error) });
      published.fault = messageOf(error);
      published.again = clock.after(LISTEN_AGAIN_MS, () => this.#try(published, config));
    });
  }

  async #listen({ route }: Published, { PublishedPort = 0, Protocol }: PortConfig): Promise<AsyncDisposable> {
    let first: unknown;
    for (const host of this.#with.hosts) {
      try {
        return await (Protocol === "udp" ? UdpPort : TcpPort).open({ host, port: PublishedPort }, { ...this.#with, route });
      } catch (error) {
        first ??= error;
      }
    }
    throw first;
  }

  #close(published: Published): void {
    published.closed = true;
    published.again?.[Symbol.dispose]();
    this.#open.delete(published.key);
    inBackground(Promise.resolve(published.port?.[Symbol.asyncDispose]()), () => undefined);
  }
}
