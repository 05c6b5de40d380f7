import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { NEW_LEADER_EVENT } from "../../../../../src/cluster/gossip/consul/events.ts";
import {
  type GossipService,
  type GossipTiming,
  LAN_TIMING,
  startGossip,
  WAN_TIMING,
} from "../../../../../src/cluster/gossip/index.ts";
import { subscribeToServerAvailable } from "../../../../../src/daemon/roles/local-agent.ts";
import { JobSupervisor, type Logger } from "../../../../../src/lib/platform/index.ts";
import { Scope } from "../../../../../src/lib/util/scope.ts";
import { SimDisk } from "../../../../sim/disk/disk.ts";
import { loadStorageModules } from "../../../../sim/disk/load-storage.ts";
import { SimProcess } from "../../../../sim/engine/process.ts";
import { SimRandom } from "../../../../sim/engine/random.ts";
import { Scheduler } from "../../../../sim/engine/scheduler.ts";
import { NO_FAULTS } from "../../../../sim/fault-profile.ts";
import { Links } from "../../../../sim/platform/links.ts";
import { NO_METRICS, simLog } from "../../../../sim/platform/log.ts";
import { SimInternet } from "../../../../sim/platform/network.ts";

const SIZE = 5;
const { createProcessFiles, mounts } = await loadStorageModules();

/** Runs complete gossip pools on a simulated platform. */
class World {
  readonly scheduler = new Scheduler();
  readonly random: SimRandom;
  readonly links: Links;
  readonly internet: SimInternet;
  readonly processes: SimProcess[] = [];
  readonly pools = new Map<number, GossipService>();
  readonly warnings: string[] = [];
  readonly #disks = new Map<number, SimDisk>();
  readonly #timing: GossipTiming;

  constructor(seed: number, timing: GossipTiming) {
    this.#timing = timing;
    this.random = new SimRandom(seed, "gossip");
    this.links = new Links(this.random.fork("links"), {
      ...NO_FAULTS,
      lossRate: 0.05,
      duplicateRate: 0.02,
      reorderRate: 0.1,
    });
    this.internet = new SimInternet(this.scheduler, this.links);
  }

  start(at: number): void {
    const process = new SimProcess(this.scheduler, `n${at}`, at);
    this.processes[at] = process;
    const disk = this.#disks.get(at) ?? new SimDisk(at, this.random.fork(`disk ${at}`), NO_FAULTS);
    this.#disks.set(at, disk);
    mounts.attach({ disk, process });
    const host = `10.0.0.${at + 1}`;
    const log = simLog(this.scheduler, process);
    const logger: Logger = {
      ...log.logger,
      named: () => logger,
      warn: (message) => void this.warnings.push(message),
    };
    const platform = {
      clock: process,
      random: this.random.fork(`n${at}`),
      network: this.internet.network(process, host),
      files: createProcessFiles(process),
      log: { ...log, logger },
      metrics: NO_METRICS,
      jobs: new JobSupervisor(process),
    };
    const settings = {
      name: `n${at}`,
      bind: `${host}:8301`,
      tags: new Map(),
      timing: this.#timing,
      label: "lan",
      snapshotFile: `${disk.dataDir}/serf/local.snapshot`,
    };
    void startGossip(settings, platform).then((pool) => this.pools.set(at, pool));
  }

  async until(what: string, ms: number, done: () => boolean): Promise<void> {
    await this.scheduler.run(ms, done);
    assert.ok(done(), what);
  }

  /** Returns whether all other running nodes see member `at` with this status. */
  allSee(at: number, status: string): boolean {
    return [...this.pools].every(
      ([other, pool]) => other === at || pool.member(`n${at}`)?.status === status,
    );
  }

  /** Deletes a node's files. */
  wipe(at: number): void {
    this.#disks.delete(at);
  }

  kill(at: number): void {
    this.processes[at]?.kill();
    this.pools.delete(at);
  }
}

async function createConvergedWorld(seed: number, timing = LAN_TIMING): Promise<World> {
  const world = new World(seed, timing);
  for (let at = 0; at < SIZE; at++) world.start(at);
  await world.until("all have started", 5_000, () => world.pools.size === SIZE);
  for (const pool of world.pools.values()) void pool.join(["10.0.0.1"]);
  await world.until("all members see each other", 30_000, () =>
    [...world.pools.keys()].every((at) => world.allSee(at, "alive")),
  );
  return world;
}

describe("gossip pools on a simulated platform", () => {
  it("tell an agent of a new leader whose announcement a join has dropped", async () => {
    const world = new World(1, LAN_TIMING);
    for (const at of [0, 1]) world.start(at);
    await world.until("both start", 1_000, () => world.pools.size === 2);
    const [server, lan] = [0, 1].map((at) => world.pools.get(at) ?? assert.fail());
    void server?.join(["10.0.0.2:8301"]);
    await world.scheduler.run(5_000);
    await using scope = new Scope();
    let calls = 0;
    subscribeToServerAvailable({ pools: { lan } } as never, scope, () => calls++);
    // Only the first broadcast after a pause is sent immediately.
    server?.fireEvent("other", Buffer.alloc(0));
    await world.scheduler.run(10);
    server?.fireEvent(NEW_LEADER_EVENT, Buffer.from("n0"));
    void lan?.join(["10.0.0.1:8301"]);
    await world.until("the agent syncs", 10_000, () => calls > 0);
  });

  it("warn about a stall only if the pool has other members", async () => {
    const world = new World(1, LAN_TIMING);
    for (const at of [0, 1]) world.start(at);
    await world.until("both have started", 5_000, () => world.pools.size === 2);
    world.processes[0]?.stall(60_000);
    await world.scheduler.run(61_000);
    assert.equal(world.warnings.join(), "");

    void world.pools.get(1)?.join(["10.0.0.1"]);
    await world.until("they have joined", 30_000, () => world.allSee(1, "alive"));
    world.processes[0]?.stall(2_000);
    await world.scheduler.run(3_000);
    assert.match(world.warnings.join(), /Event loop was blocked/);
  });

  for (const seed of [1, 2, 3]) {
    it(`converge, tolerate a stall and readmit a killed member from its snapshot, seed=${seed} [slow]`, async () => {
      const world = await createConvergedWorld(seed);
      const failed: string[] = [];
      for (const pool of world.pools.values())
        pool.onMember(
          ({ change, member }) => void (change === "failed" && failed.push(member.name)),
        );
      await world.scheduler.run(5_000);

      world.processes[1]?.stall(2_000);
      await world.scheduler.run(15_000);
      assert.deepEqual(failed, []);

      world.kill(2);
      await world.until("it has failed", 60_000, () => world.allSee(2, "failed"));
      world.start(2);
      await world.until("it is back", 60_000, () => world.pools.has(2) && world.allSee(2, "alive"));
      await world.until(
        "the restarted member sees all others",
        60_000,
        () =>
          world.pools
            .get(2)
            ?.members()
            .filter(({ status }) => status === "alive").length === SIZE,
      );

      const cuts = [0, 1, 2].flatMap((a) =>
        [3, 4].flatMap((b) => [
          world.links.cut(`10.0.0.${a + 1}`, `10.0.0.${b + 1}`),
          world.links.cut(`10.0.0.${b + 1}`, `10.0.0.${a + 1}`),
        ]),
      );
      await world.until("members across the partition are marked failed", 180_000, () =>
        [3, 4].every((at) => world.pools.get(0)?.member(`n${at}`)?.status === "failed"),
      );
      for (const cut of cuts) cut[Symbol.dispose]();
      await world.until("the pool converges after the partition heals", 300_000, () =>
        [0, 1, 2, 3, 4].every((at) => world.allSee(at, "alive")),
      );

      void world.pools.get(3)?.leave();
      await world.until("the departing member is marked left", 20_000, () =>
        world.allSee(3, "left"),
      );
    });
  }

  it("rejoin after a restart by contacting failed members when no live member responds", async () => {
    const world = await createConvergedWorld(9);
    for (const at of [2, 3, 4]) world.kill(at);
    await world.until("the others see it", 60_000, () =>
      [2, 3, 4].every((at) => world.allSee(at, "failed")),
    );
    for (const at of [0, 1]) world.kill(at);
    world.wipe(3);
    for (const at of [0, 3]) world.start(at);
    await world.until(
      "they meet",
      60_000,
      () => world.pools.size === 2 && world.allSee(0, "alive") && world.allSee(3, "alive"),
    );
  });

  for (const [name, timing, withinMs] of [
    ["LAN", LAN_TIMING, 2_000],
    ["WAN", WAN_TIMING, 3_500],
  ] as const)
    it(`leave a ${name} pool of ${SIZE} within ${withinMs} ms and notify all members despite packet loss [slow]`, async () => {
      let known = 0;
      for (let seed = 1; seed <= 20; seed++) {
        const world = await createConvergedWorld(seed, timing);
        const from = world.scheduler.now;
        let goneMs = Number.POSITIVE_INFINITY;
        void world.pools
          .get(3)
          ?.leave()
          .then(() => {
            goneMs = world.scheduler.now - from;
          });
        await world.until("it is gone", 20_000, () => goneMs <= withinMs);
        if (world.allSee(3, "left")) known++;
        await world.until("all members eventually see it as left", 100_000, () =>
          world.allSee(3, "left"),
        );
      }
      assert.ok(known >= 19, `the leave propagated before exit in only ${known} of 20 pools`);
    });
});
