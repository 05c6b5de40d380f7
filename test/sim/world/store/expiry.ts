import assert from "node:assert/strict";
import type { SimRandom } from "../../engine/random.ts";
import { Api, select } from "../api.ts";
import { defineCases, defineExemption } from "../cases.ts";
import { MIN_CLOCK_RATE } from "../clocks.ts";
import type { Feature, World } from "../interfaces.ts";
import { LeaderClocks } from "./leader-clocks.ts";

const countExpiry = defineCases("expiry/never early", ["expiry"]);
const countEarlyExpiry = defineExemption("an early expiry under a new leader with a faster clock");

const PREFIX = "expiring/";

/** Checks that keys expire, never early, and that writes report their index. */
export const expiryFeature: Feature = {
  name: "expiry",
  share: 0.4,
  create(world, random) {
    const { scheduler } = world;
    const lastWrites = new Map<string, { sentAt: number; lifetimeMs: number }>();
    const leaderClocks = new LeaderClocks();
    /** The keys that each replica last had. A restore replaces the tables, and starts afresh. */
    const previousKeys = new WeakMap<object, readonly string[]>();
    const writeAndRenew = async (key: string): Promise<void> => {
      const lifetimeMs = random.pick([300, 2_000, 8_000, 20_000]);
      const put = (cas: unknown) =>
        random
          .pick(world.agents)
          .http("PUT", `/v1/kv/${key}?expires-after=${lifetimeMs}ms&cas=${cas}`);
      lastWrites.set(key, { sentAt: scheduler.now, lifetimeMs });
      const created = await put(0);
      await scheduler.sleep(random.pick([400, 1_000, 2_100]));
      // A restore or a recovery may undo a renewal.
      if (created.text !== "true" || world.plan.restores || world.has("recoveries")) return;
      const sentAt = scheduler.now;
      const renewed = await put(created.headers["x-kvorum-index"]);
      if (renewed.text === "true") lastWrites.set(key, { sentAt, lifetimeMs });
      if (renewed.text === "false") assertMayExpire(key);
    };
    const assertMayExpire = (key: string): void => {
      const write = lastWrites.get(key);
      if (write === undefined) return;
      countExpiry();
      const earlyMs = write.sentAt + write.lifetimeMs - scheduler.now;
      const allowanceMs = leaderClocks.getAllowanceMs(write.sentAt);
      assert.ok(earlyMs <= allowanceMs, `${key} expired ${earlyMs} ms early`);
      if (earlyMs > 0) countEarlyExpiry();
    };
    return {
      async run(signal) {
        for (let count = 0; !signal.aborted; count++) await writeAndRenew(`${PREFIX}${count}`);
      },
      onApplied(_agent, { tables }) {
        const { server, run } = world.leader() ?? {};
        if (server !== undefined && run !== undefined) {
          const { term, configuration } = server.raft.status();
          leaderClocks.record({
            epoch: configuration.epoch,
            term,
            rate: run.process.clockRate,
            fromMs: scheduler.now,
          });
        }
        const { rows } = tables.kv;
        for (const key of previousKeys.get(tables) ?? [])
          if (rows.get(key) === undefined) assertMayExpire(key);
        const keys = rows.valuesUnder(PREFIX).map(({ key }) => key);
        previousKeys.set(tables, keys);
        assert.equal(tables.keyTimers.rows.valuesUnder(PREFIX).length, keys.length, "key timers");
      },
      findDivergence() {
        const [entry] = world.leader()?.server?.state.tables.kv.rows.valuesUnder(PREFIX) ?? [];
        return entry && `${entry.key} has not expired`;
      },
      check: () => checkHealthyCluster(world, random),
    };
  },
};

/** Pages through the keys of a transaction, and waits for their expiry with a blocking query. */
async function checkHealthyCluster(world: World, random: SimRandom): Promise<void> {
  const api = new Api(world, random);
  const keys = ["a", "b", "c"].map((name) => PREFIX + name);
  const ops = keys.map((Key) => ({ KV: { Verb: "set", Key, ExpiresAfter: "10s" } }));
  const written = await api.send("PUT", "txn", ops);
  // Other features can leave a small store full.
  if (written.status === 507 && world.has("quota")) return;
  const dueAt = world.scheduler.now + 10_000 / (world.has("clock-rates") ? MIN_CLOCK_RATE : 1);
  const index = Number(written.headers["x-kvorum-index"]);
  assert.equal(select(written.json(), "Results.0.KV.ModifyIndex"), index);
  const page = await api.send("GET", `kv/${PREFIX}?keys&limit=2`);
  const rest = await api.get(`kv/${PREFIX}?keys&after=${page.headers["x-kvorum-next"]}`);
  assert.deepEqual([page.json(), rest].flat(), keys);
  // A small batch deletes the keys one by one.
  for (const key of keys) {
    await api.expectStatus(404, "GET", `kv/${key}?index=${index}`);
  }
  const lateMs = world.scheduler.now - dueAt;
  assert.ok(lateMs <= 1_000, `keys expired ${lateMs} ms late`);
}
