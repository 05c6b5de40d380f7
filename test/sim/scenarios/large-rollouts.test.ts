import assert from "node:assert/strict";
import { it } from "node:test";
import type { ConsumerList } from "../../../src/lib/util/consumers.ts";
import { MAX_CONSUMERS_PER_AGENT } from "../../../src/model/index.ts";
import { waitForWarmUp } from "./consumer-warm-up.ts";
import { runScenario } from "./scenario.ts";

const CONSUMERS = 1_000;
const CLIENTS = 24;
const SETTINGS = {
  // The consumers of all machines connect from one address in the simulation.
  limits: { http_max_conns_per_client: 0 },
  // Coordinates are the only periodic Raft writes.
  disable_coordinates: true,
};

it("1,000 consumers take a good change in growing batches, and one takes a bad one [slow]", (t) =>
  runScenario(
    { seed: 1, clients: CLIENTS, usesDefaults: true, settings: () => SETTINGS },
    async (world, api, { ConsumerTracker, Fleet }) => {
      const { scheduler } = world;
      const { mock: reports } = t.mock.method(ConsumerTracker.prototype, "report");
      // The first client is full, and the others share the rest.
      const agents = Array.from({ length: CONSUMERS }, (_, at) =>
        world.getAgent(at < MAX_CONSUMERS_PER_AGENT ? 3 : 4 + (at % (CLIENTS - 1))),
      );
      const fleet = new Fleet(world, api.random, { name: "shop", agents, token: "" });
      const getLeader = () => world.leader() ?? assert.fail("There is no leader");
      const getAppliedIndex = (): number | undefined =>
        getLeader().server?.raft.status().appliedIndex;
      const countRunning = (release: string): number =>
        fleet.instances.filter(({ program }) => program?.release === release).length;
      const waitUntil = async (isDone: () => boolean): Promise<void> => {
        const hasEnded = (): boolean => fleet.rules.violation !== undefined || isDone();
        assert.ok(await world.until(hasEnded, 300_000), fleet.findUnsettled());
        assert.equal(fleet.rules.violation, undefined);
      };
      const publish = async (kind: "good" | "late-crash") => {
        const body = fleet.createDocument(kind);
        assert.equal((await getLeader().http("PUT", `/v1/kv/${fleet.key}`, { body })).status, 200);
        fleet.readStore();
        reports.resetCalls();
        return { atMs: scheduler.now, index: getAppliedIndex() };
      };
      const describeCost = ({ atMs }: { readonly atMs: number }): string =>
        `${Math.round((scheduler.now - atMs) / 1_000)} s and ${reports.callCount()} reports`;
      await publish("good");
      await waitForWarmUp(world);
      await fleet.start();

      fleet.onRestart = () => {
        const down = fleet.live.filter(({ program }) => program?.isDownForChange);
        const updated = fleet.live.filter(
          ({ program }) => program?.release === fleet.stored && !program.isDownForChange,
        );
        if (down.length > Math.max(1, updated.length))
          scheduler.fail("batches", `${down.length} are down, and ${updated.length} updated`);
      };
      const good = await publish("good");
      await waitUntil(() => countRunning(fleet.stored) >= 100);
      assert.equal(getAppliedIndex(), good.index);
      getLeader().crash(true);
      await waitUntil(() => fleet.findUnsettled() === undefined);
      assert.equal(countRunning(fleet.stored), CONSUMERS);
      assert.ok(fleet.rules.maxDown > CONSUMERS / 8, `${fleet.rules.maxDown} at most were down`);
      t.diagnostic(`The good change took ${describeCost(good)}, ${fleet.rules.maxDown} at a time`);

      const working = fleet.stored;
      const bad = await publish("late-crash");
      await waitUntil(() => fleet.findUnsettled() === undefined);
      assert.equal(getAppliedIndex(), bad.index);
      t.diagnostic(`The bad change was undone after ${describeCost(bad)}`);
      // No further instance may get the change during this period.
      await scheduler.sleep(5_000);
      assert.equal(fleet.rules.violation, undefined);
      assert.equal(fleet.rules.listFailures(fleet.stored).length, 1);
      assert.equal(countRunning(working), CONSUMERS);
      const listed = await getLeader().http("GET", `/v1/consumers?key=${fleet.key}`);
      const states = listed.json<ConsumerList>().Consumers.map(({ State }) => State);
      assert.deepEqual(states.sort(), ["failed", ...Array(CONSUMERS - 1).fill("waiting")]);
    },
  ));
