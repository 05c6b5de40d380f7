import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import {
  ControlError,
  generateSwarmId,
  getServiceView,
  listContainers,
  SERVICE_OPTION_LABELS,
  type ServiceRow,
  type ServiceSpec,
} from "../../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import {
  buildNewService,
  compilePlacement,
  inheritVolumeBindings,
  MAX_CONCURRENT_JOB_RUNS,
  omitStoreMetadata,
  type RevisionContext,
  shouldTaskRun,
} from "../../plan/index.ts";
import { createPreconditionError } from "../errors.ts";
import { checkOwner } from "../ownership.ts";
import { getNodeHostname, listRows } from "../references.ts";
import type { Transaction } from "../transaction.ts";
import { warnAboutChangedMounts } from "../volumes/left-behind.ts";
import { releaseServiceVolumes, warnAboutDeletedVolumes } from "../volumes/remove.ts";
import { releaseExemptSlots, releaseLostSlots } from "../volumes/slots.ts";
import { isSharingUndeclared, listExclusiveData } from "../volumes/writers.ts";
import { disownOtherRenewals, inheritAdoptedVolumes } from "./anonymous-volumes.ts";
import { checkAutoscaling } from "./autoscaling.ts";
import { checkProcessOptions, checkServiceSpec } from "./checks.ts";
import {
  checkIngressNetworkExists,
  checkServiceSizeLimits,
  rejectIngressNetworkAttachment,
} from "./cluster-checks.ts";
import {
  checkDependencyCycle,
  checkReferencedObjectsExist,
  mapContainers,
} from "./dependencies.ts";
import { warnAboutUncheckedKeyLabels } from "./key-access.ts";
import { checkLabels, warnAboutMissingRouteSecrets } from "./labels.ts";
import { checkPorts } from "./ports.ts";

/** Maximum number of containers that one request warns of. */
const MAX_WRITER_WARNINGS = 5;

/**
 * Validates a spec whose references are resolved, and returns warnings. `stored` is the service
 * being updated. The checks run in SwarmKit's order, because the first error is the one returned.
 */
export function validateService(
  tx: Transaction,
  spec: ServiceSpec,
  stored?: ServiceRow,
): readonly string[] {
  const { view } = tx;
  checkServiceSpec(spec);
  const warnings = [
    ...checkLabels(spec, tx.now, stored?.spec.Labels),
    ...warnAboutMissingRouteSecrets(view, spec),
    ...warnAboutUncheckedKeyLabels(spec),
    ...checkAutoscaling(view, spec),
    ...checkProcessOptions(view, spec, stored?.spec),
    ...warnAboutSecondWriter(view, spec, stored?.spec),
    ...warnAboutForeignWriters(view, spec, stored?.spec),
    ...(stored === undefined
      ? warnAboutDeletedVolumes(view, spec)
      : warnAboutChangedMounts(view, spec, stored)),
  ];
  checkServiceSizeLimits(view, spec);
  rejectIngressNetworkAttachment(view, spec);
  return warnings;
}

/** Checks a spec against the other services, and against the objects that it refers to. */
export function checkServiceReferences(
  view: WorkloadStateView,
  spec: ServiceSpec,
  { id, previous }: { readonly id: string; readonly previous?: ServiceSpec | undefined },
): void {
  if (!deepEqual(spec.EndpointSpec, previous?.EndpointSpec)) checkPorts(view, spec, id);
  checkIngressNetworkExists(view, spec);
  checkReferencedObjectsExist(view, spec);
  checkDependencyCycle(view, spec);
}

/** Adds a new service to the transaction. */
export function insertService(
  tx: Transaction,
  spec: ServiceSpec,
): { readonly id: string; readonly warnings: readonly string[] } {
  if (tx.view.idOf("services", spec.Name) !== undefined)
    throw new ControlError(
      "already-exists",
      `name conflicts with an existing object: service ${spec.Name} already exists`,
    );
  releaseExemptSlots(tx, { spec });
  const inherited = inheritVolumeBindings(tx.view, spec);
  const id = generateSwarmId(tx.context.platform.random);
  tx.put("services", {
    ...buildNewService(id, spec, tx.now),
    ...inherited.row,
    ...inheritAdoptedVolumes(tx.view, spec),
  });
  return { id, warnings: inherited.warnings };
}

/**
 * Applies a user's change to a service and adds the result to the transaction. Version numbers from
 * before the change become stale.
 */
export function applyServiceUpdate(
  tx: Transaction,
  row: ServiceRow,
  revise: (revision: RevisionContext) => ServiceRow,
): ServiceRow {
  const next = revise({
    at: tx.now,
    listTasks: () => tx.base.tasksOfService(row.id),
    findNode: (id) => tx.base.nodes.get(id),
  });
  checkJobRunLimit(next);
  tx.put("services", { ...omitStoreMetadata(next), changedOn: row.modifyIndex });
  releaseExemptSlots(tx, next);
  return next;
}

/** Rejects an update that would leave too many overlapping runs with completions to start. */
function checkJobRunLimit({ job, spec }: ServiceRow): void {
  const waiting = job?.earlierRuns?.length ?? 0;
  if (waiting < MAX_CONCURRENT_JOB_RUNS) return;
  throw createPreconditionError(
    `job ${spec.Name} already has ${waiting} unfinished runs; wait for one to finish, or set ` +
      `${SERVICE_OPTION_LABELS.overlap}=replace to cancel them`,
  );
}

export function deleteService(tx: Transaction, row: ServiceRow): void {
  checkOwner("service", row.spec);
  releaseLostSlots(tx, row);
  releaseServiceVolumes(tx, row);
  disownOtherRenewals(tx, row);
  tx.remove("services", row.id);
}

export function hasSameMode(a: ServiceSpec, b: ServiceSpec): boolean {
  return Object.keys(a.Mode)[0] === Object.keys(b.Mode)[0];
}

/**
 * Copies registry credentials from `from` to each container in `spec` that has none. Clients cannot
 * resend the credentials, because API responses omit them.
 */
export function inheritCredentials(spec: ServiceSpec, from: ServiceSpec): ServiceSpec {
  const previous = listContainers(from.TaskTemplate);
  return mapContainers(spec, (container) => {
    const { PullOptions } = previous.find(({ Name }) => Name === container.Name) ?? {};
    return PullOptions === undefined ? container : { PullOptions, ...container };
  });
}

/** Warns of the containers outside the cluster that write to volumes which a spec adds. */
export function warnAboutForeignWriters(
  view: WorkloadStateView,
  spec: ServiceSpec,
  previous: ServiceSpec | undefined,
): readonly string[] {
  const known = previous === undefined ? [] : listWritableVolumes(previous);
  const names = listWritableVolumes(spec).filter((name) => !known.includes(name));
  if (names.length === 0) return [];
  return listRows(view.nodes)
    .filter(compilePlacement(getServiceView(spec).task.placement))
    .flatMap((node) =>
      (node.inventory?.writers ?? [])
        .filter(({ localName }) => names.includes(localName))
        .map(
          ({ container, localName }) =>
            `container ${container} on ${getNodeHostname(node)} can also write to volume ${localName}; two writers can corrupt a database, so stop it unless they are meant to share the volume`,
        ),
    )
    .slice(0, MAX_WRITER_WARNINGS);
}

/** Warns if a service starts to write to data that another service uses on an eligible node. */
function warnAboutSecondWriter(
  view: WorkloadStateView,
  spec: ServiceSpec,
  previous: ServiceSpec | undefined,
): readonly string[] {
  const known = previous === undefined ? [] : listExclusiveData(previous);
  // A template may expand to another name for each service.
  const names = listExclusiveData(spec).filter(
    (one) => !known.includes(one) && !one.includes("{{"),
  );
  if (names.length === 0) return [];
  const isEligible = compilePlacement(getServiceView(spec).task.placement);
  const warnings = listRows(view.services).flatMap((other) => {
    const name = listExclusiveData(other.spec).find(
      (one) => names.includes(one) && isSharingUndeclared(spec, other.spec, one),
    );
    if (name === undefined) return [];
    const tasks = view.tasksOfService(other.id).filter(shouldTaskRun);
    const node = tasks.flatMap(({ nodeId }) => view.nodes.get(nodeId) ?? []).find(isEligible);
    if (node === undefined) return [];
    return `service ${other.spec.Name} on ${getNodeHostname(node)} also writes to ${name}; two writers can corrupt a database, so remove one, or if they are meant to share it, label one ${SERVICE_OPTION_LABELS.allowsOtherWriters}=true`;
  });
  return warnings.slice(0, MAX_WRITER_WARNINGS);
}

function listWritableVolumes(spec: ServiceSpec): readonly string[] {
  const { Mounts = [] } = getServiceView(spec).task.main;
  return Mounts.flatMap(({ Type, Source, ReadOnly }) =>
    Type === "volume" && Source && ReadOnly !== true ? [Source] : [],
  );
}
