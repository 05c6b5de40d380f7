import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { SimAgent } from "../world/agent.ts";
import type { AgentWorld } from "../world/world.ts";
import { expectWithin, runScenario } from "./scenario.ts";

/** The reads that the servers have started, and the blocking queries that each one holds. */
interface Queries {
  started: number;
  readonly held: Map<string, number>;
}

interface Storm {
  readonly world: AgentWorld;
  readonly client: SimAgent;
  /** Returns the queries that were started since all watches were in place. */
  countRepeats(): number;
  countHeld(): number;
  /** Returns the server that holds the most watches. */
  findHolder(): SimAgent;
  /** Ends the watches, and returns how many of them were answered before. */
  leave(): Promise<number>;
}

/** Runs a script while one client agent holds stale watches of the key `k`. */
function runStorm(count: number, script: (storm: Storm) => Promise<void>): Promise<void> {
  const queries: Queries = { started: 0, held: new Map() };
  return runScenario(
    {
      seed: 1,
      clients: 1,
      usesDefaults: true,
      settings: () => ({ limits: { http_max_conns_per_client: 0 } }),
      extendPlatform: ({ agent }, { metrics }) => ({
        metrics: {
          ...metrics,
          counter: (name) => ({ add: () => void (name === "rpc.query" && queries.started++) }),
          gauge: (name) => ({
            set: (held) =>
              void (name === "rpc.queries_blocking" && queries.held.set(agent.name, held)),
          }),
        },
      }),
    },
    async (world, api) => {
      const client = world.getAgent(3);
      await api.put("kv/k", "1");
      const index = (await client.http("GET", "/v1/kv/k")).headers["x-consul-index"];
      await world.scheduler.sleep(5_000);
      const countAll = (): number => [...queries.held.values()].reduce((sum, n) => sum + n, 0);
      const idle = countAll();
      const leaving = Array.from({ length: count }, () => new AbortController());
      const watches = leaving.map(({ signal }) =>
        client.http("GET", `/v1/kv/k?stale&index=${index}&wait=10m`, {
          timeoutMs: 600_000,
          signal,
        }),
      );
      await expectWithin(world, 10_000, () => countAll() - idle === count);
      const before = queries.started;
      const getHeld = ({ name }: SimAgent): number => queries.held.get(name) ?? 0;
      await script({
        world,
        client,
        countRepeats: () => queries.started - before,
        countHeld: () => countAll() - idle,
        findHolder: () =>
          world.servers.toSorted((a, b) => getHeld(b) - getHeld(a))[0] ?? assert.fail(),
        async leave() {
          for (const controller of leaving) controller.abort();
          return (await Promise.all(watches)).filter(({ status }) => status === 200).length;
        },
      });
    },
  );
}

/** The agents' own reads during a script. */
const OTHER_READS = 100;

describe("the watches of one client agent [slow]", () => {
  it("stay on a server that stalls briefly, if there are 15,000, and move once if it freezes", () =>
    runStorm(15_000, async ({ world, client, countRepeats, countHeld, findHolder, leave }) => {
      for (let stall = 0; stall < 3; stall++) {
        world.pause(findHolder(), 900);
        await world.scheduler.sleep(1_500);
      }
      assert.ok(countRepeats() < OTHER_READS, `${countRepeats()} queries`);
      const frozen = findHolder();
      world.pause(frozen, 6_000);
      await world.scheduler.sleep(7_000);
      assert.notEqual(findHolder(), frozen);
      assert.ok(countRepeats() < 15_000 + OTHER_READS, `${countRepeats()} queries`);
      assert.equal(countHeld(), 15_000);
      const startedAt = world.scheduler.now;
      assert.equal((await client.http("PUT", "/v1/kv/k", { body: "2" })).status, 200);
      assert.ok(world.scheduler.now - startedAt < 1_000);
      await expectWithin(world, 5_000, () => countHeld() === 0);
      await world.scheduler.sleep(1_000);
      assert.equal(await leave(), 15_000);
    }));

  it("move once if each server stalls on receiving them, and do not outlive their callers", () =>
    runStorm(200, async ({ world, countRepeats, countHeld, findHolder, leave }) => {
      for (let stall = 0; stall < 4; stall++) {
        world.pause(findHolder(), 1_200);
        await world.scheduler.sleep(2_000);
      }
      assert.ok(countRepeats() >= 200, `${countRepeats()} queries`);
      assert.ok(countRepeats() < 200 + OTHER_READS, `${countRepeats()} queries`);
      world.pause(findHolder(), 500);
      assert.equal(await leave(), 0);
      await expectWithin(world, 2_000, () => countHeld() === 0);
    }));
});
