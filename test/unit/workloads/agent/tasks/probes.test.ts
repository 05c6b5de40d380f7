import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import type { ContainerSpec, Probe } from "../../../../../src/model/workload/index.ts";
import {
  monitorContainer,
  type ProbeOptions,
} from "../../../../../src/workloads/agent/tasks/supervisor/probes.ts";
import { ManualClock } from "../../../../support/manual-clock.ts";

const EXEC = { Exec: { Command: ["check"] } };

function probe(fields: Partial<Probe> = {}): Probe {
  return {
    ...EXEC,
    SuccessThreshold: 1,
    FailureThreshold: 1,
    InitialDelay: 0,
    Interval: 1e9,
    Timeout: 1e9,
    ...fields,
  };
}

/**
 * Monitors a container, and returns its events with their times in seconds. Each character of
 * `results` is the result of one command: `+` passes, `-` fails, and `?` is an engine outage.
 * The container is stopped during the command after those.
 */
async function monitor(
  spec: ContainerSpec,
  results: string,
  options: Partial<ProbeOptions> = {},
  stepMs = 1000,
): Promise<string[]> {
  const [clock, stop, remaining] = [new ManualClock(), new AbortController(), [...results]];
  clock.wallOffsetMs = 100_000;
  const events: string[] = [];
  const record = (event: string): void => void events.push(`${clock.now() / 1000} ${event}`);
  const exec = async (): Promise<string | undefined> => {
    const result = remaining.shift();
    if (result === "?") throw new Error("the engine is unavailable");
    if (result === undefined) stop.abort();
    return result === "+" ? undefined : "exit 1";
  };
  const all = {
    clock,
    driver: { exec },
    work: { run: { spec } },
    startedAt: clock.wall(),
    hasStarted: true,
    onStarted: () => record("started"),
    onReadiness: (failure?: string) => record(failure ?? "ready"),
    ...options,
  } as ProbeOptions;
  const ended = monitorContainer(all, stop.signal).then((reason) => reason && record(reason.Text));
  for (let step = 1; step <= 10; step++) {
    await setImmediate();
    // A probe without an initial delay still waits for a timer.
    clock.advanceTo(clock.now());
    await setImmediate();
    clock.advanceTo(step * stepMs);
  }
  stop.abort();
  await ended;
  return events;
}

describe("a container's probes", () => {
  it("stop it only after the threshold of consecutive liveness failures", async () => {
    const spec = { Probes: { Liveness: probe({ FailureThreshold: 3 }) } };
    assert.deepEqual(await monitor(spec, "--+--"), []);
    assert.deepEqual(await monitor(spec, "--+---"), ["5 liveness probe failed: exit 1"]);
  });

  it("apply separate thresholds to readiness, and do not count an engine outage", async () => {
    const spec = { Probes: { Readiness: probe({ SuccessThreshold: 2, FailureThreshold: 3 }) } };
    assert.deepEqual(await monitor(spec, "++-?--+"), ["1 ready", "5 exit 1"]);
  });

  it("check readiness every second until the first success", async () => {
    const spec = { Probes: { Readiness: probe({ Interval: 5e9 }) } };
    assert.deepEqual(await monitor(spec, "-+-"), ["0 exit 1", "1 ready", "6 exit 1"]);
  });

  it("count the initial delay from the container's start, unless that is in the future", async () => {
    const spec = { Probes: { Readiness: probe({ InitialDelay: 5e9 }) } };
    assert.deepEqual(await monitor(spec, "+", { startedAt: 98_000 }), ["3 ready"]);
    assert.deepEqual(await monitor(spec, "+", { startedAt: 900_000 }), ["5 ready"]);
  });

  it("begin after the post-start hook and the startup probe, which run once", async () => {
    const spec = {
      Hooks: { PostStart: [EXEC] },
      Probes: { Startup: probe({ FailureThreshold: 2 }), Readiness: probe() },
    };
    const start = (results: string): Promise<string[]> =>
      monitor(spec, results, { hasStarted: false });
    assert.deepEqual(await start("+-++"), ["1 started", "1 ready"]);
    assert.deepEqual(await start("-"), ["0 post-start hook failed: exit 1"]);
    assert.deepEqual(await start("+--"), ["1 startup probe failed: exit 1"]);
    assert.deepEqual(await start("+-"), []);
    assert.deepEqual(await monitor(spec, "+"), ["0 ready"]);
    assert.deepEqual(await monitor({}, "", { hasStarted: false }), ["0 started"]);
  });

  it("give all post-start hooks one hour together", async () => {
    const spec = { Hooks: { PostStart: [{ Sleep: 3600e9 }, EXEC] } };
    assert.deepEqual(await monitor(spec, "+", { hasStarted: false }, 3_600_000), [
      "3600 post-start hook failed: timed out",
    ]);
  });

  it("fail if their command cannot be expanded", async () => {
    const Liveness = probe({ Exec: { Command: ["$(A)$(A)"] } });
    const events = await monitor(
      { Expansion: "variables", Env: [`A=${"x".repeat(100_000)}`], Probes: { Liveness } },
      "+",
    );
    assert.match(events.join(), /^0 liveness probe failed/);
  });
});
