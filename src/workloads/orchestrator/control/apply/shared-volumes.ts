// Lets two services of a project write to the same data only if its files define both.

import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import {
  type ApplyRequest,
  findNewlySharedData,
  getApplyBasis,
  getServiceView,
  type ServiceRow,
} from "../../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import {
  groupBySlot,
  hasSlotExhaustedRestarts,
  isTaskScheduled,
  isTaskTerminal,
  omitStoreMetadata,
} from "../../plan/index.ts";
import { createPreconditionError } from "../errors.ts";
import { checkOwner } from "../ownership.ts";
import { findByName } from "../references.ts";
import type { Transaction } from "../transaction.ts";

/**
 * Throws if an applied service would start to write to the data of an active orphan, as after a
 * rename. If one of the two is stopped, that one cannot start while the other exists.
 */
export function* separateOrphanedWriters(
  tx: Transaction,
  { owner, orphans = [], services = [] }: ApplyRequest,
): Generator<void, void> {
  for (const { Name } of services) {
    const service = findByName(tx.view, "service", Name);
    // A request without an owner, such as an edit in the UI, declares nothing.
    if (service === undefined || owner === undefined) continue;
    const yieldsTo: string[] = [];
    for (const orphan of orphans.flatMap((name) => findByName(tx.view, "service", name) ?? [])) {
      yield;
      const data = findNewlySharedData(service.spec, tx.base.services.get(service.id), orphan);
      if (data === undefined) continue;
      checkOwner("service", orphan.spec, owner);
      if (isStopped(service) && isIdle(tx.view, service)) yieldsTo.push(orphan.id);
      else if (isIdle(tx.view, orphan))
        setYieldsTo(tx, orphan, [...(orphan.yieldsTo ?? []), service.id]);
      else throw createPreconditionError(describeConflict(Name, orphan.spec.Name, data));
    }
    setYieldsTo(tx, service, yieldsTo);
  }
}

/**
 * Throws if the request would add a second writer, and the project's services are no longer those
 * among which the client looked for orphans.
 */
export function* checkUnseenWriters(
  tx: Transaction,
  { namespace, services = [] }: ApplyRequest,
  basis: string,
): Generator<void, void> {
  const deployed: ServiceRow[] = [];
  for (const [, row] of tx.base.services.entries()) {
    yield;
    if (row.spec.Namespace === namespace) deployed.push(row);
  }
  if (getApplyBasis(deployed) === basis) return;
  const applied = services.flatMap(({ Name }) => findByName(tx.view, "service", Name) ?? []);
  for (const other of deployed) {
    if (!tx.view.services.get(other.id) || applied.some(({ id }) => id === other.id)) continue;
    for (const { id, spec } of applied) {
      yield;
      const data = findNewlySharedData(spec, tx.base.services.get(id), other);
      if (data !== undefined)
        throw createPreconditionError(
          `the project changed during this deployment, and service ${spec.Name} would write to ${data} beside ${other.spec.Name}. Deploy it again`,
        );
    }
  }
}

function isStopped({ spec }: ServiceRow): boolean {
  const { isSuspended, mode } = getServiceView(spec);
  return isSuspended || (mode.kind === "replicated" && mode.replicas === 0);
}

/** Reports whether a service has no task on a node, and is not about to get one. */
function isIdle(view: WorkloadStateView, service: ServiceRow): boolean {
  const tasks = view.tasksOfService(service.id);
  if (tasks.some((task) => isTaskScheduled(task) && !isTaskTerminal(task))) return false;
  if (isStopped(service) || service.yieldsTo?.some((id) => view.services.get(id))) return true;
  if (tasks.length === 0 || !tasks.every(isTaskTerminal)) return false;
  return (
    getServiceView(service.spec).isJob ||
    [...groupBySlot(tasks).values()].every(hasSlotExhaustedRestarts)
  );
}

function setYieldsTo(tx: Transaction, service: ServiceRow, ids: readonly string[]): void {
  const { yieldsTo: stored = [], ...row } = omitStoreMetadata(service);
  const yieldsTo = ids.filter((id) => tx.view.services.get(id) !== undefined);
  if (!deepEqual(yieldsTo, stored))
    tx.put("services", yieldsTo.length === 0 ? row : { ...row, yieldsTo });
}

function describeConflict(name: string, orphan: string, data: string): string {
  return `service ${name} would write to ${data} while ${orphan} does, which the files no longer define. Two writers can corrupt a database. To replace ${orphan}, remove orphans (--remove-orphans); to share the data, define both services or set COMPOSE_IGNORE_ORPHANS=1`;
}
