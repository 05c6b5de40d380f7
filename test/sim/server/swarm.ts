import type { EngineResponse, NodeRow, SwarmChange, TaskRow } from "../../../src/model/index.ts";
import { createOrchestrator } from "../../../src/orchestrator/index.ts";
import { hasEnded, isWanted } from "../../../src/orchestrator/plan/index.ts";
import type { OrchestratorFactory } from "../../../src/server/index.ts";
import type { SwarmView } from "../../../src/server/state/index.ts";
import { SlotInvariants } from "../../unit/orchestrator/chaos/slot-invariants.ts";
import { type Behaviour, FakeNode } from "../../unit/orchestrator/support/fake-node.ts";
import { type Answer, ask } from "../ask.ts";
import type { SimRandom } from "../engine/random.ts";
import type { Scheduler } from "../engine/scheduler.ts";
import type { Faults } from "../faults.ts";
import type { ServerPlace } from "./server-place.ts";

const USERS_EVERY_MS = 250;
const AGENT_EVERY_MS = 100;
const CALL_TIMEOUT_MS = 5_000;
/** Longer than an election, so that a server can lead again before its last term has ended. */
const MAX_CLEANUP_MS = 3_000;
const SERVICES = 4;
/** The service whose replicas have local volumes. */
const STATEFUL = "svc0";
const MOST_REPLICAS = 5;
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
  Platform: { Architecture: "x86_64", OS: "linux" },
  Resources: { NanoCPUs: 4e9, MemoryBytes: 8 * 2 ** 30 },
  Engine: { EngineVersion: "20.10.24" },
};

/**
 * The orchestrator as in earnest, on a cluster whose authority is not made: that takes threads,
 * which no seed governs.
 */
export const simOrchestrator: OrchestratorFactory = (context) => {
  const port = createOrchestrator(context);
  return {
    ...port,
    start: async (term) => {
      if (context.view().cluster === undefined) await context.write([founding()], { whole: true });
      await port.start(term);
      // Virtual time stands still while code runs, but a busy leader needs time to end its term.
      const { clock, random } = context.platform;
      term.defer(() => new Promise((resolve) => clock.after(random.int(MAX_CLEANUP_MS), resolve)));
    },
  };
};

function founding(): SwarmChange {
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
 * What somebody wants of a service: `undefined` replicas: it is removed. Where an answer never
 * came, nobody knows which of several it is.
 */
type Wish = readonly (number | undefined)[];

/**
 * People who run services on the servers' own machines, and the agents there, which only pretend to
 * have containers.
 */
export class Swarm {
  readonly #scheduler: Scheduler;
  readonly #random: SimRandom;
  readonly #places: readonly ServerPlace[];
  readonly #leader: () => ServerPlace | undefined;
  readonly #wishes = new Map<string, Wish>();
  readonly #nodes = new Map<ServerPlace, FakeNode>();
  readonly #asked = new Set<string>();
  readonly #slots = new SlotInvariants();
  #unruly = true;

  constructor(
    scheduler: Scheduler,
    random: SimRandom,
    of: { readonly places: readonly ServerPlace[]; readonly leader: () => ServerPlace | undefined },
  ) {
    this.#scheduler = scheduler;
    this.#random = random;
    this.#places = of.places;
    this.#leader = of.leader;
  }

  begin(faults: Faults): void {
    faults.every(USERS_EVERY_MS, () => void this.#wish());
    for (const place of this.#places) void this.#work(place);
  }

  /** Containers no longer die by themselves. */
  calm(): void {
    this.#unruly = false;
  }

  /** What is not as somebody wants it. `undefined`: nothing. */
  fault(): string | undefined {
    const view = this.#leader()?.state?.swarm.view();
    if (view === undefined) return "there is no leader";
    const containers = new Set([...this.#nodes.values()].flatMap(({ running }) => running));
    for (const [name, wish] of this.#wishes) {
      const id = view.idOf("services", name);
      const wanted =
        id === undefined ? undefined : (view.services.get(id)?.spec.Mode.Replicated?.Replicas ?? 1);
      if (!wish.includes(wanted))
        return `${name} is to have ${wanted ?? "no"} replicas, but somebody was told ${wish.join(" or ")}`;
      const fault = serviceFault(name, id === undefined ? [] : view.tasksOfService(id), {
        wanted: wanted ?? 0,
        containers,
      });
      if (fault !== undefined) return fault;
    }
    return strayFault(view, containers);
  }

  /** Resolves with whether the leader serves the Engine API. */
  async isServing(): Promise<boolean> {
    const leader = this.#leader();
    return (
      leader !== undefined && (await this.#request(leader, "GET /services")).output?.status === 200
    );
  }

  /**
   * Creates, scales or removes a service at any server. One at a time for each service, so that the
   * last answer tells what holds.
   */
  async #wish(): Promise<void> {
    const name = `svc${this.#random.int(SERVICES)}`;
    if (this.#asked.has(name)) return;
    this.#asked.add(name);
    const place = this.#random.pick(this.#places);
    const before = this.#wishes.get(name) ?? [undefined];
    const replicas = this.#random.chance(0.2) ? undefined : this.#random.int(MOST_REPLICAS);
    const { outcome, output } = await this.#change(place, name, replicas);
    this.#scheduler.tell(
      `${name} ${replicas ?? "removed"} at ${place.name}: ${outcome} ${output?.status ?? ""}`,
    );
    if (outcome === "ok" && output !== undefined && output.status < 300)
      this.#wishes.set(name, [replicas]);
    else if (outcome === "unknown") this.#wishes.set(name, [...new Set([...before, replicas])]);
    this.#asked.delete(name);
  }

  async #change(
    place: ServerPlace,
    name: string,
    replicas: number | undefined,
  ): Promise<Answer<EngineResponse>> {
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
    place: ServerPlace,
    line: string,
    { body, query = "" }: { readonly body?: unknown; readonly query?: string } = {},
  ): Promise<Answer<EngineResponse>> {
    const [method = "", path = ""] = line.split(" ");
    const request = { method, path, query, version: "1.41", body, node: "", registryAuth: "" };
    return this.#ask(place, async (backend) =>
      backend.call("Swarm.Request", { request, options: WRITE }),
    );
  }

  /**
   * An agent for ever: it is admitted, takes up its work, and reports. What runs in its containers
   * outlives it.
   */
  async #work(place: ServerPlace): Promise<void> {
    for (let index = 0; ; ) {
      await this.#scheduler.sleep(AGENT_EVERY_MS);
      const node = this.#nodes.get(place) ?? (await this.#admit(place));
      if (node === undefined) continue;
      const { output } = await this.#ask(place, async (backend) =>
        backend.call("Swarm.Assignments", { nodeId: node.id, options: READ }),
      );
      // Like a real agent, it never acts on assignments that are older than the last ones.
      if (output?.value.node === undefined || output.meta.index < index) continue;
      index = output.meta.index;
      const report = node.step(output.value.tasks, this.#scheduler.now);
      if (report !== undefined) this.#checkSlots();
      if (report !== undefined)
        await this.#ask(place, async (backend) =>
          backend.call("Swarm.Report", { report, options: WRITE }),
        );
    }
  }

  #checkSlots(): void {
    const view = this.#leader()?.state?.swarm.view();
    const violation = view && this.#slots.check(view, this.#nodes.values());
    if (violation !== undefined) this.#scheduler.fail("slots", violation);
  }

  async #admit(place: ServerPlace): Promise<FakeNode | undefined> {
    const admission = {
      secret: "",
      agentName: place.name,
      agentId: place.id,
      address: place.host,
      managerAddress: "",
      availability: "active",
    } as const;
    const { output } = await this.#ask(place, async (backend) =>
      backend.call("Swarm.Admit", { admission, options: WRITE }),
    );
    if (output === undefined) return undefined;
    const report = {
      nodeId: output.nodeId,
      description: { ...DESCRIPTION, Hostname: place.name },
      statuses: [],
    };
    const told = await this.#ask(place, async (backend) =>
      backend.call("Swarm.Report", { report, options: WRITE }),
    );
    if (told.output?.known !== true) return undefined;
    const node = new FakeNode(output.nodeId, this.#behaviour());
    this.#nodes.set(place, node);
    return node;
  }

  #behaviour(): Behaviour {
    const ends = (): "failed" | undefined =>
      this.#unruly && this.#random.chance(0.01) ? "failed" : undefined;
    return { startMs: 50, stopMs: 50, prepares: () => true, starts: () => true, ends };
  }

  #ask<T>(
    place: ServerPlace,
    run: (backend: NonNullable<ServerPlace["backend"]>) => Promise<T>,
  ): Promise<Answer<T>> {
    const { process, backend } = place;
    if (backend === undefined)
      return Promise.resolve({ outcome: "failed", output: undefined, error: undefined });
    return ask(this.#scheduler, {
      process,
      latencyMs: 0.2,
      timeoutMs: CALL_TIMEOUT_MS,
      run: () => run(backend),
    });
  }
}

function serviceFault(
  name: string,
  tasks: readonly TaskRow[],
  { wanted, containers }: { readonly wanted: number; readonly containers: ReadonlySet<string> },
): string | undefined {
  const active = tasks.filter((task) => isWanted(task) && !hasEnded(task));
  const slots = new Set(active.map(({ slot }) => slot));
  const running = active.filter(({ id }) => containers.has(id)).length;
  if (active.length === wanted && slots.size === wanted && running === wanted) return undefined;
  return `${name} has ${active.length} tasks in ${slots.size} slots, of which ${running} run, not ${wanted}`;
}

/** A container that runs though nobody wants it. */
function strayFault(view: SwarmView, containers: ReadonlySet<string>): string | undefined {
  for (const id of containers) {
    const task = view.tasks.get(id);
    if (task === undefined || !isWanted(task)) return `container ${id} still runs`;
  }
  return undefined;
}
