import assert from "node:assert/strict";
import { createCa } from "../../../../../src/lib/pki/index.ts";
import type { Clock, MonotonicMs } from "../../../../../src/lib/platform/index.ts";
import type { FrozenTree } from "../../../../../src/lib/util/collections/cow-tree.ts";
import { Scope } from "../../../../../src/lib/util/scope.ts";
import {
  type EngineResponse,
  type TaskSpec,
  WORKLOAD_TABLES,
  type WorkloadChange,
} from "../../../../../src/model/workload/index.ts";
import type { OrchestratorContext, OrchestratorService } from "../../../../../src/server/index.ts";
import type { WorkloadStateView } from "../../../../../src/server/state/index.ts";
import { createEngineAdapter } from "../../../../../src/workloads/api/docker/swarm/index.ts";
import { createOrchestrator } from "../../../../../src/workloads/orchestrator/index.ts";
import { callMethod, sendEngineWrite } from "./call.ts";
import { FakeSwarm } from "./fake-swarm.ts";

/**
 * The time that the leader's clock charges for reading a row, so that a time slice has 50 reads.
 */
const READ_MS = 0.1;

/**
 * A swarm whose leader runs the whole orchestrator on a store that counts the rows that it reads.
 * Each application is a running service with an endpoint, a route, a secret, a config and a volume,
 * and a service that no node accepts.
 */
export class MeteredSwarm implements AsyncDisposable {
  readonly swarm = new FakeSwarm();
  reads = 0;
  /** The most rows that were read without a turn of the event loop. */
  longestRun = 0;
  #run = 0;
  #term = new Scope();
  #leader: OrchestratorService | undefined;

  static async create(applications: number): Promise<MeteredSwarm> {
    const metered = new MeteredSwarm();
    const { swarm } = metered;
    swarm.addCluster();
    const { cluster } = swarm.view;
    assert(cluster !== undefined);
    const put = { ...cluster, authority: await createCa("test", swarm.clock.wall()) };
    swarm.write([{ table: "clusters", seen: undefined, put }]);
    for (let node = 1; node <= 5; node++) swarm.addNode(`n${node}`);
    for (let app = 0; app < applications; app++) addApplication(swarm, `app${app}`, 10_000 + app);
    await swarm.run(600);
    // Stop the unmetered controllers.
    await swarm[Symbol.asyncDispose]();
    return metered;
  }

  get leader(): OrchestratorService {
    if (this.#leader === undefined) throw new Error("no leader was elected");
    return this.#leader;
  }

  /** Starts a new leader, to which a node listens for routing changes. */
  async elect(): Promise<void> {
    await this.#term[Symbol.asyncDispose]();
    this.#term = new Scope((_name, error) => {
      throw error;
    });
    const leader = createOrchestrator(this.#createContext(), {}, createEngineAdapter);
    this.#leader = leader;
    await leader.start(this.#term);
    void this.#pollRouting(leader, this.#term);
  }

  /** Returns the number of rows that the leader reads for `work` and for its consequences. */
  async measure(work: () => unknown): Promise<number> {
    const before = this.reads;
    this.longestRun = 0;
    await work();
    for (let round = 0; round < 2; round++) {
      await this.#waitUntilIdle();
      await this.swarm.run(300);
    }
    await this.#waitUntilIdle();
    return this.reads - before;
  }

  request(line: string, body?: unknown): Promise<EngineResponse> {
    const [method = "", path = "", query = ""] = line.split(/[ ?]/);
    const defaults = { version: "1.52", node: "n1", registryAuth: "" };
    const request = { method, path, query, body, ...defaults };
    return method === "GET"
      ? callMethod(this.leader, "Swarm.Request", { request })
      : sendEngineWrite(this.leader, request, this.swarm.clock);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#term[Symbol.asyncDispose]();
  }

  async #waitUntilIdle(): Promise<void> {
    for (let idleTurns = 0; idleTurns < 5; ) {
      const before = this.reads;
      await new Promise(setImmediate);
      idleTurns = this.reads === before ? idleTurns + 1 : 0;
    }
  }

  async #pollRouting(leader: OrchestratorService, term: Scope): Promise<void> {
    const request = { nodeId: "n1", busy: [], waitMs: 60_000 };
    try {
      for (let seen = ""; ; )
        ({ seen } = await callMethod(leader, "Swarm.Traffic", { ...request, seen }));
    } catch (error) {
      if (!term.closed) throw error;
    }
  }

  #count(rows: number): void {
    if (this.#run === 0 && rows > 0) setImmediate(() => (this.#run = 0));
    this.reads += rows;
    this.#run += rows;
    this.longestRun = Math.max(this.longestRun, this.#run);
  }

  #createContext(): OrchestratorContext {
    const { context, clock: manual } = this.swarm;
    const clock: Clock = {
      now: () => (manual.now() + this.reads * READ_MS) as MonotonicMs,
      wall: () => manual.wall(),
      after: (ms, run) => manual.after(ms, run),
      soon: (run) => void setImmediate(run),
    };
    const view = (): WorkloadStateView => meterView(context.view(), (rows) => this.#count(rows));
    return { ...context, platform: { ...context.platform, clock }, view };
  }
}

/** Wraps every table and index of a view. */
export function meterView(
  view: WorkloadStateView,
  count: (rows: number) => void,
): WorkloadStateView {
  const members = Object.entries(view).map(([name, member]: [string, unknown]) => {
    if (WORKLOAD_TABLES.some((table) => table === name))
      return [name, meterTree(member as FrozenTree<unknown>, count)];
    if (typeof member !== "function") return [name, member];
    const lookUp = (...args: readonly unknown[]): unknown => {
      const found: unknown = member(...args);
      count(Array.isArray(found) ? Math.max(1, found.length) : 1);
      return found;
    };
    return [name, lookUp];
  });
  return Object.fromEntries(members);
}

function meterTree<Row>(tree: FrozenTree<Row>, count: (rows: number) => void): FrozenTree<Row> {
  return {
    ...tree,
    get(key) {
      count(1);
      return tree.get(key);
    },
    *entries(from, to) {
      for (const entry of tree.entries(from, to)) {
        count(1);
        yield entry;
      }
    },
  };
}

export function buildTaskSpec(app: string): TaskSpec {
  const Labels = { tier: "web", app };
  return { ForceUpdate: 0, Namespace: "shop", Labels, ContainerSpec: { Image: "web" } };
}

function addApplication(swarm: FakeSwarm, name: string, port: number): void {
  const TaskTemplate = buildTaskSpec(name);
  const Ports = [{ Protocol: "tcp", TargetPort: 80, PublishedPort: port }] as const;
  swarm.addService(name, { TaskTemplate, EndpointSpec: { Ports } });
  const Placement = { Constraints: ["node.labels.disk==none"] };
  swarm.addService(`${name}-pending`, { TaskTemplate: { ForceUpdate: 0, Placement } });
  const named = { Name: name, Labels: {} };
  const Backend = { Kind: "endpoint", Name: name, Port: 80 } as const;
  const specs = {
    endpoints: {
      ...named,
      Namespace: "shop",
      Selector: TaskTemplate.Labels,
      Ports: [{ Protocol: "tcp", Port: 80, TargetPort: 80 }],
    },
    routes: { ...named, Rules: [{ Host: `${name}.test`, Path: "/", Match: "prefix", Backend }] },
    secrets: { ...named, Data: "YQ==" },
    configs: { ...named, Data: "YQ==" },
    volumes: named,
  };
  swarm.write(
    Object.entries(specs).map(
      ([table, spec]) => ({ table, seen: 0, put: { id: name, spec } }) as WorkloadChange,
    ),
  );
}
