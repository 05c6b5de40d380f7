import { createHash } from "node:crypto";
import { type ErrorCode, KvorumError } from "../../lib/util/errors.ts";
import { generateSwarmId } from "../../model/workload/index.ts";
import type { IndexedResult, StateStore, WatchSet, WorkloadStateView } from "../state/index.ts";

/** The tables that `areWorkloadsActive` reads. */
export const ACTIVATION_TABLES = ["clusters", "nodes", "services", "resources"] as const;

/**
 * Reports whether the cluster uses the orchestrator. Until it does, agents serve only the store and
 * do not register as nodes, so the first node activates all others. A restore can bring in services
 * and Kubernetes objects without any node.
 */
export function areWorkloadsActive(view: WorkloadStateView): boolean {
  const { cluster, nodes, services, resources } = view;
  return nodes.size + services.size + resources.size > 0 || cluster?.kubernetes !== undefined;
}

/**
 * Reports whether turning the orchestrator off would abandon something: a workload, its data,
 * autolock, or an agent whose certificate or ACL token depends on its node.
 */
export function isOrchestratorInUse({ workloads, acl }: StateStore): boolean {
  const { cluster, nodes, services, tasks, volumes, resources } = workloads.view();
  return (
    services.size + tasks.size + volumes.size + resources.size > 0 ||
    cluster?.kubernetes !== undefined ||
    Boolean(cluster?.unlockKey) ||
    acl.list("aclTokens").value.some(({ swarmNode = "" }) => nodes.get(swarmNode) !== undefined) ||
    [...nodes.entries()].some(([, { issuer }]) => issuer !== undefined)
  );
}

export function createStoreOnlyError(code: ErrorCode = "bad-request"): KvorumError {
  return new KvorumError(
    code,
    "Workloads are disabled by the store_only setting; remove it and restart the agents to use them",
  );
}

/** The version of a node that is listed before its agent has registered. */
export const PREVIEW_NODE_VERSION = 1;

/** Returns the node ID that an agent has in a store-only cluster, and keeps on activation. */
export function deriveNodeId(agentId: string): string {
  const digest = createHash("sha256").update(agentId).digest();
  let offset = 0;
  return generateSwarmId({ int: (below) => digest.readUInt8(offset++) % below });
}

/** Reads `areWorkloadsActive` for a blocking query, which returns only on activation. */
export function readWorkloadsActive(state: StateStore, watch?: WatchSet): IndexedResult<boolean> {
  if (watch !== undefined) state.workloads.watch(watch, ...ACTIVATION_TABLES);
  const value = areWorkloadsActive(state.workloads.view());
  return { index: value ? 2 : 1, value };
}
