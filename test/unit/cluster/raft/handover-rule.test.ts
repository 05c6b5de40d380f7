// The rule under "Handover" in src/cluster/raft/README.md, with its thresholds.
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ProbeMessage } from "../../../../src/cluster/raft/core/index.ts";
import { HandoverMonitor } from "../../../../src/cluster/raft/handover-monitor.ts";
import { asNodeId, type NodeId } from "../../../../src/lib/util/ids.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { ScriptedCore } from "./core/scripted-core.ts";
import { SILENT } from "./fakes.ts";
import { World } from "./world.ts";

class LateClock extends ManualClock {
  lateMs = 0;

  override after(ms: number, run: () => void): Disposable {
    return super.after(ms + this.lateMs, run);
  }
}

/** The monitor of the leader `a`, whose four followers the test plays. */
class MonitoredLeader {
  readonly clock = new LateClock();
  readonly raft = ScriptedCore.leader("bcde", { voters: "abcde" });
  readonly monitor: HandoverMonitor;
  /** The round trips to the followers. The last one also applies to those after it. */
  linksMs: readonly number[];
  /** The delay that each follower reports as its own. */
  reportedMs: number | undefined = 1;
  probeRounds = 0;
  successor: string | undefined;

  constructor(linksMs: readonly number[], tickMs = 20) {
    this.linksMs = linksMs;
    this.monitor = new HandoverMonitor({
      id: asNodeId("a"),
      core: this.raft.core,
      clock: this.clock,
      log: SILENT,
      tickMs,
      getWriteStart: () => undefined,
      send: (to, probe) => this.#answer(to, probe),
      listLowDisks: () => [],
      transfer: (to) => {
        this.successor ??= to;
      },
    });
  }

  /** Keeps the leader probing for a time, and returns its successor if it has chosen one. */
  probe(durationMs = 6_000): string | undefined {
    for (let ms = 0; ms < durationMs; ms += 100) {
      this.monitor.observeDelay(1_000);
      this.clock.advanceTo(this.clock.now() + 100);
    }
    return this.successor;
  }

  #answer(from: NodeId, { term, round }: ProbeMessage): void {
    if (from === "b") this.probeRounds++;
    const answer = { kind: "probe-ok", term, round, delayMs: this.reportedMs } as const;
    const linkMs = this.linksMs["bcde".indexOf(from)] ?? this.linksMs.at(-1) ?? 0;
    if (linkMs === 0) this.monitor.receive(from, answer);
    else this.clock.after(linkMs, () => this.monitor.receive(from, answer));
  }
}

describe("a leader's probes", () => {
  for (const [title, tickMs, delayMs, rounds] of [
    ["do not start after a delay of 150 ms", 20, 150, 0],
    ["run ten times a second for 2.4 s after a longer delay", 20, 151, 24],
    ["need twice that delay with twice the default multiplier", 40, 300, 0],
  ] as const)
    it(title, () => {
      const leader = new MonitoredLeader([1], tickMs);
      leader.monitor.observeDelay(delayMs);
      for (const time of [2_400, 10_000]) {
        leader.clock.advanceTo(time);
        assert.equal(leader.probeRounds, rounds);
      }
    });

  it("start when one of its timers is late", async (t) => {
    const world = await World.of("a", "b", "c");
    t.after(() => world.close());
    world.latencyMs = 0;
    await world.clock.run(100);
    const hasProbed = () => world.sent.some(({ message }) => Object(message).kind === "probe");
    assert.equal(hasProbed(), false);
    world.clock.freeze(300);
    await world.clock.run(20);
    assert.equal(hasProbed(), true);
  });
});

describe("a probing leader", () => {
  for (const [title, linksMs, reportedMs, successor] of [
    ["stays if its delay is below 75 ms", [70], 1, undefined],
    ["hands over if its delay is above 75 ms", [85], 1, "b"],
    ["hands over although each report takes 2 s to arrive", [2_000], 1, "b"],
    ["stays if a follower is three times as quick", [300], 100, undefined],
    ["hands over if a follower is five times as quick", [300], 60, "b"],
    ["stays if only a minority of the servers is slow to reach", [1, 1, 300], 1, undefined],
    ["hands over if its quickest majority has a slow link", [1, 300], 1, "b"],
  ] as const)
    it(title, () => {
      const leader = new MonitoredLeader(linksMs);
      leader.reportedMs = reportedMs;
      assert.equal(leader.probe(), successor);
    });

  it("stays while it runs a restore, and then restarts its measurement", () => {
    const leader = new MonitoredLeader([300]);
    const restore = leader.monitor.defer();
    assert.equal(leader.probe(), undefined);
    restore[Symbol.dispose]();
    assert.equal(leader.probe(1_000), undefined);
    assert.equal(leader.probe(), "b");
  });

  it("hands over if it keeps pausing, although its links are quick", () => {
    const leader = new MonitoredLeader([0]);
    leader.clock.lateMs = 300;
    assert.equal(leader.probe(), "b");
  });

  it("stays after a single pause", () => {
    const leader = new MonitoredLeader([0]);
    leader.probe();
    leader.clock.lateMs = 450;
    leader.probe(100);
    leader.clock.lateMs = 0;
    assert.equal(leader.probe(), undefined);
  });

  it("does not rely on an old report", () => {
    const leader = new MonitoredLeader([300]);
    leader.probe(500);
    leader.reportedMs = undefined;
    assert.equal(leader.probe(), undefined);
  });

  it("hands over only to a follower that is caught up", () => {
    const leader = new MonitoredLeader([300]);
    leader.raft.propose();
    for (const follower of "de") leader.raft.ack(follower);
    assert.equal(leader.probe(), "d");
  });
});

describe("a successor that is slow too", () => {
  function takeOver(linkMs: number): MonitoredLeader {
    const leader = new MonitoredLeader([linkMs]);
    leader.probe(100);
    leader.monitor.beginProbation();
    return leader;
  }

  it("stays for two minutes", () => {
    const leader = takeOver(300);
    assert.equal(leader.probe(119_000), undefined);
    assert.equal(leader.probe(2_000), "b");
  });

  it("does not hand back to servers that were slow as leaders, until it has served well", (t) => {
    const leader = takeOver(300);
    for (const id of [..."bcde"].map(asNodeId)) {
      const previous = t.mock.getter(leader.raft.core, "leader", () => id);
      leader.monitor.receive(id, { kind: "probe", term: leader.raft.core.term, round: 1 });
      previous.mock.restore();
    }
    assert.equal(leader.probe(300_000), undefined);
    leader.linksMs = [1];
    leader.probe();
    leader.linksMs = [300];
    assert.equal(leader.probe(), "b");
  });

  it("hands over sooner if it has first served well", () => {
    const leader = takeOver(1);
    assert.equal(leader.probe(), undefined);
    leader.linksMs = [300];
    assert.equal(leader.probe(), "b");
  });
});

describe("a transfer over a round trip of more than an election timeout", () => {
  const ELECTION_TICKS = 50;
  const ROUND_TRIP_TICKS = 60;

  /** Returns a leader whose last entry the distant follower `b` has not acknowledged. */
  function createLeader(replicatingFollowers: string): ScriptedCore {
    const leader = ScriptedCore.leader(replicatingFollowers);
    leader.wait(ROUND_TRIP_TICKS, "c");
    leader.ackHeartbeat("b", leader.time - ROUND_TRIP_TICKS);
    leader.propose();
    return leader;
  }

  it("sends TimeoutNow without waiting, but only behind the last entry", () => {
    assert.match(createLeader("bc").transfer("b"), /timeout-now/);
    assert.doesNotMatch(createLeader("c").transfer("b"), /timeout-now/);
  });

  it("fails after an election timeout and two round trips", () => {
    const leader = createLeader("bc");
    leader.transfer("b");
    leader.wait(ELECTION_TICKS + 2 * ROUND_TRIP_TICKS - 1, "c");
    assert.match(leader.tick(1), /transfer-failed/);
  });
});
