import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { LAN_TIMING } from "../../../../../src/cluster/gossip/core/index.ts";
import { Pool } from "../../../../support/gossip/pool.ts";

const createConvergedPool = (size: number, seed: number, loss = 0): Pool => {
  const pool = new Pool({ seed, size, timing: LAN_TIMING, loss });
  pool.joinAll();
  assert.ok(
    pool.run(60_000, () => pool.converged()),
    `pool of ${size} converges, seed=${seed}`,
  );
  return pool;
};

describe("a simulated gossip pool", () => {
  for (const size of [2, 3, 10, 60]) {
    it(`converges from one seed member and raises no suspicions with ${size} members [slow]`, () => {
      const pool = createConvergedPool(size, size);
      pool.run(60_000);
      assert.equal(pool.notes.get("suspected") ?? 0, 0);
      assert.ok(pool.converged());
    });
  }

  it("gossips an update immediately after skipping idle rounds", () => {
    const pool = createConvergedPool(3, 1);
    pool.run(30_000);
    const { core } = pool.node(0);
    assert.ok(
      pool.run(5_000, () => core.dueMs < pool.nowMs && core.quietDueMs > pool.nowMs),
      "a gossip round is skipped",
    );

    pool.update(0);
    assert.ok(core.quietDueMs <= pool.nowMs);
  });

  it("detects a killed member on all nodes, no sooner than the minimum suspicion timeout (SWIM §4.2)", () => {
    for (let seed = 1; seed <= 8; seed++) {
      const pool = createConvergedPool(7, seed);
      const killedAt = pool.nowMs;
      pool.kill(3);
      assert.ok(
        pool.run(60_000, () => pool.allSee("m3", ["dead"])),
        `seed=${seed}`,
      );
      const took = pool.nowMs - killedAt;
      assert.ok(took >= 4_000 && took <= 40_000, `seed=${seed}: ${took} ms`);
    }
  });

  it("quickly marks a departing member as left rather than dead", () => {
    const pool = createConvergedPool(10, 5);
    const from = pool.nowMs;
    pool.leave(4);
    assert.ok(pool.run(10_000, () => pool.allSee("m4", ["left"])));
    assert.ok(pool.nowMs - from < 3_000);
    assert.deepEqual(
      new Set(
        pool.events
          .filter(({ atMs, member }) => atMs > from && member === "m4")
          .map(({ change }) => change),
      ),
      new Set(["leave:left"]),
    );
  });

  it("readmits a restarted member after the member refutes its dead state", () => {
    const pool = createConvergedPool(5, 9);
    pool.kill(2);
    assert.ok(pool.run(60_000, () => pool.allSee("m2", ["dead"])));
    pool.restart(2, 0);
    assert.ok(pool.run(30_000, () => pool.converged()));
    assert.ok((pool.node(2).core.member("m2")?.incarnation ?? 0) > 1);
  });

  it("declares no member dead after a short stall (Lifeguard §III)", () => {
    for (let seed = 1; seed <= 8; seed++) {
      const pool = createConvergedPool(8, seed);
      pool.stall(1, 3_000);
      pool.run(20_000);
      assert.equal(
        pool.events.filter(({ change }) => change === "leave:dead").length,
        0,
        `seed=${seed}`,
      );
      assert.ok(pool.converged(), `seed=${seed}`);
    }
  });

  it("declares no member dead at 25% UDP loss while TCP works [slow]", () => {
    for (let seed = 1; seed <= 4; seed++) {
      const pool = createConvergedPool(10, seed, 0.25);
      pool.run(120_000);
      assert.equal(
        pool.events.filter(({ change }) => change === "leave:dead").length,
        0,
        `seed=${seed}`,
      );
    }
  });

  it("marks members on the other side of a partition as dead", () => {
    const pool = createConvergedPool(8, 3);
    pool.cut((from, to) => from < 4 !== to < 4);
    assert.ok(
      pool.run(120_000, () =>
        [4, 5, 6, 7].every((at) => pool.node(0).core.member(`m${at}`)?.state === "dead"),
      ),
    );
    assert.ok([1, 2, 3].every((at) => pool.node(0).core.member(`m${at}`)?.state === "alive"));
  });

  for (const [fault, isDropped] of Object.entries<
    (from: number, to: number, pool: Pool) => boolean
  >({
    "is unplugged": (from, to) => from === 0 || to === 0,
    "cannot receive": (_from, to) => to === 0,
    "cannot send": (from) => from === 0,
    "loses most packets": (from, to, pool) => (from === 0 || to === 0) && pool.random(10) < 8,
  }))
    it(`marks no healthy member as dead because of one that ${fault} [slow]`, () => {
      for (let seed = 1; seed <= 40; seed++) {
        const pool = new Pool({ seed, size: 3 + (seed % 6), timing: LAN_TIMING, formed: true });
        for (let outage = 0; outage < 3; outage++) {
          pool.cut((from, to) => isDropped(from, to, pool));
          pool.run(5_000 + pool.random(30_000));
          pool.cut(undefined);
          pool.run(8_000);
        }
        const mistakes = pool.events.filter(
          ({ change, observer, member }) =>
            change === "leave:dead" && observer !== "m0" && member !== "m0",
        );
        assert.deepEqual(mistakes, [], `seed=${seed}`);
      }
    });

  it("is deterministic for a seed [slow]", () => {
    const trace = (seed: number): string => {
      const pool = createConvergedPool(20, seed);
      pool.kill(7);
      pool.run(60_000);
      return JSON.stringify([pool.events, pool.datagrams, pool.bytes]);
    };
    assert.equal(trace(42), trace(42));
    assert.notEqual(trace(42), trace(43));
  });
});
