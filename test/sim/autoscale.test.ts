// Runs the autoscaler and the planner in a closed loop. The load is spread over the running tasks,
// and their CPU samples drive the next scaling decision. The samples are noisy and delayed.
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { markSlowAfter } from "../support/slow.ts";
import { until } from "../support/until.ts";
import {
  buildSample,
  runSeconds,
  startAutoscaler,
} from "../unit/workloads/orchestrator/autoscale/support.ts";
import { FakeSwarm, seeded } from "../unit/workloads/orchestrator/support/fake-swarm.ts";

const SEEDS = Number(process.env["KVORUM_AUTOSCALE_SEEDS"] ?? 3);
const NODES = ["n1", "n2", "n3"];
const LIMIT_CORES = 1;
const TARGET_CORES = 0.5;
const WINDOW_SECONDS = 40;
/** How long a new task uses its full CPU limit while starting, regardless of the load. */
const STARTUP_MS = 8_000;
const SAMPLE_SECONDS = 5;
const SAMPLE_TTL_MS = 20_000;

class LoadSimulation implements AsyncDisposable {
  readonly swarm: FakeSwarm;
  /** The total demand in cores. */
  load: number;
  /** Nodes that run their tasks but send no samples. */
  readonly mute = new Set<string>();
  readonly #random: ReturnType<typeof seeded>;
  readonly #sampledAt = new Map<string, number>();
  #term: ReturnType<typeof startAutoscaler>;
  #second: number;

  constructor(seed: number) {
    this.#random = seeded(seed);
    this.#second = this.#random.int(SAMPLE_SECONDS);
    this.load = this.pick(2, 4);
    this.swarm = new FakeSwarm({ seed, behaviour: { startMs: this.pick(500, 6_000) } });
    this.swarm.addCluster();
    for (const name of NODES) this.swarm.addNode(name);
    this.swarm.addService("web", {
      Labels: {
        "kvorum.autoscale.max": "30",
        "kvorum.autoscale.cpu": "50%",
        "kvorum.autoscale.window": `${WINDOW_SECONDS}s`,
      },
      TaskTemplate: {
        ForceUpdate: 0,
        ContainerSpec: { Image: "web:1" },
        Resources: { Limits: { NanoCPUs: LIMIT_CORES * 1e9 } },
      },
      Mode: { Replicated: { Replicas: this.needed } },
    });
    this.#term = startAutoscaler(this.swarm);
  }

  get replicas(): number {
    return this.swarm.service("web").spec.Mode.Replicated?.Replicas ?? 1;
  }

  get needed(): number {
    return Math.max(1, Math.ceil(this.load / TARGET_CORES));
  }

  get summary(): string {
    return this.#term.explain(this.swarm.service("web"))?.summary ?? "";
  }

  pick(min: number, max: number): number {
    return min + ((max - min) * this.#random.int(1000)) / 1000;
  }

  /**
   * Runs the simulation for `seconds`, and returns the size of each change in the replica count.
   */
  async run(seconds: number): Promise<readonly number[]> {
    // Wait without advancing virtual time, because the autoscaler's code is loaded asynchronously
    // in real time.
    await until("the first decision", () => this.summary !== "", undefined, 1);
    const changes: number[] = [];
    for (let second = 0; second < seconds; second++) {
      const before = this.replicas;
      await runSeconds(this.swarm, 1, () => this.#sample());
      if (this.replicas !== before) changes.push(this.replicas - before);
    }
    return changes;
  }

  /** Simulates a leader change, which discards the usage samples and the autoscaler's history. */
  async changeLeader(): Promise<void> {
    await this.#term[Symbol.asyncDispose]();
    this.swarm.usage.clear();
    this.swarm.electLeader();
    this.#term = startAutoscaler(this.swarm);
  }

  /**
   * Asserts that the replica count matches the load and then stays stable. One more step toward the
   * required count is allowed, because noise can delay that step near the tolerance limit.
   */
  async assertSettled(): Promise<void> {
    const ratio = this.load / this.replicas / TARGET_CORES;
    assert(ratio < 1.15 && (ratio > 0.85 || this.replicas <= this.needed + 1), this.summary);
    const lastStep = Math.sign(this.needed - this.replicas);
    const [first, ...later] = await this.run(2 * WINDOW_SECONDS);
    assert(first === undefined || Math.sign(first) === lastStep, `changed by ${first}`);
    assert.deepEqual(later, []);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#term[Symbol.asyncDispose]();
    await this.swarm[Symbol.asyncDispose]();
  }

  #sample(): void {
    const { nodes, usage, clock, view } = this.swarm;
    const now = clock.wall();
    const share = this.load / [...nodes.values()].flatMap(({ running }) => running).length;
    this.#second++;
    for (const [at, node] of [...nodes.values()].entries()) {
      if ((this.#second + 2 * at) % SAMPLE_SECONDS !== 0 || this.mute.has(node.id)) continue;
      for (const id of node.running) {
        const isStarting = now - (view.tasks.get(id)?.status.startedAt ?? now) < STARTUP_MS;
        const cores = isStarting ? LIMIT_CORES : share * this.pick(0.95, 1.05);
        usage.set(id, buildSample(Math.min(cores, LIMIT_CORES)));
        this.#sampledAt.set(id, now);
      }
    }
    for (const [id, sample] of usage) {
      const ageMs = now - (this.#sampledAt.get(id) ?? 0);
      if (ageMs > SAMPLE_TTL_MS) usage.delete(id);
      else usage.set(id, { ...sample, ageMs });
    }
  }
}

/**
 * Defines a test of a scenario for each of several seeds. Each run starts with a service whose
 * replica count already matches its load.
 */
function simulate(title: string, scenario: (sim: LoadSimulation) => Promise<void>): void {
  for (let seed = 1; seed <= SEEDS; seed++) {
    it(`${title}, seed ${seed}${markSlowAfter(1, seed)}`, async () => {
      await using sim = new LoadSimulation(seed);
      try {
        assert.deepEqual(await sim.run(30), []);
        await scenario(sim);
      } catch (cause) {
        throw new Error(`Failed with seed ${seed}: ${sim.summary}`, { cause });
      }
    });
  }
}

function assertDirection(changes: readonly number[], sign: 1 | -1): void {
  assert.deepEqual([...new Set(changes.map(Math.sign))], [sign], `changes: ${changes}`);
}

describe("the autoscaler under simulated load", () => {
  simulate("follows a step up and a step down without reversing", async (sim) => {
    sim.load *= sim.pick(1.5, 3);
    assertDirection(await sim.run(130), 1);
    await sim.assertSettled();
    sim.load *= sim.pick(0.1, 0.6);
    assert.deepEqual(await sim.run(WINDOW_SECONDS - SAMPLE_SECONDS), []);
    assertDirection(await sim.run(2 * WINDOW_SECONDS), -1);
    await sim.assertSettled();
  });

  simulate("ignores short spikes and dips", async (sim) => {
    const base = sim.load;
    for (const [factor, seconds] of [
      [5, 4],
      [0, 25],
      [5, 4],
    ] as const) {
      sim.load = base * factor;
      assert.deepEqual(await sim.run(seconds), []);
      sim.load = base;
      assert.deepEqual(await sim.run(25), []);
    }
  });

  simulate("does not scale down between bursts that recur within the window", async (sim) => {
    const base = sim.load;
    const changes: number[] = [];
    for (let burst = 0; burst < 5; burst++) {
      sim.load = base * 2;
      changes.push(...(await sim.run(25)));
      sim.load = base / 4;
      changes.push(...(await sim.run(20)));
    }
    assertDirection(changes, 1);
  });

  simulate("keeps the count while a lost node's tasks are replaced", async (sim) => {
    sim.swarm.nodes.get("n1")?.die();
    assert.deepEqual(await sim.run(Math.round(sim.pick(3, 8))), []);
    sim.swarm.setMemberStatus("n1", "failed");
    assert.deepEqual(await sim.run(90), []);
    assert.equal(sim.swarm.running("web").length, sim.replicas);
    await sim.assertSettled();
  });

  simulate("does not scale down while a node sends no samples", async (sim) => {
    sim.mute.add("n2");
    sim.load /= 5;
    assert.deepEqual(await sim.run(2 * WINDOW_SECONDS), []);
    assert.match(sim.summary, /usage data is missing/);
    sim.mute.clear();
    assertDirection(await sim.run(2 * WINDOW_SECONDS), -1);
    await sim.assertSettled();
  });

  simulate("observes a whole window after each leader change", async (sim) => {
    sim.load /= 5;
    for (let term = 0; term < 3; term++) {
      assert.deepEqual(await sim.run(WINDOW_SECONDS - 10), []);
      await sim.changeLeader();
    }
    assert.deepEqual(await sim.run(WINDOW_SECONDS - 1), []);
    assertDirection(await sim.run(WINDOW_SECONDS), -1);
    await sim.assertSettled();
  });

  simulate("does not mistake the startup cost of a rollout for load", async (sim) => {
    sim.swarm.setImage("web", "web:2");
    assert.deepEqual(await sim.run(150), []);
    assert.equal(sim.swarm.service("web").updateStatus?.state, "completed");
  });

  simulate("scales up during a rollout without disturbing it or its rollback", async (sim) => {
    sim.swarm.setService("web", {
      UpdateConfig: { Parallelism: 1, Delay: 20e9, MaxFailureRatio: 0, Order: "stop-first" },
    });
    sim.swarm.setImage("web", "web:2");
    await sim.run(2);
    const before = sim.swarm.service("web");
    sim.load *= 2;
    assertDirection(await sim.run(50), 1);
    const after = sim.swarm.service("web");
    assert.equal(after.updateStatus?.state, "updating");
    for (const field of [
      "updateStatus",
      "previousSpec",
      "versions",
      "specIndex",
      "changedOn",
    ] as const)
      assert.deepEqual(after[field], before[field], field);
    assert.equal(after.lastAutoscale?.to, sim.replicas);
  });
});
