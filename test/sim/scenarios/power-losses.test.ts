import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { SimRandom } from "../engine/random.ts";
import type { SimAgent } from "../world/agent.ts";
import type { AgentWorld } from "../world/world.ts";
import { expectWithin, runScenario } from "./scenario.ts";

const PATH = "/v1/kv/group1/key1";
const RECOVERS_WITHIN_MS = 60_000;
/** Reaches from the start of a snapshot to beyond the compaction that follows it. */
const SYNCS_PER_SNAPSHOT = 12;

/** Writes ascending numbers to one key, so that any older value reveals a lost write. */
class Counter {
  readonly #world: AgentWorld;
  #sent = 0;
  #acknowledged = 0;

  constructor(world: AgentWorld) {
    this.#world = world;
  }

  async write(via: SimAgent): Promise<boolean> {
    const value = ++this.#sent;
    const { status } = await via.http("PUT", PATH, { body: String(value), timeoutMs: 1_000 });
    if (status === 200) this.#acknowledged = value;
    return status === 200;
  }

  /** Starts all servers, reads the key through each, and returns the leader. */
  async recover(): Promise<SimAgent> {
    const world = this.#world;
    for (const agent of world.agents) agent.start();
    for (const agent of world.agents) {
      let value = 0;
      const read = async (): Promise<boolean> => {
        const { status, text } = await agent.http("GET", `${PATH}?raw&consistent`);
        value = Number(text);
        return status === 200 || status === 404;
      };
      assert.ok(await world.until(read, RECOVERS_WITHIN_MS), `${agent.name} does not answer`);
      const isCurrent = value >= this.#acknowledged && value <= this.#sent;
      assert.ok(isCurrent, `read ${value} after ${this.#acknowledged} was acknowledged`);
    }
    return world.leader() ?? assert.fail("there is no leader");
  }
}

/** Cuts the power of `victims` during a sync of the first one, after `syncs` have succeeded. */
function cutPowerAfter(syncs: number, victims: readonly SimAgent[]): void {
  const { disk } = victims[0] ?? assert.fail();
  let remaining = syncs;
  disk.onOperation = (kind) => {
    if (kind === "sync" && remaining-- === 0) for (const victim of victims) victim.crash(true);
  };
}

for (const featureNames of [[], ["encryption"]]) {
  const run = (script: (world: AgentWorld, counter: Counter) => Promise<void>): Promise<void> => {
    const settings = () => ({
      raft_trailing_logs: 2,
      performance: { raft_multiplier: 1 },
      autopilot: { cleanup_dead_servers: false },
    });
    const options = { seed: 1, clients: 0, featureNames, settings };
    return runScenario(options, (world) => script(world, new Counter(world)));
  };
  const storage = featureNames.length === 0 ? "plain" : "encrypted";

  describe(`three servers with ${storage} storage lose no acknowledged write`, () => {
    it("if all lose power right after the acknowledgment [slow]", () =>
      run(async (world, counter) => {
        for (const agent of world.agents) {
          assert.ok(await counter.write(agent));
          for (const victim of world.agents) victim.crash(true);
          await counter.recover();
        }
      }));

    it("if one, two or all lose power during a write [slow]", () =>
      run(async (world, counter) => {
        const random = new SimRandom(1);
        let leader = await counter.recover();
        for (const count of [1, 2, 3, 1, 2, 3]) {
          const followers = world.agents.filter((agent) => agent !== leader);
          assert.ok(await counter.write(leader));
          cutPowerAfter(random.int(5), [leader, ...followers].slice(0, count));
          while (leader.run !== undefined) await counter.write(leader);
          leader = await counter.recover();
        }
      }));

    it("if all lose power at any step of a snapshot and its compaction [slow]", () =>
      run(async (world, counter) => {
        let leader = await counter.recover();
        let finished = 0;
        for (let syncs = 0; syncs < SYNCS_PER_SNAPSHOT; syncs++) {
          for (const agent of world.agents) assert.ok(await counter.write(agent));
          cutPowerAfter(syncs, world.agents);
          const snapshots = world.agents.map(({ server }) => server?.raft.snapshotNow());
          const before = finished;
          world.spawn(
            "snapshot",
            Promise.all(snapshots).then(() => finished++),
          );
          await expectWithin(world, RECOVERS_WITHIN_MS, () => !leader.run || finished > before);
          while (leader.run !== undefined) await counter.write(leader);
          leader = await counter.recover();
        }
        assert.ok(finished > 0 && finished < SYNCS_PER_SNAPSHOT, `${finished} snapshots finished`);
      }));
  });
}
