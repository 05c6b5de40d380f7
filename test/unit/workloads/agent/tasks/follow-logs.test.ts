import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { TaskLogOptions, TaskStatus } from "../../../../../src/model/workload/index.ts";
import { streamTaskLogs } from "../../../../../src/workloads/agent/tasks/follow-logs.ts";
import type { TaskDriver } from "../../../../../src/workloads/agent/tasks/interfaces.ts";
import { TickingClock } from "../../../../support/ticking-clock.ts";
import { supervisedTask } from "./supervised.ts";

interface Step {
  /** The lines of each existing run. A line's text is also its time. */
  readonly runs: readonly (readonly number[])[];
  readonly isStarting?: boolean;
}

/** Follows a task that advances by one step after each read, and ends at the last step. */
async function follow(steps: readonly Step[], options: Partial<TaskLogOptions> = {}) {
  const clock = new TickingClock();
  using _ticking = clock.start(100);
  const task = supervisedTask({ ContainerSpec: { Image: "app" } });
  let index = 0;
  const getStatus = (): TaskStatus => {
    const { runs = [], isStarting = false } = steps[index] ?? {};
    const container = {
      name: "main",
      state: isStarting ? "waiting" : "running",
      containerId: "",
      started: !isStarting,
      ready: !isStarting,
      restarts: Math.max(0, runs.length - 1),
      ...(!isStarting && { startedAt: 1 }),
    } as const;
    const state = index === steps.length - 1 ? "shutdown" : "running";
    return { ...task.status, state, containers: [container] };
  };
  const logs: TaskDriver["logs"] = async function* (_task, { run, tail, sinceMs }) {
    const times = steps[index]?.runs[run?.number ?? 0] ?? [];
    yield times
      .slice(tail < 0 ? 0 : times.length - tail)
      .filter((at) => at >= sinceMs)
      .map((at) => ({ stream: "stdout", at, text: Buffer.from(String(at)) }));
    index = Math.min(index + 1, steps.length - 1);
  };
  const all = { stdout: true, stderr: true, tail: -1, sinceMs: 0, untilMs: 0, follow: true };
  const source = { task, driver: { logs }, clock, getStatus };
  const { signal } = new AbortController();
  const times: number[] = [];
  for await (const lines of streamTaskLogs(source, { ...all, ...options }, signal))
    times.push(...lines.map(({ at }) => at));
  return times;
}

describe("following a task's log", { timeout: 60_000 }, () => {
  it("waits for a container to start, and repeats no line", async () => {
    const starting = [[], [[1]]].map((runs) => ({ runs, isStarting: true }));
    assert.deepEqual(await follow([...starting, { runs: [[1, 2]] }]), [1, 2]);
  });

  it("continues across restarts, and applies the tail only to existing lines", async () => {
    const steps = [{ runs: [[1, 2]] }, { runs: [[1, 2], [3, 4], [5]] }];
    assert.deepEqual(await follow(steps, { tail: 1 }), [2, 3, 4, 5]);
  });

  it("ends when the task ends before the container starts", async () => {
    assert.deepEqual(await follow([{ runs: [], isStarting: true }]), []);
  });

  it("reads one run without follow, or when the previous run is requested", async () => {
    const steps = [{ runs: [[1], [2]] }, { runs: [[1], [2], [3]] }];
    assert.deepEqual(await follow(steps, { follow: false }), [2]);
    assert.deepEqual(await follow(steps, { previous: true }), [1]);
  });
});
