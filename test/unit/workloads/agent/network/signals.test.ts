import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import {
  type HostPort,
  JobSupervisor,
  OutcomeWindow,
} from "../../../../../src/lib/platform/index.ts";
import {
  type NetworkRow,
  type NodeNetworks,
  OVERLAY_OPTIONS,
} from "../../../../../src/model/workload/index.ts";
import { decodeProbe } from "../../../../../src/workloads/agent/network/overlay/probe-packet.ts";
import { OverlayProber } from "../../../../../src/workloads/agent/network/overlay/prober.ts";
import {
  NeighborPortCheck,
  RequestMonitor,
} from "../../../../../src/workloads/agent/network/signals/index.ts";
import { ManualClock } from "../../../../support/manual-clock.ts";

async function advance(clock: ManualClock, ms: number): Promise<void> {
  await setImmediate();
  for (const end = clock.now() + ms; clock.now() < end; await setImmediate())
    clock.advanceTo(clock.now() + 2_500);
}

describe("the verdict on an operation", () => {
  // Each number is the percentage of failures in one interval.
  const cases = [
    ["ok", "during a short outage", [100, 100, 100], 0],
    ["ok", "with rare failures", [9, 9, 9, 9, 9, 9], 0],
    ["degraded", "while some attempts keep failing", [10, 0, 10, 10, 0, 10], 0],
    ["failing", "while half of the attempts fail", [10, 50, 50, 50, 0], 0],
    ["ok", "after two good intervals", [100, 100, 100, 100, 0, 0], 0],
    ["ok", "after a minute without attempts", [100, 100, 100, 100], 60_000],
  ] as const;
  for (const [verdict, condition, percentages, idleMs] of cases)
    it(`is ${verdict} ${condition}`, () => {
      const clock = new ManualClock();
      const outcomes = new OutcomeWindow<string>(clock);
      for (const failed of percentages) {
        for (let at = 0; at < 100; at++) outcomes.record(at < failed ? "error" : undefined);
        clock.advanceTo(clock.now() + 5_000);
      }
      clock.advanceTo(clock.now() + idleMs);
      assert.equal(outcomes.judge(), verdict);
    });
});

describe("a route after one unanswered request", () => {
  for (const [condition, fixed] of Object.entries({
    "a task accepts": [81, 80],
    "it has no task": [],
  }))
    it(`is reported until ${condition}, and then forgotten`, async () => {
      const clock = new ManualClock();
      using monitor = new RequestMonitor(clock, async ({ port }) =>
        port === 80 ? undefined : "refused",
      );
      let ports = [81];
      monitor.record("web:81", "unreachable");
      monitor.followUp("web:81", () => ports.map((port) => ({ host: "", port })));
      await advance(clock, 120_000);
      const signal = { upstream: "web:81", total: 1, failed: 1, cause: "unreachable" };
      assert.deepEqual(monitor.list(), [{ ...signal, verdict: "failing" }]);
      ports = fixed;
      await advance(clock, 10_000);
      assert.deepEqual(monitor.list(), [{ ...signal, verdict: "ok" }]);
      await advance(clock, 300_000);
      assert.deepEqual(monitor.list(), []);
    });
});

describe("a neighbor's web port", () => {
  it("is reported only if it has answered before", async () => {
    const clock = new ManualClock();
    const check = new NeighborPortCheck(clock, async ({ port }) =>
      port === 80 && clock.now() === 0 ? undefined : "timeout",
    );
    for (; clock.now() < 30_000; clock.advanceTo(clock.now() + 5_000))
      await check.probe([80, 443].map((port) => ({ nodeId: "n1", host: "", port })));
    assert.deepEqual(check.silent, [{ nodeId: "n1", port: 80 }]);
  });
});

describe("overlay probes", () => {
  const HEADER_BYTES = 50;

  /** Runs the first nodes of a network, one for each MTU. A node's ID is also its address. */
  function start(
    size: number,
    mtus: readonly (number | undefined)[],
    isDropped: (to: string, bytes: number) => boolean,
  ) {
    const clock = new ManualClock();
    const ids = Array.from({ length: size }, (_, at) => `n${at}`);
    const driverOptions = { [OVERLAY_OPTIONS.vxlanIds]: "4097" };
    const network = {
      id: "net",
      spec: { Driver: "overlay", Options: {} },
      driverOptions,
    } as unknown as NetworkRow;
    const latest: NodeNetworks = {
      dataPathPort: 4789,
      nodes: Object.fromEntries(ids.map((id) => [id, { address: id, tunnelKey: "" }])),
      networks: [{ network, members: Object.fromEntries(ids.map((id) => [id, []])) }],
      attachable: [],
    };
    const probers = mtus.map(
      (mtu, at) =>
        new OverlayProber({
          clock,
          jobs: new JobSupervisor(clock),
          nodeId: `n${at}`,
          getLatestNetworks: () => latest,
          getMtu: () => mtu,
        }),
    );
    const send = (_path: string, packet: Buffer, { host }: HostPort): void => {
      if (!isDropped(host, packet.length))
        probers[ids.indexOf(host)]?.receive(
          decodeProbe(packet.subarray(HEADER_BYTES)) ?? assert.fail(),
        );
    };
    for (const prober of probers)
      void prober.run({ prepare: async () => undefined, send }, new AbortController().signal);
    return async (ms: number): Promise<readonly string[]> => {
      await advance(clock, ms);
      return probers.flatMap((prober, at) =>
        (prober.getSignal()?.losses ?? []).map(
          (loss) => `${loss.nodeId}>n${at} ${loss.isSizeDependent ? "large" : "all"}`,
        ),
      );
    };
  }

  it("are 32 packets per round on a network of 2,384 nodes", async () => {
    let packets = 0;
    await start(2_384, [1450], () => ++packets > 0)(9 * 2_500);
    assert.equal(packets, 32 * 10);
  });

  it("tell a closed port from a path that is one byte too narrow", async () => {
    let limit = 1471;
    const run = start(3, [1450, 1450, 1450], (to, bytes) => to === "n2" && bytes > limit);
    assert.deepEqual(await run(30_000), ["n0>n2 large", "n1>n2 large"]);
    limit = 1472;
    assert.deepEqual(await run(15_000), []);
    limit = 0;
    assert.deepEqual(await run(30_000), ["n0>n2 all", "n1>n2 all"]);
  });

  for (const [period, expected] of [
    [5, ["n0>n1 all"]],
    [50, []],
  ] as const)
    it(`${expected.length > 0 ? "report" : "ignore"} the loss of one packet in ${period}`, async () => {
      let packets = 0;
      const run = start(2, [1450, 1450], (to) => to === "n1" && ++packets % period === 0);
      assert.deepEqual(await run(30_000), expected);
    });

  it("report no loss for a node with a larger MTU, or one without devices", async () => {
    const run = start(
      7,
      [8950, undefined, ...Array(5).fill(1450)],
      (to, bytes) => to === "n1" || bytes > 1472,
    );
    assert.deepEqual(await run(60_000), []);
  });
});
