import { probeConnection, RequestMonitor } from "../signals/index.ts";
import { ProxiedConnectionTracker } from "./connection-tracker.ts";
import {
  EMPTY_PROXY_STATE,
  type IngressOptions,
  type IngressProxy,
  type ProxyState,
  type ProxyStatus,
  type TrafficProxy,
} from "./interfaces.ts";
import { LostTaskDetector } from "./lost-task-detector.ts";
import { PortListenerSet, type PortListenerSetOptions } from "./port-listeners.ts";

export interface LocalProxyOptions
  extends Omit<PortListenerSetOptions, "relays" | "requests">,
    Omit<IngressOptions, "findService" | "requests"> {
  /** Called when the first route appears. */
  readonly loadIngress: ((options: IngressOptions) => Promise<IngressProxy>) | undefined;
}

/** Serves published ports and HTTP routes in the current process. */
export class LocalProxy implements TrafficProxy {
  readonly #options: LocalProxyOptions & { readonly requests: RequestMonitor };
  readonly #relays: ProxiedConnectionTracker;
  readonly #ports: PortListenerSet;
  #state = EMPTY_PROXY_STATE;
  #loading: Promise<IngressProxy> | undefined;
  #ingress: IngressProxy | undefined;
  #isAccepting = true;

  constructor(options: LocalProxyOptions) {
    const requests = new RequestMonitor(options.clock, (task) => probeConnection(options, task));
    this.#options = { ...options, requests };
    this.#relays = new ProxiedConnectionTracker(new LostTaskDetector(options.clock));
    this.#ports = new PortListenerSet({ ...this.#options, relays: this.#relays });
  }

  async apply(state: ProxyState): Promise<void> {
    // A change can arrive during shutdown. A port opened then would keep the process alive.
    if (!this.#isAccepting) return;
    const isReleasing = state.ingress.openPorts.length < this.#state.ingress.openPorts.length;
    this.#state = state;
    // The side that gives up a port goes first, so that the other can open it at once.
    if (isReleasing) await this.#ingress?.update(state.ingress);
    if (this.#isAccepting) await this.#ports.update(this.#state.ports);
    const findService = (id: string) => this.#state.services.get(id);
    if (this.#state.ingress.openPorts.length > 0)
      this.#loading ??= this.#options.loadIngress?.({ ...this.#options, findService });
    this.#ingress = await this.#loading;
    if (this.#isAccepting) await this.#ingress?.update(this.#state.ingress);
  }

  async getStatus(): Promise<ProxyStatus> {
    return {
      ports: this.#ports.results,
      ingressErrors: this.#ingress?.portErrors,
      requests: this.#options.requests.list(),
      activeTasks: [...this.#relays.activeTasks, ...(this.#ingress?.activeTasks ?? [])],
      connections: this.#relays.size + (this.#ingress?.connections ?? 0),
    };
  }

  /** Closes all ports for good, and asks HTTP clients to reconnect. Connections stay open. */
  async drain(): Promise<void> {
    this.#isAccepting = false;
    this.#options.requests[Symbol.dispose]();
    this.#ingress?.drain();
    await this.#ports.update(new Map());
  }

  async close(): Promise<"stopped"> {
    this.#isAccepting = false;
    const closing = this.#ports.update(new Map());
    this.#options.requests[Symbol.dispose]();
    this.#relays.closeAll();
    this.#ingress?.[Symbol.dispose]();
    await closing;
    return "stopped";
  }
}
