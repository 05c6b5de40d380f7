import { isMaintenanceCheck, isManagedInstance, type RemovalCause } from "../../../model/index.ts";
import { REPLAY_RULES } from "../replay-rules.ts";
import type { Steps } from "../steps.ts";
import type { WriteTx } from "../tx.ts";
import { listInstanceChecks } from "./health-reader.ts";
import { buildCompoundKeyPrefix, normalizeNameCase } from "./keys.ts";
import { recordServiceLoss } from "./lost-services.ts";
import { deleteNode } from "./nodes.ts";
import { deleteService, findService, hasInstances } from "./services.ts";

/**
 * Deletes an instance, or the whole node if `serviceId` is empty, and records each service that has
 * no instance left. An instance in maintenance mode was withdrawn deliberately, so it is no loss.
 */
export function* removeAutomatically(
  tx: WriteTx,
  { node, serviceId }: { readonly node: string; readonly serviceId: string },
  cause: RemovalCause,
): Steps {
  const { tables } = tx;
  const instances =
    serviceId === ""
      ? tables.services.rows.valuesUnder(buildCompoundKeyPrefix(normalizeNameCase(node)))
      : [findService(tables, node, serviceId)].filter((found) => found !== undefined);
  const affected = new Set<string>();
  for (const instance of instances) {
    const checks = listInstanceChecks(tables, instance);
    const isInMaintenance = checks.some(({ checkId }) => isMaintenanceCheck(checkId));
    if (!isInMaintenance && !isManagedInstance(instance)) affected.add(instance.service);
    yield* deleteService(tx, node, instance.id, cause);
  }
  if (serviceId === "") yield* deleteNode(tx, node);
  if (tx.recordedVersion < REPLAY_RULES.lostServices) return;
  for (const service of affected) {
    if (!hasInstances(tables, service))
      recordServiceLoss(tables.lostServices, { service, node, cause, at: tx.stamp.timeMs });
    yield 1;
  }
}
