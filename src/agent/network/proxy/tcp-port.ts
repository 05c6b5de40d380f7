import { type Clock, type HostPort, type Logger, pause } from "../../../lib/platform/index.ts";
import { inBackground } from "../../../lib/util/background.ts";
import { messageOf } from "../../../lib/util/errors.ts";
import { ByteCounts } from "./byte-counts.ts";
import { PATIENCE_MS, TRY_AGAIN_MS } from "./limits.ts";
import { NodePort } from "./node-relay.ts";
import { proxyHeader } from "./proxy-header.ts";
import type { Relay, RelayPort } from "./relay.ts";
import type { Relays } from "./relays.ts";
import type { Route } from "./route.ts";

export interface TcpPortOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly route: Route;
  readonly relays: Relays;
}

/** A published TCP port of this node: takes connections and relays each to a task. */
export class TcpPort implements AsyncDisposable {
  readonly #with: TcpPortOptions;
  readonly #counts: ByteCounts;
  #port: RelayPort | undefined;
  #closed = false;

  private constructor(options: TcpPortOptions) {
    this.#with = options;
    this.#counts = new ByteCounts(options.clock, options.route.meters);
  }

  /** Rejects with `unavailable` when the port is taken. */
  static async open(at: HostPort, options: TcpPortOptions): Promise<TcpPort> {
    const opened = new TcpPort(options);
    const { clock, relays } = options;
    const handlers = { clock, onClient: (relay: Relay) => opened.#accept(relay), onClosed: (relay: Relay) => relays.remove(relay) };
    opened.#port = await NodePort.open(at, handlers);
    return opened;
  }

  /** Takes no more connections. Those there are go on. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#closed = true;
    this.#port?.[Symbol.dispose]();
  }

  #accept(relay: Relay): void {
    const { relays, logger } = this.#with;
    if (!relays.add(relay)) {
      logger.warn("Too many connections to published ports: refusing one", { client: relay.ends.from.host });
      relay.reset();
      return;
    }
    inBackground(this.#serve(relay), (error) => {
      logger.error("Cannot relay a connection", { error: messageOf(error) });
      relay.reset();
    });
  }

  /** Finds a task that takes the connection. Nothing has been read of it yet, so any number can be tried. */
  async #serve(relay: Relay): Promise<void> {
    const { clock, logger, relays, route } = this.#with;
    const began = clock.now();
    const tried = new Set<string>();
    while (!relay.isClosed) {
      const backend = route.balancer.next(tried);
      if (backend === undefined) {
        if (this.#closed || clock.now() - began >= PATIENCE_MS) {
          logger.debug("No task takes a connection", { address: this.#port?.address });
          break;
        }
        tried.clear();
        await pause(clock, TRY_AGAIN_MS);
        continue;
      }
      relays.lead(relay, backend.taskId);
      const { proxyProtocol, meters } = route;
      const first = proxyProtocol === undefined ? undefined : proxyHeader(proxyProtocol, relay.ends);
      if (await relay.join(backend, { first, counts: this.#counts })) {
        meters.connections.add(1);
        meters.connectTime.observe(clock.now() - began);
        return;
      }
      route.balancer.failed(backend);
      tried.add(backend.taskId);
    }
    route.meters.failures.add(1);
    relay.reset();
  }
}
