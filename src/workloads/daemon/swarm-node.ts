import type { DataEncryption } from "../../cluster/storage/index.ts";
import type { NetInterface } from "../../daemon/config/index.ts";
import { getInsecureAccessWarning } from "../../daemon/lifecycle/access-warning.ts";
import {
  MAX_QUEUED_MEMBERSHIP_CHANGES,
  NODE_DESCRIPTION_TIMEOUT_MS,
  ROLE_RETRY_DELAY_MS,
} from "../../daemon/lifecycle/limits.ts";
import type { MembershipFile, SwarmMembership } from "../../daemon/lifecycle/membership.ts";
import type {
  MembershipChange,
  RestartableAgent,
} from "../../daemon/lifecycle/restartable-agent.ts";
import type { Reporter } from "../../daemon/recovery/index.ts";
import { hasOtherVoter, type RunningClient, type RunningServer } from "../../daemon/roles/index.ts";
import {
  type Clock,
  type Logger,
  type Platform,
  type RandomSource,
  sleepUnlessAborted,
  TimeSlicer,
  waitAtMost,
} from "../../lib/platform/index.ts";
import { runInBackground } from "../../lib/util/async/background.ts";
import { SerialQueue } from "../../lib/util/async/serial-queue.ts";
import { deepEqual } from "../../lib/util/deep-equal.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { Scope } from "../../lib/util/scope.ts";
import type { RpcBackend } from "../../model/index.ts";
import {
  type AssignedNode,
  type ClusterEvent,
  generateSwarmId,
  type LogSource,
  type NodeAdmissionResult,
  type NodeRole,
  type TaskLogEvent,
  type TaskLogOptions,
} from "../../model/workload/index.ts";
import type { OverlayNetworkManager } from "../agent/network/overlay/index.ts";
import { TrafficRouter } from "../agent/network/proxy/index.ts";
import type { LocalSwarmStatus, SwarmNodeApi } from "../api/docker/index.ts";
import { watchClusterEvents } from "../orchestrator/index.ts";
import {
  chooseListenAddress,
  followAgentAddress,
  type ManagerAddresses,
  resolveManagerAddresses,
  splitManagerAddress,
} from "./addresses.ts";
import { AutolockManager, setUnlockKey } from "./autolock.ts";
import { streamClusterTaskLogs } from "./cluster-logs.ts";
import { NodeCredentialRenewer } from "./credentials.ts";
import { SwarmRequestError } from "./errors.ts";
import { renewNodeCertificate } from "./identity.ts";
import { buildMembership } from "./joining/build-membership.ts";
import { startJoinListener } from "./joining/join-listener.ts";
import {
  drainNodeTasks,
  notifyLeaderOfShutdown,
  revokeAccessOnLeave,
} from "./joining/leave-steps.ts";
import { NodeAdmissionTracker } from "./joining/node-admission.ts";
import { KubernetesListener } from "./kubernetes-listener.ts";
import { followManagers } from "./managers.ts";
import { startDnsCheck } from "./node/dns-check.ts";
import { NodeTaskManager } from "./node/node-tasks.ts";
import { NodeSession } from "./node/session.ts";
import type { RunTasksOptions } from "./node/task-runner.ts";
import {
  createRoutingTableClient,
  getPublishedPortOptions,
  openProxyProcess,
} from "./node/traffic.ts";
import { startUsageMonitor } from "./node/usage.ts";

export interface SwarmNodeDeps
  extends Pick<
    RunTasksOptions,
    "platform" | "environment" | "engine" | "overlay" | "overlayError"
  > {
  readonly inner: RestartableAgent;
  readonly file: MembershipFile;
  readonly interfaces: () => readonly NetInterface[];
  /** The data directory. The configuration of a locked agent does not have it. */
  readonly dataDir: string;
  /** The data directory's encryption, or `undefined` without a data directory. */
  readonly encryption: DataEncryption | undefined;
  /** Creates the service behind the Engine API. */
  readonly createApi: (node: SwarmNode) => SwarmNodeApi;
}

/** Manages this agent's swarm membership, whether or not it is currently in a swarm. */
export class SwarmNode implements AsyncDisposable {
  readonly #deps: SwarmNodeDeps;
  readonly #logger: Logger;
  readonly #admission: NodeAdmissionTracker;
  readonly #credentials: NodeCredentialRenewer;
  readonly #changes = new SerialQueue(MAX_QUEUED_MEMBERSHIP_CHANGES);
  /**
   * The load balancer for published ports. It keeps running when the agent restarts, so that client
   * connections survive role changes.
   */
  readonly #traffic: TrafficRouter;
  #tasks: NodeTaskManager | undefined;
  #autolock: AutolockManager | undefined;
  /** Resolves once autolock has been disabled on an agent that is not a manager. */
  #autolockEnded: Promise<void> = Promise.resolve();
  #roleAttempts = 0;
  #joinListenerAgent: RunningServer | undefined;
  #kubernetes: KubernetesListener | undefined;
  #isStopping = false;

  constructor(deps: SwarmNodeDeps) {
    this.#deps = deps;
    this.#logger = deps.platform.log.logger.named("swarm");
    const { platform, overlay } = deps;
    this.#admission = new NodeAdmissionTracker(platform.clock);
    const store = {
      membership: () => this.membership,
      describe: (changed: Partial<SwarmMembership>) => this.#updateMembership(changed),
    };
    this.#credentials = new NodeCredentialRenewer({
      ...store,
      clock: platform.clock,
      jobs: platform.jobs,
      logger: this.#logger,
    });
    const virtualAddresses = overlay?.virtualAddresses;
    const logger = this.#logger.named("traffic");
    const proxyConfig = { ...this.agent.config, dataDir: deps.dataDir };
    const { isStandalone = false } = deps.environment;
    this.#traffic = new TrafficRouter({
      ...platform,
      logger,
      proxy: isStandalone ? openProxyProcess(proxyConfig, platform, logger) : undefined,
      virtualAddresses,
      hostLinks: overlay?.hostLinks,
      locatePods: () => overlay?.locatePods(),
      overlayNetwork: overlay?.network,
      ...getPublishedPortOptions(this.agent.config),
    });
    deps.inner.onAgent((agent) => this.#attach(agent));
    // Reject all callers that are still waiting. Otherwise they would prevent the process from
    // exiting.
    void deps.inner.stopped.then(() => this.#admission.end());
  }

  get agent(): RunningServer | RunningClient {
    return this.#deps.inner.agent;
  }

  get kubernetes(): KubernetesListener | undefined {
    return this.#kubernetes;
  }

  get overlay(): OverlayNetworkManager | undefined {
    return this.#deps.overlay;
  }

  get logger(): Logger {
    return this.#logger;
  }

  get clock(): Clock {
    return this.#deps.platform.clock;
  }

  get encryption(): DataEncryption | undefined {
    return this.#deps.encryption;
  }

  get storage(): Pick<Platform, "files" | "disks"> {
    return this.#deps.platform;
  }

  get random(): RandomSource {
    return this.#deps.platform.random;
  }

  get manager(): boolean {
    return "raft" in this.agent;
  }

  /** The membership from `swarm init` or `swarm join`, if any. */
  get membership(): SwarmMembership | undefined {
    const { state } = this.#deps.inner;
    return typeof state === "object" ? state : undefined;
  }

  state(): LocalSwarmStatus {
    const { inner } = this.#deps;
    if (!inner.joined || inner.state === "locked")
      return {
        state: inner.joined ? "locked" : "inactive",
        nodeId: "",
        nodeAddress: "",
        manager: false,
        error: "",
        managers: [],
      };
    const { admitted, rejection: refused } = this.#admission;
    return {
      state: admitted === undefined ? "pending" : "active",
      nodeId: admitted?.nodeId ?? this.membership?.nodeId ?? "",
      nodeAddress: splitManagerAddress(this.addresses().advertise, "")[0],
      manager: this.manager,
      error: refused,
      warning: getInsecureAccessWarning(this.agent, this.membership),
      managers: admitted?.managers ?? [],
    };
  }

  /**
   * Calls `listener` for every change to a cluster object. The listener is called only while this
   * node is a manager.
   */
  onEvent(listener: (event: ClusterEvent) => void): void {
    this.#deps.inner.onAgent((agent) =>
      "raft" in agent
        ? watchClusterEvents(agent.state, listener)
        : { [Symbol.dispose]: () => undefined },
    );
  }

  /** Streams task logs from all nodes. */
  logs(
    of: LogSource,
    options: {
      readonly logOptions: TaskLogOptions;
      readonly signal: AbortSignal;
      readonly backend: RpcBackend;
    },
  ): AsyncIterable<TaskLogEvent> {
    const { clock, random } = this.#deps.platform;
    return streamClusterTaskLogs(of, options, { backend: options.backend, clock, random });
  }

  /** Returns the addresses at which this node accepts join requests as a manager. */
  addresses(): ManagerAddresses {
    const { bindAddr, advertiseAddr: own } = this.agent.config;
    const { membership } = this;
    return membership === undefined
      ? resolveManagerAddresses({ listen: bindAddr, advertise: "", own, interfaces: [] })
      : followAgentAddress(membership, { own, interfaces: this.interfaces() });
  }

  /** Runs membership changes one at a time. */
  exclusively<T>(run: () => Promise<T>): Promise<T> {
    return this.#changes.run(run);
  }

  interfaces(): readonly NetInterface[] {
    return this.#deps.interfaces();
  }

  /** Throws `SwarmRequestError` if the node is already in a swarm. */
  assertNotInSwarm(): void {
    if (this.#deps.inner.joined)
      throw new SwarmRequestError(
        503,
        'This node is already part of a swarm. Use "docker swarm leave" to leave this swarm and join another one.',
      );
  }

  /**
   * Restarts the agent with its persisted membership after the data directory has been unlocked.
   */
  async resumeAfterUnlock(): Promise<void> {
    await this.#deps.inner.change({
      state: (await this.#deps.file.read()) ?? "configured",
      leaves: false,
    });
  }

  /**
   * Waits until the data directory is protected by the cluster's current unlock key, or by no key
   * if autolock is off. Handlers call this before returning or confirming a key, so that the key
   * works even if the agent crashes right afterward.
   */
  async syncUnlockKey(): Promise<void> {
    await this.#autolockEnded;
    await this.#autolock?.sync();
  }

  /** Leaves the cluster and deletes its local state. */
  async leaveCluster(): Promise<void> {
    const context = {
      agent: this.agent,
      admission: this.#admission,
      tasks: this.#tasks,
      logger: this.#logger,
    };
    await drainNodeTasks(context);
    await this.endTasks();
    await revokeAccessOnLeave(context, this.membership);
    this.#traffic.forget();
    await this.#deps.inner.change({
      state: "alone",
      leaves: true,
      between: () => this.#deleteClusterState(),
    });
    await this.syncUnlockKey();
  }

  async #deleteClusterState(): Promise<void> {
    const { file, encryption } = this.#deps;
    await file.deleteClusterState();
    if (encryption?.locked === true) await encryption.discardEncryptedData();
  }

  /**
   * Notifies the leader that this agent is stopping. If `cause` is `signal`, the node's tasks stay
   * assigned to it. If `cause` is `leave`, the leader reschedules the tasks.
   */
  async announceStop(cause: "signal" | "leave"): Promise<void> {
    // Skip the announcement if the agent is restarting for a role change or `swarm leave`. Those
    // operations handle the tasks themselves.
    if (this.#deps.inner.changing) return;
    this.#isStopping = true;
    if (cause === "leave") this.#traffic.prepareToLeave();
    const context = {
      agent: this.agent,
      admission: this.#admission,
      tasks: this.#tasks,
      logger: this.#logger,
    };
    await notifyLeaderOfShutdown(context, this.clock, cause === "leave");
  }

  /** Stops all of this node's tasks and cleans up their resources. */
  async endTasks(): Promise<void> {
    await this.#tasks?.end();
  }

  /** Stops routing traffic. The proxy keeps serving if the next agent can adopt it. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#traffic[Symbol.asyncDispose]();
  }

  /**
   * Changes the agent's role and persists it for the next start. On failure, the running and
   * persisted roles are both unchanged.
   */
  async change(change: MembershipChange): Promise<void> {
    const { inner, file } = this.#deps;
    if (this.#isStopping) throw new KvorumError("unavailable", "The agent is stopping");
    let restoreFiles: (() => Promise<void>) | undefined;
    await inner.change({
      ...change,
      undo: async () => restoreFiles?.(),
      between: async () => {
        await change.between?.();
        if (typeof change.state !== "object") return;
        restoreFiles = await file.checkpoint();
        if (this.membership === undefined && change.state.access !== undefined)
          await file.deleteTokens();
        await file.write(change.state);
      },
    });
  }

  /**
   * Makes this node the only voter of a new epoch, as `kvorum recover -force -yes` does. Writes that
   * no reachable copy has are lost. Throws `SwarmRequestError`.
   */
  async forceNewCluster(): Promise<void> {
    const { inner } = this.#deps;
    const { agent } = this;
    if (agent.config.dataDir === "" || !("raft" in agent))
      throw new SwarmRequestError(
        400,
        "This node has no data directory, so there is no state to recover from",
      );
    const state =
      this.membership === undefined ? inner.state : { ...this.#currentMembership(), servers: [] };
    const request = { from: [], keep: "", isConfirmed: true, isForced: true };
    const slicer = new TimeSlicer(this.clock);
    const reporter: Reporter = {
      print: (...items) =>
        this.#logger.warn("Forcing a new cluster", { report: items.flat().join("; ") }),
      onProgress: async () => slicer.next(),
    };
    const recovery = await agent.loadRecovery();
    const outcome = await recovery.recover(request, reporter, (between) =>
      this.change({ state, leaves: false, between }),
    );
    if (outcome !== "done")
      throw new SwarmRequestError(
        503,
        "The managers have conflicting data, or none. Run `kvorum recover` to compare them",
      );
  }

  /**
   * Resolves once the node is admitted. Rejects with code `timeout`, or with `unavailable` if the
   * agent stops.
   */
  admitted(): Promise<NodeAdmissionResult> {
    return this.#admission.wait();
  }

  /**
   * Waits until the node is admitted and has reported its description. The wait for the description
   * has a timeout, because Docker Engine may be down.
   */
  async settled(): Promise<NodeAdmissionResult> {
    const admitted = await this.admitted();
    await waitAtMost(this.clock, NODE_DESCRIPTION_TIMEOUT_MS, this.#tasks?.described());
    await this.syncUnlockKey();
    return admitted;
  }

  #attach(agent: RunningServer | RunningClient): Disposable {
    this.#admission.reset();
    const scope = new Scope((name, error) =>
      this.#logger.error("Task failed", { task: name, error }),
    );
    scope.spawn("certificate", (signal) => this.#credentials.runCertificateRenewal(agent, signal));
    const { platform, environment, engine, overlay, overlayError } = this.#deps;
    if (this.membership !== undefined)
      followManagers(scope, {
        agent,
        platform,
        logger: this.#logger,
        membership: () => this.membership,
        store: (changed) => this.#updateMembership(changed),
      });
    const autolock = this.#startAutolock(agent, scope);
    this.#kubernetes =
      "raft" in agent ? scope.use(new KubernetesListener(agent, platform)) : undefined;
    const usage = startUsageMonitor(agent, platform, scope);
    const tasks = scope.use(
      new NodeTaskManager({
        dataDir: this.#deps.dataDir,
        agent,
        platform,
        logger: this.#logger,
        environment,
        engine,
        overlay,
        overlayError,
        traffic: this.#traffic,
        usage,
        swarm: this.#deps.createApi(this),
      }),
    );
    this.#tasks = tasks;
    const dns = overlay && startDnsCheck(scope, agent.config, platform, overlay);
    const getSignals = () => ({ dnsError: dns?.error, overlay: overlay?.getSignal() });
    let routing: Disposable | undefined;
    scope.use(
      new NodeSession({
        agent,
        platform,
        logger: this.#logger,
        managerAddress: "raft" in agent ? this.addresses().advertise : "",
        availability: this.membership?.availability ?? "active",
        onAdmitted: (admitted, work) => {
          this.#admission.accept(admitted);
          const warning = getInsecureAccessWarning(agent, this.membership);
          if (warning !== undefined) this.#logger.warn(warning);
          void this.#recordAdmission(admitted);
          if (autolock !== undefined) scope.spawn("autolock", () => autolock.follow());
          routing?.[Symbol.dispose]();
          // The empty table of a locked agent must not replace that of a running proxy.
          if (this.#deps.inner.state !== "locked")
            routing = scope.use(
              this.#traffic.follow({
                ...createRoutingTableClient(agent, admitted.nodeId),
                getSignals,
                listNeighbors: () => overlay?.listNeighbors() ?? [],
              }),
            );
          tasks.runAs(admitted.nodeId, work);
          this.#credentials.watchRotations(agent, { nodeId: admitted.nodeId, scope });
          if ("raft" in agent)
            scope.spawn("join listener", (signal) => this.#startJoinListener(agent, scope, signal));
        },
        onRefused: (reason) => {
          if (this.#admission.rejection !== reason)
            this.#logger.warn("The swarm rejected this node", { error: reason });
          this.#admission.markRejected(reason);
        },
        previousNodeId: this.membership?.nodeId || generateSwarmId(platform.random),
        onRemoved: (nodeId) => {
          this.#logger.warn("This node was removed from the swarm; stopping its tasks");
          // A leader without TLS would keep sending routes to a removed node.
          routing?.[Symbol.dispose]();
          this.#traffic.forget();
          runInBackground(tasks.evict(nodeId), (error) =>
            this.#logger.error("Failed to stop the tasks of this node", { error }),
          );
        },
        onNode: (assigned) => this.#reconcileRole(assigned, scope),
      }),
    );
    return {
      [Symbol.dispose]: () => {
        // The scope may first wait for a call to the leader. Until it reached the task runner, that
        // runner could start a container which the next agent's runner has reported as stopped.
        const closing = [scope, tasks].map((owned) => owned[Symbol.asyncDispose]());
        runInBackground(Promise.all(closing), (error) =>
          this.#logger.error("Failed to shut down cleanly", { error }),
        );
      },
    };
  }

  /**
   * Starts autolock on a manager and disables it on a worker. Does nothing while the data directory
   * is locked.
   */
  #startAutolock(agent: RunningServer | RunningClient, scope: Scope): AutolockManager | undefined {
    const { encryption, inner } = this.#deps;
    this.#autolock = undefined;
    if (encryption === undefined || inner.state === "locked") return undefined;
    if ("raft" in agent)
      this.#autolock = scope.use(
        new AutolockManager({
          agent,
          encryption,
          clock: this.clock,
          logger: this.#logger,
          signal: scope.signal,
        }),
      );
    else this.#autolockEnded = setUnlockKey(encryption, "", this.#logger);
    return this.#autolock;
  }

  /**
   * Changes this node's role to the desired role in the cluster state. Does nothing if the operator
   * has changed the role in the local configuration, because the cluster state is about to be
   * updated to that role.
   */
  #reconcileRole(assigned: AssignedNode, scope: Scope): void {
    const { role, observedRole } = assigned;
    const attempt = ++this.#roleAttempts;
    if (role === this.#role || observedRole !== this.#role) return;
    const retry = async (signal: AbortSignal): Promise<void> => {
      await sleepUnlessAborted(this.clock, ROLE_RETRY_DELAY_MS, signal);
      if (!signal.aborted && attempt === this.#roleAttempts) this.#reconcileRole(assigned, scope);
    };
    runInBackground(
      this.exclusively(() => this.#changeRole(role)),
      (error) => {
        this.#logger.error("Failed to change the role", { role, error });
        // A restarted agent has a new scope, and tries again when it is admitted.
        if (!scope.closed) scope.spawn("role change", retry);
      },
    );
  }

  async #changeRole(role: NodeRole): Promise<void> {
    if (this.#role === role) return;
    this.#logger.info("Changing the role as the cluster requested", { role });
    const { agent } = this;
    if ("raft" in agent && !hasOtherVoter(agent.raft.status()))
      throw new KvorumError("unavailable", "This manager is the last voter");
    // Get a new certificate, because peers read a node's role from its certificate.
    const identity =
      this.membership?.identity && (await renewNodeCertificate(agent, role, this.clock));
    // Leaving makes gossip forget its members. The node needs these to rejoin, in either role.
    const { servers } = this.#currentMembership();
    if (this.manager && servers.length === 0)
      throw new KvorumError("unavailable", "Gossip has not found another manager yet");
    await this.#updateMembership({ servers });
    await this.change({
      // The token may have been renewed in the meantime.
      state: { ...this.#currentMembership(), role, identity },
      leaves: this.manager,
      between: async () => {
        // The quorum may depend on this server. It restarts as a manager, and tries again.
        if ("raft" in agent && !agent.hasLeftRaft())
          throw new KvorumError("unavailable", "This manager is still in the Raft configuration");
        await this.#deps.file.deleteReplica(this.#deps.platform);
      },
    });
  }

  get #role(): NodeRole {
    return this.manager ? "manager" : "worker";
  }

  #currentMembership(): SwarmMembership {
    return buildMembership(this.agent, {
      nodeId: this.#admission.admitted?.nodeId ?? "",
      addresses: this.addresses(),
      membership: this.membership,
    });
  }

  /**
   * Starts the join listener, unless an earlier admission has already started it for this agent.
   */
  async #startJoinListener(agent: RunningServer, scope: Scope, signal: AbortSignal): Promise<void> {
    const { admitted } = this.#admission;
    if (this.#joinListenerAgent === agent || admitted === undefined) return;
    this.#joinListenerAgent = agent;
    const addresses = this.addresses();
    const listenerOptions = {
      nodeId: admitted.nodeId,
      ...addresses,
      listen: chooseListenAddress(addresses, agent.config.bindAddr, this.interfaces()),
      // Without `init` or `swarm join`, the port may belong to a Docker Engine that is restarting.
      retries: this.membership !== undefined,
      secured: () => this.#credentials.areUsedBy(agent),
    };
    const listener = await startJoinListener(
      { agent, ...listenerOptions, platform: this.#deps.platform, signal },
      this.#logger,
    );
    if (listener !== undefined) scope.use(listener);
  }

  /** Persists the node's ID, name and addresses, and clears the bootstrap settings. */
  async #recordAdmission({ nodeId }: NodeAdmissionResult): Promise<void> {
    const { agent, membership } = this;
    const recorded = {
      founds: false,
      founding: undefined,
      nodeId,
      nodeName: membership?.nodeName ?? agent.name,
      ...this.addresses(),
    };
    if (!deepEqual({ ...membership, ...recorded }, membership))
      await this.#updateMembership(recorded);
  }

  async #updateMembership(changed: Partial<SwarmMembership>): Promise<void> {
    if (this.membership === undefined) return;
    const now: SwarmMembership = { ...this.membership, ...changed };
    this.#deps.inner.updateState(now);
    await this.#deps.file.write(now);
  }
}
