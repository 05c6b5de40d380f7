import { TimeSlicer } from "../../../lib/platform/index.ts";
import type { ControlRequest, RebalancePlan } from "../../../model/workload/index.ts";
import type { OrchestratorContext } from "../../../server/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { omitStoreMetadata, previewRebalancing } from "../plan/index.ts";
import { checkOwner } from "./ownership.ts";
import { findService } from "./references.ts";
import type { Transaction } from "./transaction.ts";

/**
 * Lists the tasks that would move to balance the nodes. Without targets, it considers all services
 * that Kubernetes does not manage.
 */
export async function planRebalance(
  { view, context }: { readonly view: WorkloadStateView; readonly context: OrchestratorContext },
  targets: readonly string[],
): Promise<RebalancePlan> {
  const slices = new TimeSlicer(context.platform.clock);
  const services = targets.map((target) => findService(view, target));
  for (const [, service] of targets.length === 0 ? view.services.entries() : []) {
    if (service.spec.Owner?.FrontEnd !== "kubernetes") services.push(service);
    await slices.next();
  }
  for (const { spec } of services) checkOwner("service", spec);
  const ids = [...new Set(services.map(({ id }) => id))];
  return slices.drive(previewRebalancing(view, ids, context.platform.clock.wall()));
}

/** Starts moving tasks, one per service at a time, and returns the plan. */
export async function startRebalance(
  tx: Transaction,
  { targets }: ControlRequest<"Service.Rebalance">,
): Promise<RebalancePlan> {
  const plan = await planRebalance(tx, targets);
  for (const name of new Set(plan.moves.map(({ service }) => service)))
    tx.put("services", { ...omitStoreMetadata(findService(tx.base, name)), rebalanceAt: tx.now });
  return plan;
}
