import { sleepUnlessAborted } from "../lib/platform/index.ts";
import type { ServerContext } from "./context.ts";
import { FIRST_SAMPLE_POLL_INTERVAL_MS, FIRST_SAMPLE_TIMEOUT_MS } from "./limits.ts";
import type { OrchestratorService } from "./orchestrator-service.ts";
import type { IndexedResult, StateStore, WatchSet, WorkloadStateView } from "./state/index.ts";

/** The tables that `areWorkloadsActive` reads. */
export const ACTIVATION_TABLES = ["clusters", "nodes", "services", "resources"] as const;

/**
 * Reports whether the cluster uses the orchestrator. Until it does, agents serve only the store and
 * do not register as nodes, so the first node activates all others. Agents of earlier versions
 * always register, which makes an upgraded or mixed cluster active. A restore can bring in services
 * and Kubernetes objects without any node.
 */
export function areWorkloadsActive(view: WorkloadStateView): boolean {
  const { cluster, nodes, services, resources } = view;
  return nodes.size + services.size + resources.size > 0 || cluster?.kubernetes !== undefined;
}

/** Reads `areWorkloadsActive` for a blocking query, which returns only on activation. */
export function readWorkloadsActive(state: StateStore, watch?: WatchSet): IndexedResult<boolean> {
  if (watch !== undefined) state.workloads.watch(watch, ...ACTIVATION_TABLES);
  const value = areWorkloadsActive(state.workloads.view());
  return { index: value ? 2 : 1, value };
}

/**
 * Activates workloads for a request that reads the usage of nodes, because only nodes sample it.
 * If they were inactive, also waits for the first sample of every live agent. Like listing the
 * nodes, this requires `operator:read`.
 */
export async function activateSampling(
  { state, usage, members, access, platform: { clock } }: ServerContext,
  orchestrator: OrchestratorService | undefined,
  token: string,
): Promise<void> {
  if (orchestrator?.activate === undefined || areWorkloadsActive(state.workloads.view())) return;
  const authorizer = access.settings.enabled ? access.tokens.authorizer(token) : undefined;
  if (authorizer?.allowsGlobal("operator", "read") === false) return;
  await orchestrator.activate();
  const isSampled = (): boolean =>
    members
      .members()
      .every(({ name, status }) => status !== "alive" || usage.getNodeSample(name) !== undefined);
  const deadline = clock.now() + FIRST_SAMPLE_TIMEOUT_MS;
  while (clock.now() < deadline && !isSampled())
    await sleepUnlessAborted(clock, FIRST_SAMPLE_POLL_INTERVAL_MS);
}
