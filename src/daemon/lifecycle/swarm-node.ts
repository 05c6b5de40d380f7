import type { Overlay } from "../../agent/network/overlay/index.ts";
import { Traffic } from "../../agent/network/proxy/index.ts";
import type { LocalSwarm } from "../../api/docker/index.ts";
import type { DataEncryption } from "../../cluster/storage/index.ts";
import { type Clock, type Logger, pause, type Random, type RealPlatform } from "../../lib/platform/index.ts";
import { inBackground } from "../../lib/util/background.ts";
import { messageOf } from "../../lib/util/errors.ts";
import { Scope } from "../../lib/util/scope.ts";
import { SerialQueue } from "../../lib/util/serial-queue.ts";
import {
  type Admitted,
  type AssignedNode,
  type Backend,
  type ClusterEvent,
  type LogSource,
  type NodeRole,
  newSwarmId,
  type TaskLogOptions,
  type TaskLogs,
} from "../../model/index.ts";
import { followCluster } from "../../orchestrator/index.ts";
import type { NetInterface } from "../config/index.ts";
import { type RunningClient, type RunningNode, recover } from "../roles/index.ts";
import { accessWarning, logAccessWarning } from "./access-warning.ts";
import { type ManagerAddresses, managerAddresses, split } from "./addresses.ts";
import { Autolock, setUnlockKey } from "./autolock.ts";
import { Credentials } from "./credentials.ts";
import { announceStop, giveBackAccess, handOver } from "./departure.ts";
import { gatherLogs } from "./gather-logs.ts";
import { renewedIdentity } from "./identity.ts";
import type { Change, InnerAgent } from "./inner-agent.ts";
import { takeNewNodes } from "./join-listener.ts";
import { DESCRIPTION_MS, maxWaitingChanges } from "./limits.ts";
import type { Membership, MembershipFile } from "./membership.ts";
import { membershipOf } from "./membership-of.ts";
import { NodeAdmission } from "./node-admission.ts";
import { NodeTasks } from "./node-tasks.ts";
import { Refusal } from "./refusal.ts";
import { Session } from "./session.ts";
import type { AgentEnvironment } from "./task-runner.ts";
import { publishing, trafficPort } from "./traffic.ts";

export interface SwarmNodeParts {
  readonly inner: InnerAgent;
  readonly file: MembershipFile;
  readonly platform: Omit<RealPlatform, "signals">;
  readonly interfaces: () => readonly NetInterface[];
  readonly environment: AgentEnvironment;
  /** The container engine of this machine; `undefined`: there is none. */
  readonly engine: string | undefined;
  readonly overlay: Overlay | undefined;
  /** Why `overlay` is undefined. */
  readonly overlayError: string | undefined;
  /** Of the data directory; `undefined`: there is none. */
  readonly encryption: DataEncryption | undefined;
}

/** This agent as a node of a swarm, or of none. */
export class SwarmNode implements AsyncDisposable {
  readonly #parts: SwarmNodeParts;
  readonly #logger: Logger;
  readonly #admission: NodeAdmission;
  readonly #credentials: Credentials;
  readonly #changes = new SerialQueue(maxWaitingChanges);
  /** Clients keep their connections while the agent changes its place. */
  readonly #traffic: Traffic;
  #tasks: NodeTasks | undefined;
  #autolock: Autolock | undefined;
  /** Settles when an agent that is not a manager has stopped using an unlock key. */
  #autolockEnded: Promise<void> = Promise.resolve();
  #takesNodesAs: RunningNode | undefined;

  constructor(parts: SwarmNodeParts) {
    this.#parts = parts;
    this.#logger = parts.platform.log.logger.named("swarm");
    const { platform, overlay } = parts;
    this.#admission = new NodeAdmission(platform.clock);
    const kept = { membership: () => this.membership, describe: (changed: Partial<Membership>) => this.#describe(changed) };
    this.#credentials = new Credentials({ ...kept, clock: platform.clock, logger: this.#logger });
    const virtualAddresses = overlay?.virtualAddresses;
    this.#traffic = new Traffic({ ...platform, logger: this.#logger.named("traffic"), virtualAddresses, ...publishing(this.agent.config) });
    parts.inner.onAgent((agent) => this.#attach(agent));
    // Nobody may wait then: the process could not end.
    void parts.inner.stopped.then(() => this.#admission.end());
  }

  get agent(): RunningNode | RunningClient {
    return this.#parts.inner.agent;
  }

  get overlay(): Overlay | undefined {
    return this.#parts.overlay;
  }

  get clock(): Clock {
    return this.#parts.platform.clock;
  }

  get encryption(): DataEncryption | undefined {
    return this.#parts.encryption;
  }

  get random(): Random {
    return this.#parts.platform.random;
  }

  get manager(): boolean {
    return "raft" in this.agent;
  }

  /** What commands made of this agent; `undefined` where none did. */
  get membership(): Membership | undefined {
    const { state } = this.#parts.inner;
    return typeof state === "object" ? state : undefined;
  }

  state(): LocalSwarm {
    const { inner } = this.#parts;
    if (!inner.joined || inner.state === "locked")
      return { state: inner.joined ? "locked" : "inactive", nodeId: "", nodeAddress: "", manager: false, error: "", managers: [] };
    const { admitted, refused } = this.#admission;
    return {
      state: admitted === undefined ? "pending" : "active",
      nodeId: admitted?.nodeId ?? this.membership?.nodeId ?? "",
      nodeAddress: split(this.addresses().advertise, "")[0],
      manager: this.manager,
      error: refused,
      warning: accessWarning(this.agent, this.membership),
      managers: admitted?.managers ?? [],
    };
  }

  /** Calls with each change of the cluster's objects for as long as this node is a manager, also again after it was none. */
  onEvent(listener: (event: ClusterEvent) => void): void {
    this.#parts.inner.onAgent((agent) => ("raft" in agent ? followCluster(agent.state, listener) : { [Symbol.dispose]: () => undefined }));
  }

  /** What tasks have written, from all nodes. */
  logs(of: LogSource, options: { readonly wish: TaskLogOptions; readonly signal: AbortSignal; readonly backend: Backend }): AsyncIterable<TaskLogs> {
    const { clock, random } = this.#parts.platform;
    return gatherLogs(of, options, { backend: options.backend, clock, random });
  }

  /** Where this node takes newcomers in when it is a manager. */
  addresses(): ManagerAddresses {
    return this.membership ?? managerAddresses({ listen: this.agent.config.bindAddr, advertise: "", own: this.agent.config.advertiseAddr, interfaces: [] });
  }

  /** Runs what changes the place of this node: one after the other. */
  exclusively<T>(run: () => Promise<T>): Promise<T> {
    return this.#changes.run(run);
  }

  interfaces(): readonly NetInterface[] {
    return this.#parts.interfaces();
  }

  /** Throws `Refusal` for a node that is in a swarm. */
  mustBeFree(): void {
    if (this.#parts.inner.joined)
      throw new Refusal(503, 'This node is already part of a swarm. Use "docker swarm leave" to leave this swarm and join another one.');
  }

  /** Becomes what it was before it started locked. Its data directory has been unlocked. */
  async comeBack(): Promise<void> {
    await this.#parts.inner.change({ state: (await this.#parts.file.read()) ?? "configured", leaves: false });
  }

  /**
   * Waits until the data directory opens with the cluster's current unlock key, or without one.
   * Requests that change or show the key call this first, so a crash right after them is harmless.
   */
  async syncUnlockKey(): Promise<void> {
    await this.#autolockEnded;
    await this.#autolock?.sync();
  }

  /** Leaves the cluster, and takes away what this agent had of it. */
  async forget(): Promise<void> {
    const leaver = { agent: this.agent, admission: this.#admission, tasks: this.#tasks, logger: this.#logger };
    await handOver(leaver);
    await this.endTasks();
    await giveBackAccess(leaver, this.membership);
    this.#traffic.forget();
    await this.#parts.inner.change({ state: "alone", leaves: true, between: () => this.#forgetCluster() });
    await this.syncUnlockKey();
  }

  async #forgetCluster(): Promise<void> {
    const { file, encryption } = this.#parts;
    await file.forget();
    if (encryption?.locked === true) await encryption.forget();
  }

  /** Tells the leader to keep this node's tasks (signal) or to replace them (leave). */
  async announceStop(cause: "signal" | "leave"): Promise<void> {
    // A role change or `swarm leave` restarts the agent, and takes care of the tasks itself.
    if (this.#parts.inner.changing) return;
    const leaver = { agent: this.agent, admission: this.#admission, tasks: this.#tasks, logger: this.#logger };
    await announceStop(leaver, this.clock, cause === "leave");
  }

  /** Ends all tasks of this node, and takes away what is left of them. */
  async endTasks(): Promise<void> {
    await this.#tasks?.end();
  }

  /** Closes published ports, and the connections that came in through them. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#traffic[Symbol.asyncDispose]();
  }

  /** Changes the agent's role and stores it for the next start. A failure leaves both as they were. */
  async change(change: Change): Promise<void> {
    const { inner, file } = this.#parts;
    let restoreFiles: (() => Promise<void>) | undefined;
    await inner.change({
      ...change,
      undo: async () => restoreFiles?.(),
      between: async () => {
        await change.between?.();
        if (typeof change.state !== "object") return;
        restoreFiles = await file.checkpoint();
        if (this.membership === undefined && change.state.access !== undefined) await file.forgetTokens();
        await file.write(change.state);
      },
    });
  }

  /** Makes this manager the only one of its cluster, which has lost the others for good. What only they had is lost with them. Throws a `Refusal`. */
  async goOnAlone(): Promise<void> {
    const { inner, platform, encryption } = this.#parts;
    const { dataDir } = this.agent.config;
    if (dataDir === "") throw new Refusal(400, "This node keeps its data in memory alone: there is nothing to go on with");
    const state = this.membership === undefined ? inner.state : { ...this.#kept(), servers: [] };
    await this.change({ state, leaves: false, between: async () => void (await recover({ platform, folder: dataDir, address: "", encryption })) });
  }

  /** Resolves when the cluster knows this node. Rejects with `timeout`, and with `unavailable` when the agent stops. */
  admitted(): Promise<Admitted> {
    return this.#admission.wait();
  }

  /** As `admitted`, and the cluster can say what this node is, unless its engine is away. */
  async settled(): Promise<Admitted> {
    const admitted = await this.admitted();
    const done = new AbortController();
    const described = this.#tasks?.described().then(() => done.abort());
    await Promise.race([described, pause(this.clock, DESCRIPTION_MS, done.signal)]);
    await this.syncUnlockKey();
    return admitted;
  }

  #attach(agent: RunningNode | RunningClient): Disposable {
    this.#admission.reset();
    const scope = new Scope((name, error) => this.#logger.error("Task failed", { task: name, error: messageOf(error) }));
    scope.spawn("certificate", (signal) => this.#credentials.keepCertificate(agent, signal));
    const { platform, environment, engine, overlay, overlayError } = this.#parts;
    const autolock = this.#startAutolock(agent, scope);
    const tasks = scope.use(new NodeTasks({ agent, platform, logger: this.#logger, environment, engine, overlay, overlayError, traffic: this.#traffic }));
    this.#tasks = tasks;
    scope.use(
      new Session({
        agent,
        platform,
        logger: this.#logger,
        managerAddress: "raft" in agent ? this.addresses().advertise : "",
        availability: this.membership?.availability ?? "active",
        onAdmitted: (admitted, work) => {
          this.#admission.accept(admitted);
          scope.spawn("access warning", () => logAccessWarning(agent, this.membership, this.#logger));
          void this.#keep(admitted);
          if (autolock !== undefined) scope.spawn("autolock", () => autolock.follow());
          scope.use(this.#traffic.follow(trafficPort(agent, admitted.nodeId)));
          tasks.runAs(admitted.nodeId, work);
          this.#credentials.follow(agent, { nodeId: admitted.nodeId, scope });
          if ("raft" in agent) scope.spawn("port for newcomers", (signal) => this.#takeNewNodes(agent, scope, signal));
        },
        onRefused: (why) => {
          if (this.#admission.refused !== why) this.#logger.warn("The swarm refuses this node", { error: why });
          this.#admission.refuse(why);
        },
        previousNodeId: this.membership?.nodeId || newSwarmId(platform.random),
        onRemoved: (nodeId) => {
          this.#logger.warn("This node was removed from the swarm; stopping its tasks");
          this.#traffic.forget();
          inBackground(tasks.evict(nodeId), (error) => this.#logger.error("Cannot stop the tasks of this node", { error: messageOf(error) }));
        },
        onNode: (assigned) => this.#heed(assigned),
      }),
    );
    return {
      [Symbol.dispose]: () => inBackground(scope[Symbol.asyncDispose](), (error) => this.#logger.error("Cannot end cleanly", { error: messageOf(error) })),
    };
  }

  /** Only managers lock their data directory. A locked one keeps its key until it is unlocked. */
  #startAutolock(agent: RunningNode | RunningClient, scope: Scope): Autolock | undefined {
    const { encryption, inner } = this.#parts;
    this.#autolock = undefined;
    if (encryption === undefined || inner.state === "locked") return undefined;
    if ("raft" in agent) this.#autolock = scope.use(new Autolock({ agent, encryption, clock: this.clock, logger: this.#logger, signal: scope.signal }));
    else this.#autolockEnded = setUnlockKey(encryption, "", this.#logger);
    return this.#autolock;
  }

  /** The cluster wants this node to be something else. What its operator made it is left alone: then the cluster's row is about to follow. */
  #heed({ role, observedRole }: AssignedNode): void {
    if (role === this.#role || observedRole !== this.#role) return;
    inBackground(
      this.exclusively(() => this.#become(role)),
      (error) => this.#logger.error("Cannot change the role", { role, error: messageOf(error) }),
    );
  }

  async #become(role: NodeRole): Promise<void> {
    if (this.#role === role) return;
    this.#logger.info("Changing the role as the cluster requested", { role });
    const member = this.#kept();
    // By its certificate others tell a manager from a worker.
    const identity = member.identity && (await renewedIdentity(this.agent, role, this.clock));
    await this.change({ state: { ...member, role, identity }, leaves: this.manager, between: () => this.#parts.file.forgetStore() });
  }

  get #role(): NodeRole {
    return this.manager ? "manager" : "worker";
  }

  #kept(): Membership {
    return membershipOf(this.agent, { nodeId: this.#admission.admitted?.nodeId ?? "", addresses: this.addresses(), membership: this.membership });
  }

  /** Once for each agent, however often the cluster tells it that it is a node. */
  async #takeNewNodes(agent: RunningNode, scope: Scope, signal: AbortSignal): Promise<void> {
    const { admitted } = this.#admission;
    if (this.#takesNodesAs === agent || admitted === undefined) return;
    this.#takesNodesAs = agent;
    const about = { nodeId: admitted.nodeId, ...this.addresses(), secured: () => this.#credentials.areUsedBy(agent) };
    const listener = await takeNewNodes({ agent, ...about, platform: this.#parts.platform, signal }, this.#logger);
    if (listener !== undefined) scope.use(listener);
  }

  /** What a founder was told to do is done, and its node has its id. */
  async #keep({ nodeId }: Admitted): Promise<void> {
    const { membership } = this;
    if (membership === undefined || (!membership.founds && membership.nodeId === nodeId)) return;
    await this.#describe({ founds: false, founding: undefined, nodeId });
  }

  async #describe(changed: Partial<Membership>): Promise<void> {
    if (this.membership === undefined) return;
    const now: Membership = { ...this.membership, ...changed };
    this.#parts.inner.describe(now);
    await this.#parts.file.write(now);
  }
}
