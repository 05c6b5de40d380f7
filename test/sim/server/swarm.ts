import { createEngineAdapter } from "../../../src/api/docker/swarm/index.ts";
import type {
  EngineResponse,
  NodeRow,
  TaskRow,
  WorkloadChange,
} from "../../../src/model/workload/index.ts";
import { createOrchestrator } from "../../../src/orchestrator/index.ts";
import { isTaskTerminal, shouldTaskRun } from "../../../src/orchestrator/plan/index.ts";
import type { OrchestratorFactory } from "../../../src/server/index.ts";
import type { WorkloadStateView } from "../../../src/server/state/index.ts";
import { findModelViolation } from "../../unit/orchestrator/chaos/model-invariants.ts";
import {
  buildModelServices,
  completeJobs,
  findUnconvergedService,
  MODEL_VOLUMES,
} from "../../unit/orchestrator/chaos/model-services.ts";
import { SlotInvariants } from "../../unit/orchestrator/chaos/slot-invariants.ts";
import { type Behaviour, FakeNode } from "../../unit/orchestrator/support/fake-node.ts";
import type { SimRandom } from "../engine/random.ts";
import type { Scheduler } from "../engine/scheduler.ts";
import type { FaultInjector } from "../faults.ts";
import { type SimCallResult, simulateCall } from "../simulate-call.ts";
import type { SimServer } from "./sim-server.ts";

const USERS_EVERY_MS = 250;
const DEPLOY_EVERY_MS = 3_000;
const MODEL_SERVICES = buildModelServices("").map(({ Name }) => Name);
const AGENT_EVERY_MS = 100;
const CALL_TIMEOUT_MS = 5_000;
/**
 * The maximum time that a former leader takes to clean up. This is longer than an election, so a
 * server can be re-elected while it is still cleaning up after its previous term.
 */
const MAX_CLEANUP_MS = 3_000;
const SERVICES = 4;
/** The service whose replicas have local volumes. */
const STATEFUL = "svc0";
const MAX_REPLICAS = 5;
const WRITE = { datacenter: "", token: "" };
const READ = {
  ...WRITE,
  consistency: "stale",
  maxStaleMs: undefined,
  minIndex: 0,
  maxWaitMs: 0,
  filter: "",
} as const;
const DESCRIPTION: NonNullable<NodeRow["description"]> = {
  Hostname: "",
  FeatureLevel: 1,
  Platform: { Architecture: "x86_64", OS: "linux" },
  Resources: { NanoCPUs: 4e9, MemoryBytes: 8 * 2 ** 30 },
  Engine: { EngineVersion: "20.10.24" },
};

/**
 * Wraps the production orchestrator so that it does not create a CA. Key generation uses threads
 * and is not deterministic.
 */
export const simOrchestrator: OrchestratorFactory = (context) => {
  const port = createOrchestrator(context, {}, createEngineAdapter);
  return {
    ...port,
    start: async (term) => {
      if (context.view().cluster === undefined)
        await context.write([buildBootstrapChange()], { atomic: true });
      await port.start(term);
      // Delay the cleanup to simulate a busy leader. Without a delay, cleanup would take no virtual
      // time.
      const { clock, random } = context.platform;
      term.defer(() => new Promise((resolve) => clock.after(random.int(MAX_CLEANUP_MS), resolve)));
    },
  };
};

function buildBootstrapChange(): WorkloadChange {
  const spec = {
    Name: "default",
    Labels: {},
    Orchestration: { TaskHistoryRetentionLimit: 2 },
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
    joinSecrets: { worker: "w", manager: "m" },
    authority: { certificate: "", key: "" },
    unlockKey: "",
  };
  const pools = { defaultAddressPools: ["10.0.0.0/8"], subnetSize: 24, dataPathPort: 4789 };
  return { table: "clusters", seen: 0, put: { id: "cluster", spec, ...secrets, ...pools } };
}

/**
 * The replica counts that a service might currently have. `undefined` stands for a removed service.
 * Each request with an unknown outcome adds its replica count to the list.
 */
type PossibleReplicas = readonly (number | undefined)[];

/** Simulates users who manage services, and agents that run fake containers on the servers. */
export class SwarmWorkload {
  readonly #scheduler: Scheduler;
  readonly #random: SimRandom;
  readonly #servers: readonly SimServer[];
  readonly #leader: () => SimServer | undefined;
  readonly #expected = new Map<string, PossibleReplicas>();
  readonly #nodes = new Map<SimServer, FakeNode>();
  readonly #pending = new Set<string>();
  readonly #slots = new SlotInvariants();
  #injectFailures = true;

  constructor(
    scheduler: Scheduler,
    random: SimRandom,
    of: { readonly places: readonly SimServer[]; readonly leader: () => SimServer | undefined },
  ) {
    this.#scheduler = scheduler;
    this.#random = random;
    this.#servers = of.places;
    this.#leader = of.leader;
  }

  begin(faults: FaultInjector): void {
    faults.every(USERS_EVERY_MS, () => void this.#changeRandomService());
    faults.every(DEPLOY_EVERY_MS, () => void this.#deployModelServices());
    for (const place of this.#servers) void this.#work(place);
  }

  /** Stops random container failures. */
  calm(): void {
    this.#injectFailures = false;
  }

  /** Returns a mismatch between the desired and actual state, or `undefined`. */
  fault(): string | undefined {
    const view = this.#leader()?.state?.workloads.view();
    if (view === undefined) return "there is no leader";
    const containers = new Set([...this.#nodes.values()].flatMap(({ running }) => running));
    for (const [name, wish] of this.#expected) {
      const id = view.idOf("services", name);
      const wanted =
        id === undefined ? undefined : (view.services.get(id)?.spec.Mode.Replicated?.Replicas ?? 1);
      if (!wish.includes(wanted))
        return `${name} is to have ${wanted ?? "no"} replicas, but clients expect ${wish.join(" or ")}`;
      const findViolation = findServiceViolation(
        name,
        id === undefined ? [] : view.tasksOfService(id),
        {
          wanted: wanted ?? 0,
          containers,
        },
      );
      if (findViolation !== undefined) return findViolation;
    }
    return findUnconvergedService(view, MODEL_SERVICES) ?? findStrayContainer(view, containers);
  }

  /** Resolves with whether the leader serves the Engine API. */
  async isServing(): Promise<boolean> {
    const leader = this.#leader();
    return (
      leader !== undefined && (await this.#request(leader, "GET /services")).output?.status === 200
    );
  }

  /**
   * Creates, scales or removes a service through a random server. Changes to one service are
   * serialized, so the last response determines the expected state.
   */
  async #changeRandomService(): Promise<void> {
    const name = `svc${this.#random.int(SERVICES)}`;
    if (this.#pending.has(name)) return;
    this.#pending.add(name);
    const place = this.#random.pick(this.#servers);
    const before = this.#expected.get(name) ?? [undefined];
    const replicas = this.#random.chance(0.2) ? undefined : this.#random.int(MAX_REPLICAS);
    const { outcome, output } = await this.#change(place, name, replicas);
    this.#scheduler.trace(
      `${name} ${replicas ?? "removed"} at ${place.name}: ${outcome} ${output?.status ?? ""}`,
    );
    if (outcome === "ok" && output !== undefined && output.status < 300)
      this.#expected.set(name, [replicas]);
    else if (outcome === "unknown") this.#expected.set(name, [...new Set([...before, replicas])]);
    this.#pending.delete(name);
  }

  /**
   * Deploys the services that use update budgets, stable identities and volume objects, with a
   * random image version.
   */
  async #deployModelServices(): Promise<void> {
    const apply = {
      volumes: MODEL_VOLUMES.map((Name) => ({ Name, Labels: {} })),
      services: buildModelServices(`app:${this.#random.int(3)}`),
    };
    const { outcome } = await this.#call(this.#random.pick(this.#servers), async (backend) =>
      backend.call("Workload.Apply", { apply, options: WRITE }),
    );
    this.#scheduler.trace(`deployed the model services: ${outcome}`);
  }

  async #change(
    place: SimServer,
    name: string,
    replicas: number | undefined,
  ): Promise<SimCallResult<EngineResponse>> {
    if (replicas === undefined) return this.#request(place, `DELETE /services/${name}`);
    const Mounts =
      name === STATEFUL ? [{ Type: "volume", Source: "data-{{.Task.Slot}}", Target: "/data" }] : [];
    const spec = {
      Name: name,
      TaskTemplate: { ContainerSpec: { Image: "app:1", Mounts }, RestartPolicy: { Delay: 0 } },
      Mode: { Replicated: { Replicas: replicas } },
    };
    const found = await this.#request(place, `GET /services/${name}`);
    const version = (
      found.output?.body as { readonly Version?: { readonly Index: number } } | undefined
    )?.Version?.Index;
    return version === undefined
      ? this.#request(place, "POST /services/create", { body: spec })
      : this.#request(place, `POST /services/${name}/update`, {
          body: spec,
          query: `version=${version}`,
        });
  }

  #request(
    place: SimServer,
    line: string,
    { body, query = "" }: { readonly body?: unknown; readonly query?: string } = {},
  ): Promise<SimCallResult<EngineResponse>> {
    const [method = "", path = ""] = line.split(" ");
    const request = { method, path, query, version: "1.41", body, node: "", registryAuth: "" };
    return this.#call(place, async (backend) =>
      backend.call("Swarm.Request", { request, options: WRITE }),
    );
  }

  /**
   * Runs an agent loop: joins, fetches assignments and reports status. Its containers survive
   * server restarts.
   */
  async #work(place: SimServer): Promise<void> {
    for (let index = 0; ; ) {
      await this.#scheduler.sleep(AGENT_EVERY_MS);
      const node = this.#nodes.get(place) ?? (await this.#admit(place));
      if (node === undefined) continue;
      const { output } = await this.#call(place, async (backend) =>
        backend.call("Swarm.Assignments", { nodeId: node.id, options: READ }),
      );
      // Ignore assignments that are older than the last ones received, as a real agent does.
      if (output?.value.node === undefined || output.meta.index < index) continue;
      index = output.meta.index;
      const report = node.step(output.value.tasks, this.#scheduler.now);
      if (report !== undefined) this.#checkSlots();
      if (report !== undefined)
        await this.#call(place, async (backend) =>
          backend.call("Swarm.Report", { report, options: WRITE }),
        );
    }
  }

  #checkSlots(): void {
    const view = this.#leader()?.state?.workloads.view();
    const violation =
      view && (this.#slots.check(view, this.#nodes.values()) ?? findModelViolation(view));
    if (violation !== undefined) this.#scheduler.fail("slots", violation);
  }

  async #admit(place: SimServer): Promise<FakeNode | undefined> {
    const admission = {
      secret: "",
      agentName: place.name,
      agentId: place.id,
      address: place.host,
      managerAddress: "",
      availability: "active",
    } as const;
    const { output } = await this.#call(place, async (backend) =>
      backend.call("Swarm.Admit", { admission, options: WRITE }),
    );
    if (output === undefined) return undefined;
    const report = {
      nodeId: output.nodeId,
      description: { ...DESCRIPTION, Hostname: place.name },
      statuses: [],
    };
    const response = await this.#call(place, async (backend) =>
      backend.call("Swarm.Report", { report, options: WRITE }),
    );
    if (response.output?.known !== true) return undefined;
    const node = new FakeNode(output.nodeId, this.#behaviour());
    this.#nodes.set(place, node);
    return node;
  }

  #behaviour(): Behaviour {
    const ends = (): "failed" | undefined =>
      this.#injectFailures && this.#random.chance(0.01) ? "failed" : undefined;
    return {
      startMs: 50,
      stopMs: 50,
      prepares: () => true,
      starts: () => true,
      ends: completeJobs(200, ends),
      ready: (_task, ranMs) => ranMs >= 100,
    };
  }

  #call<T>(
    place: SimServer,
    run: (backend: NonNullable<SimServer["backend"]>) => Promise<T>,
  ): Promise<SimCallResult<T>> {
    const { process, backend } = place;
    if (backend === undefined)
      return Promise.resolve({ outcome: "failed", output: undefined, error: undefined });
    return simulateCall(this.#scheduler, {
      process,
      latencyMs: 0.2,
      timeoutMs: CALL_TIMEOUT_MS,
      run: () => run(backend),
    });
  }
}

function findServiceViolation(
  name: string,
  tasks: readonly TaskRow[],
  { wanted, containers }: { readonly wanted: number; readonly containers: ReadonlySet<string> },
): string | undefined {
  const active = tasks.filter((task) => shouldTaskRun(task) && !isTaskTerminal(task));
  const slots = new Set(active.map(({ slot }) => slot));
  const running = active.filter(({ id }) => containers.has(id)).length;
  if (active.length === wanted && slots.size === wanted && running === wanted) return undefined;
  return `${name} has ${active.length} tasks in ${slots.size} slots, of which ${running} run, not ${wanted}`;
}

/** Finds a running container that has no desired task. */
function findStrayContainer(
  view: WorkloadStateView,
  containers: ReadonlySet<string>,
): string | undefined {
  for (const id of containers) {
    const task = view.tasks.get(id);
    if (task === undefined || !shouldTaskRun(task)) return `container ${id} still runs`;
  }
  return undefined;
}
