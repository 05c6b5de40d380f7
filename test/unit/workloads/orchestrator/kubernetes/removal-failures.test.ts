import assert from "node:assert/strict";
import { it } from "node:test";
import { KvorumError } from "../../../../../src/lib/util/errors.ts";
import { getProblemId } from "../../../../../src/model/index.ts";
import { RemovalTracker } from "../../../../../src/workloads/agent/tasks/removal-tracker.ts";
import { ReportedNodeProblems } from "../../../../../src/workloads/orchestrator/overview/node-reports.ts";
import { KubeSwarm } from "./support.ts";

it("a failing deletion is a problem of its node while it lasts, unless the engine is down", async () => {
  await using swarm = await KubeSwarm.start();
  const tracker = new RemovalTracker(swarm.clock);
  const problems = new ReportedNodeProblems(swarm.context);
  async function attempt(times: number, error?: Error): Promise<readonly string[]> {
    for (let count = 0; count < times; count++) {
      swarm.clock.advanceTo(swarm.clock.now() + 15_000);
      await Promise.allSettled([tracker.track("volume data", error && Promise.reject(error))]);
      problems.record({ nodeId: "n1", statuses: [], removalFailures: tracker.summarize() });
    }
    return [...problems.list(swarm.ports)].flatMap((each) => [getProblemId(each), each.Message]);
  }
  assert.deepEqual(await attempt(4, new KvorumError("unavailable", "no engine")), []);
  assert.deepEqual(await attempt(2, new Error("busy")), []);
  assert.deepEqual(await attempt(1, new Error("busy")), [
    "node/n1/deletion-stuck",
    "The node keeps failing to delete volume data: busy",
  ]);
  assert.deepEqual(await attempt(3), []);
});
