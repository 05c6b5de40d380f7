import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { LAN_TIMING } from "../../../../src/cluster/gossip/core/index.ts";
import { GossipDriver } from "../../../../src/cluster/gossip/driver.ts";
import type { MonotonicMs } from "../../../../src/lib/platform/index.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { addressOf, entry } from "./core/node.ts";

const PAUSE_MS = 5_000;

/** A clock on which time can pass while no callback runs, as it does for a stopped process. */
class PausableClock extends ManualClock {
  #pausedMs = 0;

  pause(ms = PAUSE_MS): void {
    this.#pausedMs += ms;
  }
  run(ms: number): void {
    this.advanceTo(super.now() + ms);
  }
  override now(): MonotonicMs {
    return (super.now() + this.#pausedMs) as MonotonicMs;
  }
  override soon(run: () => void): void {
    this.after(1, run);
  }
}

/** Starts a driver whose only peer, `a`, never answers. */
function startDriver(onProbe: (clock: PausableClock) => void) {
  const clock = new PausableClock();
  const stalls: number[] = [];
  const common = { name: "s", address: addressOf("s"), random: () => 0 };
  const driver = new GossipDriver({
    clock,
    gossip: {
      ...common,
      incarnation: 1,
      meta: new Uint8Array(),
      versions: new Uint8Array(),
      timing: LAN_TIMING,
      known: [entry("a")],
      encode: ({ kind }) => Buffer.from(kind),
      ackPayload: () => undefined,
      reservedBytes: () => 0,
    },
    serf: {
      ...common,
      ...LAN_TIMING,
      reconnectTimeoutMs: 100_000,
      tombstoneTimeoutMs: 100_000,
      reconnectIntervalMs: 30_000,
      wrap: () => new Uint8Array(),
      decodeTags: () => new Map(),
      matches: () => false,
    },
    hooks: {
      gossip(effect) {
        if (effect.kind === "send" && String(effect.messages[0]) === "ping") onProbe(clock);
      },
      serf: () => {},
      stalled: (ms) => void stalls.push(ms),
      ticked: () => {},
    },
  });
  driver.start();
  return { clock, driver, stalls };
}

describe("the gossip driver", () => {
  it("extends a probe by a stall that begins while the probe is sent", () => {
    const { clock, driver, stalls } = startDriver((paused) => paused.pause());
    clock.run(100);
    assert.equal(driver.gossip.member("a")?.state, "alive");
    assert.deepEqual(stalls, [PAUSE_MS]);
  });

  it("extends a probe by a second stall that begins while pending packets are read", () => {
    const { clock, driver, stalls } = startDriver(() => {});
    clock.run(100);
    clock.pause();
    driver.step({ kind: "datagram", from: addressOf("x"), messages: [] });
    clock.pause();
    clock.run(100);
    assert.equal(driver.gossip.member("a")?.state, "alive");
    assert.equal(stalls.length, 2);
  });

  it("extends a probe by a second stall again once its timers are on time", () => {
    const { clock, driver, stalls } = startDriver(() => {});
    for (let round = 0; round < 2; round++) {
      clock.run(1_500);
      clock.pause();
      driver.step({ kind: "merge", nodes: [], join: false });
      clock.pause();
    }
    clock.run(100);
    assert.equal(stalls.length, 4);
  });

  it("marks a silent member as failed while every turn of the event loop is slow", () => {
    const { clock, driver } = startDriver(() => {});
    clock.run(100);
    for (let turn = 0; turn < 300 && driver.gossip.member("a")?.state !== "dead"; turn++) {
      clock.pause(1_000);
      driver.step({ kind: "datagram", from: addressOf("x"), messages: [] });
      clock.run(1);
    }
    assert.equal(driver.gossip.member("a")?.state, "dead");
  });
});
