import { setImmediate as settle } from "node:timers/promises";
import {
  JobSupervisor,
  type Logger,
  type ResourceUsageReader,
  type UsageCounters,
} from "../../../../../src/lib/platform/index.ts";
import { KvorumError } from "../../../../../src/lib/util/errors.ts";
import { asNodeId } from "../../../../../src/lib/util/ids.ts";
import {
  type RpcBackend,
  type ServiceUsageHistory,
  USAGE_METHODS,
} from "../../../../../src/model/index.ts";
import type { Member } from "../../../../../src/server/index.ts";
import { readServiceUsageHistory } from "../../../../../src/server/workloads/usage/history.ts";
import { UsageStore } from "../../../../../src/server/workloads/usage/store.ts";
import {
  type LocalTaskLister,
  UsageMonitor,
} from "../../../../../src/workloads/agent/usage/index.ts";
import { FakeSwarm } from "../../orchestrator/support/fake-swarm.ts";

export const TASK_CORES = 0.25;
export const TASK_BYTES = 1_000;

const quiet = (): void => undefined;
const logger: Logger = {
  named: () => logger,
  trace: quiet,
  debug: quiet,
  info: quiet,
  warn: quiet,
  error: quiet,
};

/**
 * A fake agent that runs a real usage monitor. The host reports one core of CPU usage, and each
 * task reports `TASK_CORES`.
 */
export class FakeAgent {
  readonly monitor: UsageMonitor;
  status: Member["status"] = "alive";
  isConnected = true;
  /** When the CPU counters of the containers were last reset. */
  resetAt = 0;
  hasVisibleCgroups = true;
  readonly calls: string[] = [];
  readonly #world: UsageWorld;

  constructor(world: UsageWorld, node: string, engine: LocalTaskLister["engine"]) {
    const { swarm } = world;
    const { id } = swarm.addNode(node);
    this.#world = world;
    this.monitor = new UsageMonitor({
      agentId: node,
      node,
      directory: "/",
      backend: { call: this.#call.bind(this) as RpcBackend["call"] },
      meter: this.#createMeter(),
      clock: swarm.clock,
      jobs: new JobSupervisor(swarm.clock),
      random: { int: () => 0 },
      members: () => 1,
      logger,
    });
    const list: LocalTaskLister["list"] = () =>
      swarm.view
        .tasksOfNode(id)
        .filter(({ status }) => status.state === "running")
        .map((task) => ({ task, targets: [{ kind: "container", name: "", id: task.id, pid: 0 }] }));
    this.monitor.track({ engine, list });
  }

  async #call(method: string, request: unknown): Promise<unknown> {
    if (!this.isConnected) throw new KvorumError("unavailable", "No server is reachable");
    this.calls.push(method);
    const { store } = this.#world;
    return method === "Usage.Report"
      ? store.record(USAGE_METHODS["Usage.Report"].request(request, "request"))
      : store.backfill(USAGE_METHODS["Usage.Backfill"].request(request, "request"));
  }

  #createMeter(): ResourceUsageReader {
    const { clock } = this.#world.swarm;
    const readContainer = (): UsageCounters => ({
      cpuSeconds: (TASK_CORES * (clock.now() - this.resetAt)) / 1_000,
      memoryBytes: TASK_BYTES,
    });
    return {
      readHost: async () => ({
        cores: 4,
        cpuSeconds: clock.now() / 1_000,
        totalMemoryBytes: 8_000,
        memoryBytes: 2_000,
        disk: undefined,
        diskRead: new Map(),
        diskWritten: new Map(),
        networkReceived: new Map([["eth0", clock.now()]]),
        networkTransmitted: new Map(),
      }),
      readContainer: () => (this.hasVisibleCgroups ? readContainer() : undefined),
      readProcessTrees: async () => new Map(),
    };
  }
}

/** Agents that report to a leader's store, in virtual time. */
export class UsageWorld implements AsyncDisposable {
  readonly swarm: FakeSwarm = new FakeSwarm();
  readonly #agents = new Map<string, FakeAgent>();
  readonly store: UsageStore = new UsageStore({
    clock: this.swarm.clock,
    view: () => this.swarm.view,
    members: () =>
      Array.from(this.#agents, ([name, { status }]) => ({ id: asNodeId(name), name, status })),
  });

  addAgent(name: string, engine?: LocalTaskLister["engine"]): FakeAgent {
    const agent = new FakeAgent(this, name, engine);
    this.#agents.set(name, agent);
    return agent;
  }

  /** Creates or scales the service `web`, and waits until its tasks have been sampled. */
  async deploy(replicas: number): Promise<void> {
    const spec = { Mode: { Replicated: { Replicas: replicas } } };
    if (this.swarm.view.idOf("services", "web") === undefined) this.swarm.addService("web", spec);
    else this.swarm.setService("web", spec);
    await this.swarm.run(2_000);
    for (const { monitor } of this.#agents.values()) monitor.notifyTasksAssigned();
    await this.run(10);
  }

  async run(seconds: number): Promise<void> {
    const { clock } = this.swarm;
    const start = clock.now();
    for (let second = 0; second <= seconds; second++) {
      clock.advanceTo(start + second * 1_000);
      await settle();
    }
  }

  async readHistory(windowMs: number): Promise<ServiceUsageHistory> {
    const history = await readServiceUsageHistory(this.store, { service: "web", windowMs });
    if (history === undefined) throw new Error("The service does not exist");
    return history;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { monitor } of this.#agents.values()) monitor[Symbol.dispose]();
    await this.swarm[Symbol.asyncDispose]();
  }
}
