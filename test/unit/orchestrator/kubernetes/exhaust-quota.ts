import { createRealPlatform } from "../../../../src/lib/platform/index.ts";
import { asNodeId } from "../../../../src/lib/util/ids.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import type { WorkloadChange } from "../../../../src/model/workload/index.ts";
import type { OrchestratorContext } from "../../../../src/server/index.ts";
import { StoreQuota, type StoreQuotaOptions } from "../../../../src/server/quota/quota.ts";
import type { KubeSwarm } from "./support.ts";

/**
 * Subjects all controllers to a real quota until the result is disposed of, and fills the store to
 * `fillRatio` times that quota. By default, no reserve is left.
 */
export function exhaustQuota(swarm: KubeSwarm, fillRatio = 2): Scope {
  const scope = new Scope();
  const raft = { status: () => ({ configuration: { servers: [] } }), getDiskShortage() {} };
  const quota = new StoreQuota({
    settings: { id: asNodeId("self"), nodeName: "s1", storeQuotaBytes: 2 ** 20 },
    platform: createRealPlatform(scope, { log: { level: "error", write: () => undefined } }),
    raft: raft as unknown as StoreQuotaOptions["raft"],
    state: swarm.store,
    logVersions: { common: 0 },
  });
  const spec = {
    Name: "filler",
    Labels: {},
    Data: "x".repeat(fillRatio * 2 ** 20 - swarm.store.sizeBytes),
  };
  swarm.write([{ table: "configs", seen: 0, put: { id: "filler", spec } }]);
  scope.defer(() => void swarm.write([{ table: "configs", seen: undefined, delete: "filler" }]));
  const admit = (changes: readonly WorkloadChange[], whole: boolean) => {
    quota.release(quota.reserve("swarm.write", { changes, whole, at: 0 }, "leader") ?? 0);
    return swarm.write(changes, whole);
  };
  const write: OrchestratorContext["write"] = async (changes, { atomic }) => {
    try {
      return admit(changes, atomic);
    } catch (error) {
      if (!atomic) admit(quota.selectChanges(changes, "leader"), false);
      throw error;
    }
  };
  const hasRoomToUpdate: StoreQuota["hasRoomToUpdate"] = (...args) =>
    quota.hasRoomToUpdate(...args);
  Object.assign(swarm.context, { write, hasRoomToUpdate });
  swarm.overrides = { logger: swarm.context.logger };
  swarm.restartControllers();
  return scope;
}
