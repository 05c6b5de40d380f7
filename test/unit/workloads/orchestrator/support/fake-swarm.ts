import { JobSupervisor, type Platform } from "../../../../../src/lib/platform/index.ts";
import { KvorumError } from "../../../../../src/lib/util/errors.ts";
import { asNodeId } from "../../../../../src/lib/util/ids.ts";
import { Scope } from "../../../../../src/lib/util/scope.ts";
import {
  LOG_VERSION,
  NEUTRAL_WRITE,
  type TaskUsageSample,
} from "../../../../../src/model/index.ts";
import {
  type NodeRow,
  type PlanResult,
  type PlanStep,
  type ServiceRow,
  type ServiceSpec,
  type TaskRow,
  WORKLOAD_TABLES,
  type WorkloadChange,
  type WorkloadWriteResult,
} from "../../../../../src/model/workload/index.ts";
import type { OrchestratorContext } from "../../../../../src/server/index.ts";
import {
  encodeCommand,
  StateStore,
  WatchSet,
  type WorkloadStateView,
} from "../../../../../src/server/state/index.ts";
import { buildPlanEntry } from "../../../../../src/server/workloads/commit-plan.ts";
import { ControllerManager } from "../../../../../src/workloads/orchestrator/controllers.ts";
import {
  applyServiceSpecUpdate,
  omitStoreMetadata,
  type RequestSource,
  type RevisionContext,
  rollBackService,
} from "../../../../../src/workloads/orchestrator/plan/index.ts";
import { StatusReportBatcher } from "../../../../../src/workloads/orchestrator/reports.ts";
import { ManualClock } from "../../../../support/manual-clock.ts";
import { type Behaviour, FakeNode } from "./fake-node.ts";

type Member = ReturnType<OrchestratorContext["members"]>[number];

const STEP_MS = 50;
const DEFAULT_BEHAVIOUR: Behaviour = {
  startMs: 200,
  stopMs: 100,
  prepares: () => true,
  starts: () => true,
  ends: () => undefined,
};

export interface FakeSwarmOptions {
  readonly seed?: number;
  readonly behaviour?: Partial<Behaviour>;
  /** Injects a bug by rewriting the planned changes before they are written. */
  readonly tamper?: (changes: readonly WorkloadChange[]) => readonly WorkloadChange[];
}

/** Runs the controllers against an in-memory store, with fake nodes and a manual clock. */
export class FakeSwarm implements AsyncDisposable {
  readonly store = new StateStore({ pause: async () => undefined });
  readonly clock = new ManualClock();
  readonly nodes = new Map<string, FakeNode>();
  /** Agents that have stopped responding to the leader but that gossip still considers alive. */
  readonly silent = new Set<string>();
  /** The latest usage sample of each task. */
  readonly usage = new Map<string, TaskUsageSample>();
  /** Supplies the routed requests of a service. */
  listRequests: RequestSource = () => [];
  readonly #members = new Map<string, Member>();
  readonly #listeners = new Set<() => void>();
  readonly #random: { int(below: number): number };
  /** The context passed to the leader's components. */
  readonly context: OrchestratorContext;
  /** The current leader's controllers. */
  controllers!: ControllerManager;
  readonly #reports: StatusReportBatcher;
  #behaviour: Behaviour;
  readonly #tamper: (changes: readonly WorkloadChange[]) => readonly WorkloadChange[];
  #index = 0;
  #term: Scope | undefined;

  constructor({ seed = 1, behaviour = {}, tamper = (changes) => changes }: FakeSwarmOptions = {}) {
    this.#random = seeded(seed);
    this.#behaviour = { ...DEFAULT_BEHAVIOUR, ...behaviour };
    this.#tamper = tamper;
    this.context = this.#createContext();
    this.#reports = new StatusReportBatcher(this.context);
    this.electLeader();
  }

  get view(): WorkloadStateView {
    return this.store.workloads.view();
  }

  /** Records in the log that all servers have the current version. */
  raiseVersion(): void {
    this.#apply(encodeCommand({ type: "version.raise", body: { version: LOG_VERSION } }));
  }

  /** Rewrites a service and its tasks as a release before 0.5.0 stored them. */
  dropRolloutRecords(name: string): void {
    const { health: _health, ...service } = this.service(name);
    this.write([{ table: "services", seen: undefined, put: omitStoreMetadata(service) }]);
    for (const { holdsSlot: _holdsSlot, ...task } of this.tasks(name))
      this.write([{ table: "tasks", seen: undefined, put: omitStoreMetadata(task) }]);
  }

  /** Simulates a leader change. */
  electLeader(): void {
    void this.#term?.[Symbol.asyncDispose]();
    this.#term = new Scope((_name, error) => {
      throw error;
    });
    this.controllers = new ControllerManager(this.context, (id) => this.listRequests(id));
    this.controllers.start(this.#term);
  }

  /** Writes the cluster row, which provides the address pools for networks. */
  addCluster(
    orchestration: { readonly TaskHistoryRetentionLimit?: number } = {},
    defaultAddressPools: readonly string[] = ["10.0.0.0/8"],
  ): void {
    const spec = {
      Name: "default",
      Labels: {},
      Orchestration: { TaskHistoryRetentionLimit: 5, ...orchestration },
      Raft: {
        SnapshotInterval: 10_000,
        KeepOldSnapshots: 0,
        LogEntriesForSlowFollowers: 500,
        ElectionTick: 10,
        HeartbeatTick: 1,
      },
      Dispatcher: { HeartbeatPeriod: 5_000_000_000 },
      CAConfig: { NodeCertExpiry: 7_776_000_000_000_000 },
      TaskDefaults: {},
      EncryptionConfig: { AutoLockManagers: false },
    };
    const secrets = {
      joinSecrets: { worker: "worker-secret", manager: "manager-secret" },
      authority: { certificate: "", key: "" },
      unlockKey: "",
    };
    const pools = { defaultAddressPools, subnetSize: 24, dataPathPort: 4789 };
    this.write([
      { table: "clusters", seen: 0, put: { id: "cluster", spec, ...secrets, ...pools } },
    ]);
  }

  addNode(name: string, more: Partial<Omit<NodeRow, "id">> = {}): FakeNode {
    const node = new FakeNode(name, this.#behaviour);
    this.nodes.set(name, node);
    this.setMemberStatus(name, "alive");
    const description = {
      Hostname: name,
      Platform: { Architecture: "x86_64", OS: "linux" },
      Resources: { NanoCPUs: 4e9, MemoryBytes: 8 * 2 ** 30 },
      Engine: { EngineVersion: "20.10.24" },
      FeatureLevel: 2,
    };
    const spec = { Labels: {}, Role: "worker", Availability: "active" } as const;
    const status = { state: "unknown", message: "", address: "" } as const;
    this.write([
      {
        table: "nodes",
        seen: 0,
        put: { id: name, spec, agentName: name, agentId: name, description, status, ...more },
      },
    ]);
    return node;
  }

  /** Sets the gossip status of a node's agent. */
  setMemberStatus(name: string, status: Member["status"], more: Partial<Member> = {}): void {
    const about = {
      address: "10.0.0.1:8301",
      server: false,
      voter: false,
      failedAtMs: 0,
      version: "",
      expect: 0,
      bootstrap: false,
    };
    this.#members.set(name, { id: asNodeId(name), name, status, ...about, ...more });
    for (const listener of this.#listeners) listener();
  }

  setNode(name: string, spec: Partial<NodeRow["spec"]>): void {
    const node = this.view.nodes.get(name);
    if (node === undefined) throw new Error(`no node ${name}`);
    this.write([
      {
        table: "nodes",
        seen: undefined,
        put: { ...omitStoreMetadata(node), spec: { ...node.spec, ...spec } },
      },
    ]);
  }

  addService(name: string, spec: Partial<ServiceSpec> = {}): void {
    const whole: ServiceSpec = {
      Name: name,
      Labels: {},
      TaskTemplate: { ForceUpdate: 0 },
      Mode: { Replicated: { Replicas: 1 } },
      ...spec,
    };
    const isJob = whole.Mode.ReplicatedJob !== undefined || whole.Mode.GlobalJob !== undefined;
    const allocated = {
      endpoint: { spec: {}, ports: [], virtualIps: [] },
      updateStatus: undefined,
      job: isJob ? { iteration: 0, startedAt: this.clock.wall() } : undefined,
      versions: [],
    };
    this.write([
      {
        table: "services",
        seen: 0,
        put: {
          id: name,
          spec: whole,
          specIndex: 1,
          previousSpec: undefined,
          previousSpecIndex: undefined,
          ...allocated,
        },
      },
    ]);
  }

  /** Updates a service as the API does. */
  setService(name: string, spec: Partial<ServiceSpec>): void {
    const before = this.service(name);
    this.putService(
      applyServiceSpecUpdate(before, { ...before.spec, ...spec }, this.#revision(name)),
    );
  }

  /** Rolls a service back as the API does. Throws if there is no such version. */
  rollBack(name: string, version?: number): void {
    const row = rollBackService(this.service(name), this.#revision(name), version);
    if (row === undefined) throw new Error(`service ${name} has no such version`);
    this.putService(row);
  }

  #revision(name: string): RevisionContext {
    return {
      at: this.clock.wall(),
      listTasks: () => this.tasks(name),
      findNode: (id) => this.view.nodes.get(id),
    };
  }

  /** Changes a service's image, for example to `web:2`. */
  setImage(name: string, image: string): void {
    const { TaskTemplate } = this.service(name).spec;
    this.setService(name, {
      TaskTemplate: {
        ...TaskTemplate,
        ContainerSpec: { ...TaskTemplate.ContainerSpec, Image: image },
      },
    });
  }

  putService(row: ServiceRow): void {
    this.write([{ table: "services", seen: undefined, put: omitStoreMetadata(row) }]);
  }

  removeService(name: string): void {
    this.write([{ table: "services", seen: undefined, delete: name }]);
  }

  service(name: string): ServiceRow {
    const row = this.view.services.get(name);
    if (row === undefined) throw new Error(`no service ${name}`);
    return row;
  }

  tasks(service: string): readonly TaskRow[] {
    return this.view.tasksOfService(service);
  }

  /** Returns the sorted images of the tasks whose desired and actual states are both running. */
  images(service: string): readonly string[] {
    return this.#running(service)
      .map(({ spec }) => spec.ContainerSpec?.Image ?? "")
      .sort();
  }

  /**
   * Returns the sorted `slot@node` strings of the tasks whose desired and actual states are both
   * running.
   */
  running(service: string): readonly string[] {
    return this.#running(service)
      .map(({ slot, nodeId }) => `${slot}@${nodeId}`)
      .sort();
  }

  #running(service: string): readonly TaskRow[] {
    return this.tasks(service).filter(
      ({ id, nodeId, desiredState }) =>
        desiredState === "running" && this.nodes.get(nodeId)?.running.includes(id) === true,
    );
  }

  write(changes: readonly WorkloadChange[], whole = false): WorkloadWriteResult {
    return this.#apply(
      encodeCommand({ type: "swarm.write", body: { changes, whole, at: this.clock.wall() } }),
    );
  }

  /** Restores a snapshot. With `forgetsAll`, nothing is kept, as on servers that were rebuilt. */
  restore(bytes: Uint8Array, { forgetsAll = false } = {}): void {
    const id = "restore";
    this.#apply(encodeCommand({ type: "restore", body: { step: "begin", id } }));
    this.#apply(encodeCommand({ type: "restore", body: { step: "chunk", id, number: 0, bytes } }));
    const kept = forgetsAll ? {} : { keep: { tokenId: "" } };
    this.#apply(
      encodeCommand({ type: "restore", body: { step: "commit", id, chunks: 1, ...kept } }),
    );
    this.electLeader();
  }

  /** Applies a plan without tampering, and returns for each step whether it was applied. */
  applyPlan(steps: readonly PlanStep[], epoch = this.view.epoch): readonly boolean[] {
    const body = buildPlanEntry(steps, epoch, this.clock.wall());
    return this.#apply(encodeCommand({ type: "swarm.plan", body }));
  }

  /** Simulates a quota that refuses each group of a plan with a change that is not admitted. */
  limitPlans(admits: (change: WorkloadChange) => boolean): void {
    this.context.commitPlan = async (steps) => {
      const fitting = steps.map((step) => {
        const end = step.findIndex((group) => !group.every(({ change }) => admits(change)));
        return end === -1 ? step : step.slice(0, end);
      });
      const isRefused = fitting.flat().length < steps.flat().length;
      const refusal = isRefused ? new KvorumError("quota", "Store quota exceeded") : undefined;
      return { ...this.#commitPlan(fitting), refusal };
    };
  }

  #commitPlan(steps: readonly PlanStep[], epoch?: string): PlanResult {
    const tampered = steps.map((step) => {
      const planned = new Map(step.flat().map((each) => [each.change, each]));
      const changes = this.#tamper([...planned.keys()]);
      return [changes.map((change) => planned.get(change) ?? { change, label: NEUTRAL_WRITE })];
    });
    const applied = this.applyPlan(tampered, epoch);
    return { committed: steps.map(({ length }, at) => (applied[at] ? length : 0)) };
  }

  #apply<Result = WorkloadWriteResult>(command: Uint8Array): Result {
    this.#index += 1;
    const result = this.store.apply(this.#index, command);
    this.store.applied(this.#index);
    return (result as { readonly value: Result }).value;
  }

  /** Advances the simulation by `ms`. */
  async run(ms: number, each?: () => void, stepMs: number = STEP_MS): Promise<void> {
    for (const end = this.clock.now() + ms; this.clock.now() < end; ) {
      this.clock.advanceTo(this.clock.now() + stepMs);
      await settle();
      for (const node of this.nodes.values()) await this.#stepNode(node);
      await settle();
      each?.();
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#term?.[Symbol.asyncDispose]();
  }

  /** Lets a subclass simulate more of an agent, before its tasks advance. */
  protected async stepAgent(_nodeId: string): Promise<void> {
    // A plain node has no volumes.
  }

  async #stepNode(node: FakeNode): Promise<void> {
    if (!node.alive || !node.connected) return;
    await this.stepAgent(node.id);
    const { tasks } = this.store.workloads.assignments(node.id).value;
    const report = node.step(tasks, this.clock.now(), this.clock.wall());
    if (report !== undefined) await this.#reports.submit(report);
  }

  #createContext(): OrchestratorContext {
    const quiet = (): void => undefined;
    const logger = {
      named: () => logger,
      trace: quiet,
      debug: quiet,
      info: quiet,
      warn: quiet,
      error: quiet,
    };
    const random = {
      int: (below: number) => this.#random.int(below),
      bytes: (count: number) => Uint8Array.from({ length: count }, () => this.#random.int(256)),
    };
    return {
      // The controllers use only the clock and the random source.
      platform: {
        clock: this.clock,
        random,
        jobs: new JobSupervisor(this.clock),
      } as unknown as Platform,
      logger,
      datacenter: "dc1",
      agentId: "leader",
      usage: { getTaskUsage: (taskId) => this.usage.get(taskId) },
      view: () => this.view,
      onceChanged: (changed, tables = WORKLOAD_TABLES) => {
        const watch = new WatchSet();
        this.store.workloads.watch(watch, ...tables);
        return watch.wait(changed);
      },
      write: async (changes, { atomic }) => this.write(this.#tamper(changes), atomic),
      commitPlan: async (steps, epoch) => this.#commitPlan(steps, epoch),
      report: async (reports) =>
        this.#apply(
          encodeCommand({
            type: "swarm.report",
            body: { reports, at: this.clock.wall(), epoch: this.view.epoch },
          }),
        ),
      members: () => [...this.#members.values()],
      onMembersChanged: (listener) => {
        this.#listeners.add(listener);
        return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
      },
      fireEvent: () => undefined,
      unresponsiveServers: () => this.silent,
      removeServer: async () => undefined,
      leader: () => "leader",
    };
  }
}

/** Waits for pending work. Everything is in memory, so a few event-loop ticks are enough. */
async function settle(): Promise<void> {
  for (let turn = 0; turn < 3; turn++) await new Promise((resolve) => setImmediate(resolve));
}

export function seeded(seed: number): { int(below: number): number } {
  let state = seed;
  return {
    int: (below) => {
      // Mulberry32, a small seeded PRNG that is sufficient for tests.
      state = (state + 0x6d2b79f5) | 0;
      let mixed = Math.imul(state ^ (state >>> 15), 1 | state);
      mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
      return ((mixed ^ (mixed >>> 14)) >>> 0) % below;
    },
  };
}
