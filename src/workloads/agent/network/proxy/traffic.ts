import {
  type JobSupervisor,
  type Metrics,
  type Network,
  type ProcessRunner,
  type RandomSource,
  sleepUnlessAborted,
} from "../../../../lib/platform/index.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import { runInBackground } from "../../../../lib/util/async/background.ts";
import { Backoff } from "../../../../lib/util/async/backoff.ts";
import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import type { NetworkRow, RoutingTableUpdate, TaskRow } from "../../../../model/workload/index.ts";
import {
  NeighborPortCheck,
  probeConnection,
  repeatEachInterval,
  SelfCheck,
} from "../signals/index.ts";
import { ApiRelay } from "./api-relay.ts";
import type { EndpointDnsResolver } from "./endpoint-dns.ts";
import { IngressController } from "./ingress-controller.ts";
import { IngressGate } from "./ingress-gate.ts";
import type {
  HostOverlayConnector,
  IngressOptions,
  IngressPorts,
  IngressProxy,
  ProxyStatus,
  RoutingTableClient,
  TrafficProxy,
  VirtualIpBalancer,
} from "./interfaces.ts";
import {
  BIND_ERROR_POLL_TIMEOUT_MS,
  DRAIN_POLL_TIMEOUT_MS,
  RETRY_MAX_MS,
  RETRY_MIN_MS,
  ROUTING_INITIAL_SYNC_TIMEOUT_MS,
  ROUTING_QUERY_WAIT_MS,
  ROUTING_THROTTLE_FACTOR,
  ROUTING_THROTTLE_MAX_MS,
} from "./limits.ts";
import { listenOnPort } from "./listen.ts";
import { LocalProxy } from "./local-proxy.ts";
import { createTrafficMetrics } from "./metrics.ts";
import { ForwardingPathSelector, type PortForwardingMode } from "./path-selector.ts";
import { PublishedPortPlanner, type PublishedPortPlannerOptions } from "./published-ports.ts";
import {
  type RoutingSnapshot,
  RoutingTableStore,
  type RoutingTableStoreOptions,
} from "./routing-table-store.ts";
import type { LocalNameState, NameState, ServiceNameResolver } from "./service-names.ts";
import { RoutingTable } from "./table.ts";
import { type GuardedTask, TaskPortFirewall } from "./task-port-firewall.ts";
import { listUnrestrictedTargets } from "./unrestricted-ports.ts";

export interface TrafficRouterOptions
  extends PublishedPortPlannerOptions,
    RoutingTableStoreOptions {
  readonly random: RandomSource;
  readonly network: Network;
  readonly metrics: Metrics;
  readonly jobs: JobSupervisor;
  /**
   * If `undefined`, the agent never reads or changes the host's firewall and proxies every port
   * itself.
   */
  readonly firewall:
    | { readonly path: PortForwardingMode; readonly allowedCidrs: readonly string[] }
    | undefined;
  readonly processes: ProcessRunner;
  /** Virtual IPs for this node's containers, or `undefined` if they are not available. */
  readonly virtualAddresses?: VirtualIpBalancer | undefined;
  readonly hostLinks?: HostOverlayConnector | undefined;
  /** Asks for a call of `setPodGateways`. */
  readonly locatePods?: () => void;
  /** Listens in the overlay namespace. If it is absent, pods cannot reach the Kubernetes API. */
  readonly overlayNetwork?: Network | undefined;
  /** If absent, this node serves no HTTP routes. */
  readonly ingress?: {
    readonly ports: IngressPorts;
    readonly trustedProxies?: readonly string[];
    /** Called when the first route appears. */
    readonly load: (options: IngressOptions) => Promise<IngressProxy>;
  };
  /** The proxy in a separate process. If absent, the router runs the proxy in this one. */
  readonly proxy?: TrafficProxy | undefined;
}

const NO_INGRESS_PORTS: IngressPorts = { http: 0, https: 0 };

/** Routes connections from published ports to the tasks of their services. */
export class TrafficRouter implements AsyncDisposable {
  readonly #options: TrafficRouterOptions;
  readonly #table: RoutingTable;
  readonly #proxy: TrafficProxy;
  readonly #proxyCheck: SelfCheck;
  readonly #neighborCheck: NeighborPortCheck;
  readonly #ports: PublishedPortPlanner;
  readonly #ingress: IngressController;
  readonly #gate: IngressGate;
  /** Resolves once it is known whether the previous agent's proxy still has its ports open. */
  readonly #adoption: Promise<void>;
  readonly #saved: RoutingTableStore;
  readonly #fallbackTimer: Disposable;
  readonly #pathSelector: ForwardingPathSelector | undefined;
  readonly #apiRelay: ApiRelay | undefined;
  readonly #guard: TaskPortFirewall | undefined;
  /** Abandons the pending request for changes, so that the router sends a new one. */
  #restartPoll: () => void = () => undefined;
  /** This node's ID in the swarm. */
  #nodeId = "";
  /**
   * Whether a server has sent a routing table or the node has left its cluster. The saved table is
   * not used after that.
   */
  #hasUpdate = false;
  /** The origin of the table that the proxy was last given. */
  #source: "leader" | "disk" = "disk";
  /**
   * Incremented whenever `forget` clears the routing state. After that, incremental updates are
   * ignored until a complete table arrives.
   */
  #generation = 0;
  /** The proxy's last report on the published ports, or `undefined` until a table is applied. */
  #portResults: ProxyStatus["ports"] | undefined;
  #podGateways: ReadonlyMap<string, string> = new Map();
  #clients: LocalNameState["clients"] = [];
  #networks: LocalNameState["networks"] = [];
  /** The inputs of name resolution that no server has sent yet. */
  readonly #missingNameInputs = new Set(["table", "tasks", "networks"] as const);
  #nameState: NameState | undefined;
  #isLeaving = false;
  #disposing: Promise<void> | undefined;

  constructor(options: TrafficRouterOptions) {
    this.#options = options;
    this.#table = new RoutingTable(options.virtualAddresses);
    this.#proxy = options.proxy ?? createLocalProxy(options);
    this.#proxyCheck = new SelfCheck(options, "proxy check");
    this.#neighborCheck = new NeighborPortCheck(options.clock, (to) =>
      probeConnection(options, to),
    );
    this.#ports = new PublishedPortPlanner(options);
    this.#ingress = new IngressController(options.ingress?.ports ?? NO_INGRESS_PORTS, this.#table);
    this.#gate = new IngressGate({
      ...options,
      onOpen: () => runInBackground(this.#updateDataPaths(this.#source), this.#logError),
    });
    this.#adoption = this.#openGateIfAdopted();
    void options.hostLinks?.joined.then(() => this.#gate.open());
    const { overlayNetwork: network } = options;
    this.#apiRelay = network && new ApiRelay({ ...options, network });
    this.#saved = new RoutingTableStore(options);
    const saved = this.#saved.read();
    // Without a data directory, tasks stop when the agent stops, so the firewall rules are removed
    // too.
    const firewall = options.firewall && {
      ...options,
      ...options.firewall,
      keepRules: options.file !== "",
      // A node without overlay networks has reported that it lacks privileges or tools.
      isBestEffort: options.virtualAddresses === undefined,
    };
    this.#pathSelector = firewall && new ForwardingPathSelector(firewall);
    this.#guard = firewall && new TaskPortFirewall(firewall);
    this.#fallbackTimer = options.clock.after(ROUTING_INITIAL_SYNC_TIMEOUT_MS, () =>
      runInBackground(this.#restoreSavedTable(saved), this.#logError),
    );
  }

  /** Sets the reason why the engine rules out kernel forwarding, or clears it. */
  setKernelObstacle(reason: string | undefined): void {
    this.#pathSelector?.setObstacle(reason);
  }

  /** Returns this node's default forwarding path. A service's labels can override it. */
  async path(): Promise<"agent" | "kernel"> {
    return this.#pathSelector?.getDefaultPath() ?? "agent";
  }

  /** Sets the tasks that are assigned to this node. */
  setLocalTasks(tasks: readonly TaskRow[]): void {
    this.#setClients(tasks);
    this.#missingNameInputs.delete("tasks");
    this.endpointNames.hasClients = tasks.some(
      ({ spec }) => spec.Domain !== undefined || spec.Instance !== undefined,
    );
  }

  /** Sets the networks that this node is on. */
  setLocalNetworks(networks: readonly NetworkRow[]): void {
    this.names.networks = networks;
    this.#networks = networks;
    this.#nameState = undefined;
    this.#missingNameInputs.delete("networks");
  }

  /** Whether the servers have sent everything that name resolution needs. */
  get hasCurrentNames(): boolean {
    return this.#missingNameInputs.size === 0;
  }

  /** The inputs of name resolution. The object keeps its identity until one of them is set. */
  get nameState(): NameState {
    const hasVirtualIps = this.#options.virtualAddresses?.work === true;
    if (this.#nameState?.local.hasVirtualIps === hasVirtualIps) return this.#nameState;
    const clients = this.#clients.map(({ networks, serviceId = "", status }) => ({
      networks,
      serviceId,
      ...(status && { status: { state: status.state } }),
    }));
    const hasEndpointClients = this.endpointNames.hasClients;
    const local = { clients, networks: this.#networks, hasVirtualIps, hasEndpointClients };
    this.#nameState = { services: this.#table.services, local };
    return this.#nameState;
  }

  #setClients(clients: LocalNameState["clients"]): void {
    this.names.clients = clients;
    this.#clients = clients;
    this.#nameState = undefined;
  }

  /** Restricts the node ports of these tasks to the cluster, and releases those of all others. */
  guardTaskPorts(tasks: readonly GuardedTask[]): void {
    if (this.#guard === undefined) return;
    const { digest } = this.#guard;
    runInBackground(this.#guard.setTasks(tasks), this.#logError);
    // Fetch the nodes' addresses now, so that they are known when the first task opens its port.
    if (this.#guard.digest !== digest) this.#restartPoll();
  }

  get needsPodGateways(): boolean {
    return this.#ports.needsPodGateways;
  }

  /** Sets the local pods' addresses on the gateway bridge, and updates the kernel's rules. */
  async setPodGateways(pods: ReadonlyMap<string, string>): Promise<void> {
    if (deepEqual([...pods], [...this.#podGateways])) return;
    this.#podGateways = pods;
    if (this.#portResults !== undefined && this.needsPodGateways)
      await this.#updateKernelRoutes(this.#portResults);
  }

  /** Resolves service names for this node's containers. */
  get names(): ServiceNameResolver {
    return this.#table.names;
  }

  get endpointNames(): EndpointDnsResolver {
    return this.#table.endpointNames;
  }

  /**
   * Watches a cluster for routing changes until the result is disposed. The routing table stays in
   * effect until a later watch replaces it.
   */
  follow(port: RoutingTableClient): Disposable {
    const end = new AbortController();
    runInBackground(this.#follow(port, end.signal), this.#logError);
    runInBackground(this.#checkProxies(port, end.signal), this.#logError);
    return { [Symbol.dispose]: () => end.abort() };
  }

  /** Clears all routing state. Called when the node leaves its cluster. */
  forget(): void {
    this.#hasUpdate = true;
    this.#generation += 1;
    this.setLocalTasks([]);
    this.guardTaskPorts([]);
    const nothing = { whole: true, services: [], removed: [] };
    this.#guardRemotePorts(nothing, "");
    this.#apply(nothing, "");
    this.#save();
    runInBackground(
      Promise.resolve(this.#options.virtualAddresses?.update(nothing, "")),
      this.#logError,
    );
    runInBackground(this.#updateDataPaths("leader"), this.#logError);
  }

  /** Makes the proxy stop together with the agent. Called when the agent is not going to return. */
  prepareToLeave(): void {
    this.#isLeaving = true;
  }

  get isLeaving(): boolean {
    return this.#isLeaving;
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#disposing ??= this.#dispose();
    return this.#disposing;
  }

  async #dispose(): Promise<void> {
    this.#fallbackTimer[Symbol.dispose]();
    this.#gate[Symbol.dispose]();
    // Stop the firewall reconcilers first, so that closing the ports does not remove their rules.
    await Promise.all([
      this.#pathSelector?.[Symbol.asyncDispose](),
      this.#guard?.[Symbol.asyncDispose](),
      this.#apiRelay?.[Symbol.asyncDispose](),
    ]);
    const outcome = await this.#proxy.close(this.#isLeaving ? "stop" : "keep");
    if (outcome === "kept") this.#options.hostLinks?.keepLinks();
    await this.#saved.flush();
  }

  /** Checks the proxies of this node and its neighbors, unless the proxy runs in this process. */
  async #checkProxies(client: RoutingTableClient, signal: AbortSignal): Promise<void> {
    const check = this.#proxy.check?.bind(this.#proxy);
    if (check === undefined) return;
    const probeNeighbors = (): Promise<void> => {
      const ports = this.#ingress.ports.filter((port) => !this.#ports.findPublisher(port));
      const nodes = client.listNeighbors?.() ?? [];
      return this.#neighborCheck.probe(
        nodes.flatMap((node) => ports.map((port) => ({ ...node, port }))),
      );
    };
    await Promise.all([
      this.#proxyCheck.run(check, signal),
      repeatEachInterval(this.#options, { name: "neighbor port check", signal }, probeNeighbors),
    ]);
  }

  async #follow(port: RoutingTableClient, signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#options;
    let seen = "";
    let generation = this.#generation;
    const backoff = new Backoff(RETRY_MIN_MS, RETRY_MAX_MS);
    const poll = async (): Promise<void> => {
      const { activeTasks, ports, ingressErrors, requests = [] } = await this.#proxy.getStatus();
      // The proxy opens a port by itself once another program has released it.
      if (this.#portResults !== undefined && !deepEqual(ports, this.#portResults))
        await this.#updateKernelRoutes(ports);
      const busy = [
        ...new Set(activeTasks.filter((taskId) => !this.#table.has(taskId))),
        ...(this.#pathSelector?.busy ?? []),
      ];
      if (this.#ingress.releaseDrainedTasks(busy)) this.#updateHostLinks();
      const closed = { ...ingressErrors, ...this.#ports.listErrors(ports) };
      const pauseMs =
        busy.length > 0
          ? DRAIN_POLL_TIMEOUT_MS
          : Object.keys(closed).length > 0
            ? BIND_ERROR_POLL_TIMEOUT_MS
            : ROUTING_QUERY_WAIT_MS;
      const nodesDigest = this.#guard?.digest;
      const restarted = new Promise<void>((resolve) => (this.#restartPoll = resolve));
      const polling = port.changes({
        seen,
        busy,
        closed: { ...closed, ...this.#ports.listIngressErrors(this.#ingress.ports) },
        signals: {
          requests,
          proxyError: this.#proxyCheck.error,
          silentPorts: this.#neighborCheck.silent,
          ...port.getSignals?.(),
        },
        nodesDigest,
        waitMs: pauseMs,
      });
      const response = await Promise.race([polling, restarted]);
      if (response === undefined) return;
      if (generation !== this.#generation) {
        generation = this.#generation;
        seen = "";
        return;
      }
      if (nodesDigest !== undefined && !signal.aborted) await this.#guard?.setNodes(response.nodes);
      let tookMs = -clock.now();
      const changes = this.#table.expandChanges(response);
      tookMs += clock.now();
      if (signal.aborted) return;
      backoff.reset();
      this.#guardRemotePorts(changes, port.nodeId);
      if (isEmpty(changes)) {
        seen = changes.seen;
        return;
      }
      this.#hasUpdate = true;
      this.#nodeId = port.nodeId;
      // Program the virtual IPs before DNS starts returning them.
      await this.#options.virtualAddresses?.update(changes, port.nodeId);
      tookMs -= clock.now();
      this.#apply(changes, port.nodeId);
      this.#missingNameInputs.delete("table");
      tookMs += clock.now();
      this.#save();
      // Update the proxy and the kernel first, because the next request tells the leader that
      // removed tasks no longer receive new connections.
      await this.#updateDataPaths("leader");
      seen = changes.seen;
      await this.#throttle(ROUTING_THROTTLE_FACTOR * tookMs, signal);
    };
    const job = this.#options.jobs.add({ name: "routing table", isBlocking: true, signal });
    while (!signal.aborted) {
      try {
        await job.run(poll);
      } catch (error) {
        crashOnBug(error);
        if (signal.aborted) return;
        logger.debug("Failed to fetch the routing table; retrying", { error });
        await sleepUnlessAborted(clock, backoff.nextMs(), signal);
      }
    }
  }

  #guardRemotePorts(changes: Omit<RoutingTableUpdate, "seen">, nodeId: string): void {
    if (this.#guard !== undefined)
      runInBackground(this.#guard.updateRemotePorts(changes, nodeId), this.#logError);
  }

  #apply(changes: Omit<RoutingTableUpdate, "seen">, nodeId: string): void {
    this.#table.apply(changes);
    this.#nameState = undefined;
    const api = this.endpointNames.getEndpoint("kubernetes.default");
    this.#apiRelay?.setRoute(api?.apiServers && { address: api.address, servers: api.apiServers });
    this.#ingress.setConfig(changes);
    if (this.#guard !== undefined) {
      const targets = listUnrestrictedTargets(this.#table.services, this.#ingress.routes);
      runInBackground(this.#guard.setUnrestrictedTargets(targets), this.#logError);
    }
    this.#ports.update(changes, nodeId, this.#ingress.ports);
    if (this.needsPodGateways) this.#options.locatePods?.();
    this.#updateHostLinks();
  }

  /** Returns the IDs of the networks that the node itself must join. */
  #listHostNetworks(): ReadonlySet<string> {
    return new Set([...this.endpointNames.networkIds, ...this.#ingress.networkIds]);
  }

  #updateHostLinks(): void {
    const { hostLinks } = this.#options;
    if (hostLinks !== undefined)
      runInBackground(hostLinks.setNetworks(this.#listHostNetworks()), this.#logError);
  }

  async #openGateIfAdopted(): Promise<void> {
    if (this.#options.hostLinks === undefined || (await this.#proxy.isAdopted?.()))
      this.#gate.open();
  }

  async #throttle(ms: number, signal: AbortSignal): Promise<void> {
    if (ms >= 1)
      await sleepUnlessAborted(this.#options.clock, Math.min(ms, ROUTING_THROTTLE_MAX_MS), signal);
  }

  /** Falls back to the saved routing table if no server has responded yet. */
  async #restoreSavedTable(reading: Promise<RoutingSnapshot | undefined>): Promise<void> {
    const saved = await reading;
    if (saved === undefined || this.#hasUpdate || saved.services.length === 0) return;
    this.#options.logger.info("No server has responded yet; using the saved routing table", {
      services: saved.services.length,
    });
    const { routes = [], httpsHosts = [] } = saved;
    const ingress = { routes, httpsHosts, certificates: [] };
    const changes = { whole: true, services: saved.services, removed: [], ingress };
    this.#nodeId = saved.nodeId;
    await this.#options.virtualAddresses?.update(changes, saved.nodeId);
    if (this.#hasUpdate) return;
    this.#apply(changes, saved.nodeId);
    const savedTasks = saved.services.flatMap(({ id, tasks }) =>
      tasks.map((task) => ({ ...task, serviceId: id })),
    );
    if (this.#missingNameInputs.has("tasks"))
      this.#setClients(savedTasks.filter(({ nodeId }) => nodeId === saved.nodeId));
    await this.#updateDataPaths("disk");
  }

  #save(): void {
    this.#saved.save(() => this.#getSnapshot());
  }

  #getSnapshot(): RoutingSnapshot {
    const { routes, httpsHosts } = this.#ingress;
    return {
      nodeId: this.#nodeId,
      services: this.#table.services,
      ...(routes.length > 0 && { routes }),
      ...(httpsHosts && { httpsHosts }),
    };
  }

  readonly #logError = (error: unknown): void =>
    this.#options.logger.error("Failed to update traffic routing", { error });

  /** Passes the routing table to the proxy, and then to the kernel. */
  async #updateDataPaths(source: "leader" | "disk"): Promise<void> {
    this.#source = source;
    await this.#adoption;
    const isAdmitted = this.#gate.admits(
      () => this.#ingress.ports.length > 0 && this.#listHostNetworks().size > 0,
    );
    const routes = this.#ingress.getState(
      (port) => !isAdmitted || this.#ports.findPublisher(port) !== undefined,
    );
    await this.#proxy.apply({ ...routes, ports: this.#ports.listPorts() }, source);
    if (this.#pathSelector !== undefined)
      await this.#updateKernelRoutes((await this.#proxy.getStatus()).ports);
  }

  /** Lets the kernel forward the ports that the proxy has opened. */
  async #updateKernelRoutes(results: ProxyStatus["ports"]): Promise<void> {
    this.#portResults = results;
    await this.#pathSelector?.update((only) =>
      this.#ports.listKernelRoutes(only, results, this.#podGateways),
    );
  }
}

function createLocalProxy(options: TrafficRouterOptions): LocalProxy {
  const { ports = NO_INGRESS_PORTS, trustedProxies = [], load } = options.ingress ?? {};
  return new LocalProxy({
    ...options,
    ports,
    trustedProxies,
    listen: listenOnPort,
    loadIngress: load,
    getMetrics: (service) => createTrafficMetrics(options.metrics, service),
  });
}

function isEmpty({ whole, services, removed, ingress }: RoutingTableUpdate): boolean {
  return !whole && services.length + removed.length === 0 && ingress === undefined;
}
