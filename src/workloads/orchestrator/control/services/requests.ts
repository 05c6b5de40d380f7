import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import {
  ControlError,
  type ControlRequest,
  type CreatedObject,
  FIRST_REVISION,
  omitCredentials,
  type ServiceRow,
  type ServiceSpec,
} from "../../../../model/workload/index.ts";
import {
  applyServiceSpecUpdate,
  omitStoreMetadata,
  promoteService,
  rollBackService,
} from "../../plan/index.ts";
import { createOutOfSequenceError, createPreconditionError } from "../errors.ts";
import { generateServiceName } from "../names.ts";
import { checkOwner, withOwnership } from "../ownership.ts";
import { findService, isCurrentVersion } from "../references.ts";
import type { Transaction } from "../transaction.ts";
import { warnAboutChangedMounts } from "../volumes/left-behind.ts";
import { retainAutoscaledReplicas } from "./autoscaling.ts";
import { checkIngressNetworkExists } from "./cluster-checks.ts";
import { checkReferencedObjectsExist, resolveNetworks } from "./dependencies.ts";
import { withKeyAccess } from "./key-access.ts";
import {
  applyServiceUpdate,
  checkServiceReferences,
  hasSameMode,
  inheritCredentials,
  insertService,
  validateService,
} from "./write.ts";

export function getServiceSpec(
  tx: Transaction,
  { target }: ControlRequest<"Service.GetSpec">,
): ServiceSpec {
  const { spec } = findService(tx.view, target);
  return { ...spec, TaskTemplate: omitCredentials(spec.TaskTemplate) };
}

export function createService(
  tx: Transaction,
  request: ControlRequest<"Service.Create">,
): CreatedObject {
  const scaled = retainAutoscaledReplicas(resolveSpec(tx, request.spec));
  const spec = withOwnership(withKeyAccess(tx, scaled.spec));
  const ignored = validateService(tx, spec);
  checkServiceReferences(tx.view, spec, { id: "" });
  const { id, warnings } = insertService(tx, spec);
  return { id, warnings: [...ignored, ...scaled.warnings, ...warnings] };
}

export function updateService(
  tx: Transaction,
  { target, version, credentialsFrom, rollback, ...request }: ControlRequest<"Service.Update">,
): { readonly warnings: readonly string[]; readonly revision: number } {
  const { view } = tx;
  const resolved = resolveSpec(tx, request.spec);
  const row = findService(view, target);
  checkOwner("service", row.spec);
  const source = credentialsFrom === "spec" ? row.spec : row.previousSpec;
  if (source === undefined)
    throw new ControlError("unresolved", "service does not have a previous spec");
  const scaled = retainAutoscaledReplicas(withKeyAccess(tx, resolved, row.spec), row.spec);
  const spec = withOwnership(inheritCredentials(scaled.spec, source), row.spec);
  const warnings = [...validateService(tx, spec, row), ...scaled.warnings];
  checkServiceReferences(view, spec, { id: row.id, previous: row.spec });
  checkImmutableFields(row, spec);
  if (!isCurrentVersion(row, version)) throw createOutOfSequenceError();
  const { specIndex } = applyServiceUpdate(tx, row, (revision) => {
    if (rollback === undefined) return applyServiceSpecUpdate(row, spec, revision);
    const number = rollback === "previous" ? undefined : rollback;
    const restored = rollBackService(row, revision, number);
    const wanted = number === undefined ? "previous spec" : `version ${number}`;
    if (restored === undefined)
      throw createPreconditionError(`service ${row.id} does not have a ${wanted}`);
    checkIngressNetworkExists(view, restored.spec);
    // `compose up` removes the secrets and configs of old versions. Swarm does not check this.
    if (row.spec.Owner?.FrontEnd === "compose") checkReferencedObjectsExist(view, restored.spec);
    warnings.push(...warnAboutChangedMounts(view, restored.spec, row));
    return { ...restored, spec: retainAutoscaledReplicas(restored.spec, row.spec).spec };
  });
  if (rollback === "previous" && specIndex !== (row.previousSpecIndex ?? FIRST_REVISION))
    warnings.push(
      `the previous version never became healthy, so ${row.spec.Name} returns to the last one that did; see kvorum service versions ${row.spec.Name}`,
    );
  if (rollback === "previous" && specIndex === row.specIndex)
    warnings.push(...warnAboutUndoneScaling(row));
  return { warnings, revision: specIndex };
}

/** Names the way to the earlier revision, because as in Swarm, scaling counts as the last edit. */
function warnAboutUndoneScaling({ spec, previousSpec, versions }: ServiceRow): readonly string[] {
  const earlier = versions.find(
    (version) => !version.unhealthy && !deepEqual(version.spec.TaskTemplate, spec.TaskTemplate),
  );
  if (earlier === undefined || deepEqual(previousSpec?.Mode, spec.Mode)) return [];
  return [
    `the last edit scaled ${spec.Name}, so the rollback undoes only that; to return to the earlier revision, run kvorum service rollback --to ${earlier.number} ${spec.Name}`,
  ];
}

export function promoteUpdate(
  tx: Transaction,
  { target }: ControlRequest<"Service.Promote">,
): void {
  const row = findService(tx.view, target);
  checkOwner("service", row.spec);
  if (row.updateStatus?.state !== "paused")
    throw createPreconditionError(
      `service ${row.spec.Name} has no update that waits to be promoted`,
    );
  tx.put("services", omitStoreMetadata(promoteService(row, tx.now)));
}

function resolveSpec({ view, context }: Transaction, spec: ServiceSpec): ServiceSpec {
  const Name = spec.Name || generateServiceName(context.platform.random);
  return resolveNetworks(view, { ...spec, Name });
}

function checkImmutableFields({ spec: stored }: ServiceRow, spec: ServiceSpec): void {
  if (
    !deepEqual(spec.Networks, stored.Networks) &&
    deepEqual(spec.TaskTemplate.Networks, stored.TaskTemplate.Networks)
  )
    throw new ControlError(
      "unsupported",
      "networks must be migrated to TaskSpec before being changed",
    );
  if (!hasSameMode(spec, stored))
    throw new ControlError("unsupported", "service mode change is not allowed");
  if (spec.Name !== stored.Name)
    throw new ControlError("unsupported", "renaming services is not supported");
}
