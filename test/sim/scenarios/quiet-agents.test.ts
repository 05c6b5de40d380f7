import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { SimAgent } from "../world/agent.ts";
import type { AgentWorld } from "../world/world.ts";
import { expectWithin, runScenario } from "./scenario.ts";

interface QuietCluster {
  readonly world: AgentWorld;
  /** Returns the calls that the servers have received so far. */
  countCalls(): number;
  /** Returns the server that has started the client's watch most recently. */
  findHolder(): SimAgent;
}

/** Runs a script while a client agent does nothing but hold stale watches of the key `k`. */
function runWithWatch(script: (cluster: QuietCluster) => Promise<void>): Promise<void> {
  const watchCount = 20;
  const held = new Map<string, { readonly count: number; readonly order: number }>();
  let calls = 0;
  let order = 0;
  return runScenario(
    {
      seed: 1,
      clients: 1,
      usesDefaults: true,
      extendPlatform: ({ agent }, { metrics }) => ({
        metrics: {
          ...metrics,
          counter: (name) => ({ add: () => void (name === "rpc.request" && calls++) }),
          gauge: (name) => ({
            set(count) {
              if (name === "rpc.queries_blocking") held.set(agent.name, { count, order: ++order });
            },
          }),
        },
      }),
    },
    async (world, api) => {
      const client = world.getAgent(3);
      await api.put("kv/k", "1");
      const index = (await client.http("GET", "/v1/kv/k")).headers["x-consul-index"];
      const path = `/v1/kv/k?stale&index=${index}&wait=10m`;
      const watches = Array.from({ length: watchCount }, () =>
        client.http("GET", path, { timeoutMs: 600_000 }),
      );
      await world.scheduler.sleep(10_000);
      const getOrder = ({ name }: SimAgent): number => {
        const gauge = held.get(name);
        return gauge !== undefined && gauge.count >= watchCount ? gauge.order : 0;
      };
      await script({
        world,
        countCalls: () => calls,
        findHolder: () =>
          world.servers.toSorted((a, b) => getOrder(b) - getOrder(a))[0] ?? assert.fail(),
      });
      await api.put("kv/k", "2");
      for (const { status } of await Promise.all(watches)) assert.equal(status, 200);
    },
  );
}

describe("a client agent that holds watches [slow]", () => {
  it("does not probe its server", () =>
    runWithWatch(async ({ world, countCalls }) => {
      const before = countCalls();
      await world.scheduler.sleep(30_000);
      // Probes would add 66 to the servers' own calls, of which autopilot makes 30.
      const calls = countCalls() - before;
      assert.ok(calls < 66, `${calls} calls`);
    }));

  it("does not renew the lease of an answer that it serves every second", () =>
    runWithWatch(async ({ world, countCalls }) => {
      const lookUpFor = async (seconds: number): Promise<void> => {
        for (let second = 0; second < seconds; second++, await world.scheduler.sleep(1_000))
          assert.equal(
            (await world.getAgent(3).http("GET", "/v1/catalog/nodes?stale")).status,
            200,
          );
      };
      await lookUpFor(5);
      const before = countCalls();
      await lookUpFor(30);
      // Renewals would add 30.
      const calls = countCalls() - before;
      assert.ok(calls < 55, `${calls} calls`);
    }));

  const freeze = async (world: AgentWorld, server: SimAgent): Promise<void> =>
    void world.pause(server, 2_000);
  const cutOff = async (world: AgentWorld, server: SimAgent): Promise<void> => {
    using _partition = world.partition([server], world.servers);
    await world.scheduler.sleep(2_000);
  };
  for (const [fault, inject, limitMs] of [
    ["freezes", freeze, 900],
    ["is cut off from the other servers", cutOff, 1_100],
  ] as const)
    it(`moves them within ${limitMs} ms if a follower ${fault}, whenever that happens`, () =>
      runWithWatch(async ({ world, findHolder }) => {
        for (let phaseMs = 0; phaseMs < 1_000; phaseMs += 110) {
          const holder = findHolder();
          if (holder === world.leader()) {
            await holder.http("POST", "/v1/operator/raft/transfer-leader");
            await world.scheduler.sleep(2_000);
          }
          await world.scheduler.sleep(1_000 - (world.scheduler.now % 1_000) + phaseMs);
          const injected = inject(world, holder);
          await expectWithin(world, limitMs, () => findHolder() !== holder);
          await injected;
          await world.scheduler.sleep(12_000);
        }
      }));

  it("moves them from a server whose packets are delayed a little more each second", () =>
    runWithWatch(async ({ world, findHolder }) => {
      const holder = findHolder();
      const { impairments } = world.internet.links;
      for (let delayMs = 20; delayMs <= 240; delayMs += 20) {
        impairments.set(holder.host, { lossRate: 0, delayMs });
        await world.scheduler.sleep(1_000);
      }
      assert.notEqual(findHolder(), holder);
      impairments.delete(holder.host);
    }));
});
