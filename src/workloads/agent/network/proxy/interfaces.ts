import type { Clock, Logger, RandomSource } from "../../../../lib/platform/index.ts";
import type {
  IngressProxyConfig,
  RequestSignal,
  RoutingTableUpdate,
  RoutingUpdateRequest,
  ServiceRoutingInfo,
  TrafficSignals,
} from "../../../../model/workload/index.ts";
import type { RequestMonitor } from "../signals/index.ts";
import type { ProxyBackend } from "./balancer.ts";
import type { ListenFunction } from "./listen.ts";
import type { ProxyProtocol } from "./proxy-header.ts";

/** The cluster operations that the proxy depends on. */
export interface RoutingTableClient {
  /** This node's ID in the swarm. */
  readonly nodeId: string;
  /**
   * Returns routing changes, blocking until the state differs from `seen` or `waitMs` elapses.
   * Rejects if no server is reachable.
   */
  changes(request: Omit<RoutingUpdateRequest, "nodeId">): Promise<RoutingTableUpdate>;
  /** Returns a few other nodes, whose web ports this node checks. */
  listNeighbors?(): readonly { readonly nodeId: string; readonly host: string }[];
  /** Returns the signals that other parts of the node measure. */
  getSignals?(): Pick<TrafficSignals, "dnsError" | "overlay">;
}

/** The node's own addresses on overlay networks, through which it reaches tasks directly. */
export interface HostOverlayConnector {
  /** Sets the networks to join. Failures are logged and retried. */
  setNetworks(ids: ReadonlySet<string>): Promise<void>;
  /** Resolves once the node has first had a link to each network that was set. */
  readonly joined: Promise<void>;
  /** Leaves the links in place when the agent stops, because the proxy still uses them. */
  keepLinks(): void;
}

/** The virtual IPs of services. Each one balances across all tasks of its service. */
export interface VirtualIpBalancer {
  /** Whether connections to virtual IPs reach their tasks. */
  readonly work: boolean;
  /** Applies service changes. Resolves once removed tasks no longer receive connections. */
  update(changes: Omit<RoutingTableUpdate, "seen">, nodeId: string): Promise<void>;
}

/** The ports of the ingress proxy. A port that is not positive is disabled. */
export interface IngressPorts {
  readonly http: number;
  readonly https: number;
}

export interface IngressOptions {
  readonly clock: Clock;
  readonly random: RandomSource;
  readonly logger: Logger;
  readonly listen: ListenFunction;
  /** Candidate listen addresses. The first one that can be bound is used. */
  readonly hosts: readonly string[];
  readonly ports: IngressPorts;
  /** The networks (CIDRs) of the proxies whose forwarding headers are believed. */
  readonly trustedProxies: readonly string[];
  readonly requests?: RequestMonitor;
  readonly hasAccessLog?: boolean | undefined;
  /** How long after its start the proxy waits for tasks that it cannot reach. Defaults to 0. */
  readonly startupWaitMs?: number;
  /** How long to delay requests that a route change newly allows. Defaults to 2 s. */
  readonly routeSettleMs?: number;
  /** Returns the current routing table entry of a service or endpoint. */
  findService(id: string): ServiceRoutingInfo | undefined;
}

export interface IngressState {
  readonly config: IngressProxyConfig;
  readonly openPorts: readonly number[];
}

/** Serves HTTP routes. */
export interface IngressProxy extends Disposable {
  readonly portErrors: Readonly<Record<string, string>>;
  /** IDs of the tasks that have requests in progress. */
  readonly activeTasks: Iterable<string>;
  /** The number of client connections. */
  readonly connections: number;
  /** Resolves once each port is open or known to be unavailable. */
  update(state: IngressState): Promise<void>;
  /** Closes the ports for good, and closes each connection after its current requests. */
  drain(): void;
}

/** A port that the proxy opens for a service or an endpoint. */
export interface PublishedPort {
  readonly protocol: "tcp" | "udp";
  readonly port: number;
  /** Candidate listen addresses. The first one that can be bound is used. */
  readonly hosts: readonly string[];
  readonly serviceName: string;
  /** The service or endpoint and its port, as `ID:PORT`. */
  readonly upstream: string;
  readonly backends: readonly ProxyBackend[];
  readonly isSticky: boolean;
  /** The networks that clients must be in. Absent if every client is allowed. */
  readonly allow?: readonly string[];
  readonly proxyProtocol: ProxyProtocol | undefined;
}

/** Everything that the proxy serves. Parts that have not changed keep their object identity. */
export interface ProxyState {
  /** The published ports by key, such as `8080/tcp`. */
  readonly ports: ReadonlyMap<string, PublishedPort>;
  /** The services and endpoints behind HTTP routes, by ID. */
  readonly services: ReadonlyMap<string, ServiceRoutingInfo>;
  readonly ingress: IngressState;
}

export const EMPTY_PROXY_STATE: ProxyState = {
  ports: new Map(),
  services: new Map(),
  ingress: { config: { routes: [], certificates: [] }, openPorts: [] },
};

export interface ProxyStatus {
  /** For each key of a published port, the reason why it is closed, or empty if it is open. */
  readonly ports: Readonly<Record<string, string>>;
  /** Why each ingress port, such as `80/tcp`, is closed. */
  readonly ingressErrors?: Readonly<Record<string, string>> | undefined;
  /** One entry for each upstream and process. */
  readonly requests?: readonly RequestSignal[] | undefined;
  /** IDs of the tasks that a client is waiting for. */
  readonly activeTasks: readonly string[];
  /** The number of client connections. */
  readonly connections: number;
}

/** Serves published ports and HTTP routes, in the agent's process or in a separate one. */
export interface TrafficProxy {
  /**
   * Resolves once removed tasks receive no new connections, and each port is open or known to be
   * unavailable. A state that was saved to disk may be outdated and has no keys, so it never
   * replaces the state of a proxy that has outlived the previous agent.
   */
  apply(state: ProxyState, source: "leader" | "disk"): Promise<void>;
  /** Reports whether a proxy that has outlived the previous agent is still serving. */
  isAdopted?(): Promise<boolean>;
  /** Returns why the proxy does not serve its ports, or `undefined` if it does. */
  check?(): Promise<string | undefined>;
  getStatus(): Promise<ProxyStatus>;
  /** Ends the agent's use of the proxy. With `keep`, a separate process may continue to serve. */
  close(wish: "keep" | "stop"): Promise<"kept" | "stopped">;
}
