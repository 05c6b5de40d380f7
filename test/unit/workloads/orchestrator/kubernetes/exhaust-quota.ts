import { createRealPlatform } from "../../../../../src/lib/platform/index.ts";
import { asNodeId } from "../../../../../src/lib/util/ids.ts";
import { Scope } from "../../../../../src/lib/util/scope.ts";
import { DATA_WRITE } from "../../../../../src/model/index.ts";
import type { WorkloadChange } from "../../../../../src/model/workload/index.ts";
import type { OrchestratorContext } from "../../../../../src/server/index.ts";
import type { StoreQuotaOptions } from "../../../../../src/server/quota/memory-limit.ts";
import { StoreQuota } from "../../../../../src/server/quota/quota.ts";
import {
  buildPlanEntry,
  commitWithinQuota,
} from "../../../../../src/server/workloads/commit-plan.ts";
import { listStepChanges } from "../../../../../src/workloads/orchestrator/plan/index.ts";
import type { KubeSwarm } from "./support.ts";

/**
 * Subjects all controllers to a real quota until the result is disposed of, and fills the store to
 * `fillRatio` times that quota. By default, no reserve is left.
 */
export function exhaustQuota(swarm: KubeSwarm, fillRatio = 3): Scope {
  const scope = new Scope();
  const raft = { status: () => ({ configuration: { servers: [] } }), getDiskShortage() {} };
  const quota = new StoreQuota({
    settings: { id: asNodeId("self"), nodeName: "s1", storeQuotaBytes: 2 ** 20 },
    platform: createRealPlatform(scope, { log: { level: "error", write: () => undefined } }),
    raft: raft as unknown as StoreQuotaOptions["raft"],
    state: swarm.store,
    logVersions: { common: 9 },
  });
  const spec = {
    Name: "filler",
    Labels: {},
    Data: "x".repeat(fillRatio * 2 ** 20 - swarm.store.sizeBytes),
  };
  swarm.write([{ table: "configs", seen: 0, put: { id: "filler", spec } }]);
  scope.defer(() => void swarm.write([{ table: "configs", seen: undefined, delete: "filler" }]));
  const write: OrchestratorContext["write"] = async (
    changes,
    { atomic, label = () => DATA_WRITE },
  ) => {
    const admit = (batch: readonly WorkloadChange[]) => {
      const body = { changes: batch, whole: atomic, at: 0 };
      const reserved = quota.reserve("swarm.write", body, batch.map(label));
      const result = swarm.write(batch, atomic);
      quota.release(reserved ?? 0);
      return result;
    };
    try {
      return admit(changes);
    } catch (error) {
      const steps = changes.map((change) => [[{ change, label: label(change) }]]);
      if (!atomic) admit(quota.trimToFit(steps).flatMap(listStepChanges));
      throw error;
    }
  };
  const commitPlan: OrchestratorContext["commitPlan"] = (plan, epoch) =>
    commitWithinQuota(quota, plan, async (steps) => {
      const labels = steps.flat(2).map(({ label }) => label);
      const reserved = quota.reserve("swarm.plan", buildPlanEntry(steps, epoch, 0), labels);
      const applied = swarm.applyPlan(steps, epoch);
      quota.release(reserved ?? 0);
      return applied;
    });
  Object.assign(swarm.context, { write, commitPlan, hasRoom: quota.hasRoom.bind(quota) });
  swarm.overrides = { logger: swarm.context.logger };
  swarm.restartControllers();
  return scope;
}
