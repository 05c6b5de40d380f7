import { deepEqual } from "../../../lib/util/deep-equal.ts";
import {
  type AppliedObject,
  getTaskView,
  type ServiceRow,
  type ServiceSpec,
  serviceSpecSchema,
} from "../../../model/workload/index.ts";
import { applyServiceSpecUpdate, omitStoreMetadata } from "../../plan/index.ts";
import { wrapErrorsWithObjectRef } from "../errors.ts";
import {
  warnAboutAnonymousVolumes,
  warnAboutReplacedVolumes,
} from "../services/anonymous-volumes.ts";
import { retainAutoscaledReplicas } from "../services/autoscaling.ts";
import { resolveNetworks, resolveSecretAndConfigIds } from "../services/dependencies.ts";
import {
  applyServiceUpdate,
  checkServiceReferences,
  deleteService,
  hasSameMode,
  inheritCredentials,
  insertService,
  validateService,
} from "../services/write.ts";
import type { Transaction } from "../transaction.ts";
import { listSpecChanges } from "./changes.ts";
import type { ObjectApplyOutcome } from "./objects.ts";

export function applyService(
  tx: Transaction,
  input: ServiceSpec,
  stored?: ServiceRow,
): ObjectApplyOutcome {
  const resolved = resolveSecretAndConfigIds(tx.view, resolveNetworks(tx.view, input));
  const scaled = retainAutoscaledReplicas(resolved, stored?.spec);
  const spec = stored === undefined ? scaled.spec : inheritState(scaled.spec, stored.spec);
  const warnings = [
    ...validateService(tx, spec, stored),
    ...scaled.warnings,
    ...warnAboutReplacedVolumes(tx.view, spec),
  ];
  const changes =
    tx.isDryRun && stored !== undefined
      ? listSpecChanges(tx.view, serviceSpecSchema(stored.spec, "spec"), spec)
      : [];
  const details = changes.length === 0 ? {} : { changes };
  if (stored !== undefined && hasSameMode(stored.spec, spec)) {
    // Decode the stored spec before comparing, so that both specs have the same defaults.
    const isUnchanged = deepEqual(serviceSpecSchema(stored.spec, "spec"), spec);
    if (!isUnchanged && !deepEqual(stored.spec.TaskTemplate, spec.TaskTemplate))
      warnings.push(...warnAboutAnonymousVolumes(tx, stored));
    if (!isUnchanged)
      applyServiceUpdate(tx, stored, (revision) => applyServiceSpecUpdate(stored, spec, revision));
    if (spec.Owner?.FrontEnd === "compose") endRestartBackoff(tx, stored);
    return { id: stored.id, action: isUnchanged ? "unchanged" : "update", warnings, ...details };
  }
  if (stored !== undefined) deleteService(tx, stored);
  const created = insertService(tx, spec);
  return {
    id: created.id,
    action: stored === undefined ? "create" : "replace",
    warnings: [...warnings, ...created.warnings],
    ...details,
  };
}

/** Lets the replicas that back off after failures try again now. A configured delay still applies. */
function endRestartBackoff(tx: Transaction, { id }: ServiceRow): void {
  for (const task of tx.base.tasksOfService(id)) {
    const isDelayed = task.desiredState === "ready" && (task.notBefore ?? 0) > tx.now;
    if (isDelayed && getTaskView(task.spec).restart.replacement.delayMs === undefined)
      tx.put("tasks", {
        ...omitStoreMetadata(task),
        notBefore: undefined,
        restarts: { count: 0, times: [], ...task.restarts, inRow: 0 },
      });
  }
}

/**
 * Validates the changed services against the state after the whole request is applied. The order of
 * objects in the request therefore does not matter, and two services can swap ports.
 */
export function* checkAppliedServices(
  tx: Transaction,
  objects: readonly AppliedObject[],
): Generator<void, void> {
  for (const object of objects) {
    const row = object.kind === "service" ? tx.view.services.get(object.id) : undefined;
    if (row === undefined || object.action === "unchanged") continue;
    const previous = tx.base.services.get(row.id)?.spec;
    wrapErrorsWithObjectRef(object, () =>
      checkServiceReferences(tx.view, row.spec, { id: row.id, previous }),
    );
    yield;
  }
}

/**
 * Copies the `ForceUpdate` counter and registry credentials from the stored spec, because a
 * declarative file does not contain them.
 */
function inheritState(spec: ServiceSpec, stored: ServiceSpec): ServiceSpec {
  const ForceUpdate = Math.max(spec.TaskTemplate.ForceUpdate, stored.TaskTemplate.ForceUpdate);
  return inheritCredentials(
    { ...spec, TaskTemplate: { ...spec.TaskTemplate, ForceUpdate } },
    stored,
  );
}
