// A StatefulSet's retention policy takes effect through the owner references of its claims: to the
// set for `whenDeleted: Delete`, and to a pod that a scale-down removes for `whenScaled: Delete`.
import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import {
  CLAIM_RETENTION_FINALIZER,
  type OwnerReference,
  type PersistentVolumeClaim,
  type Pod,
  type StatefulSet,
} from "../../../../model/kubernetes/index.ts";
import {
  findController,
  isTerminating,
  toControllerReference,
  withOwners,
  withoutFinalizer,
} from "../objects.ts";
import type { ReconcileContext } from "../reconcile-context.ts";
import type { Steps } from "../steps.ts";
import { INDEXES } from "../topics.ts";

/** Returns the StatefulSet that controls a pod. */
export function findStatefulSet(pass: ReconcileContext, pod: Pod): StatefulSet | undefined {
  const controller = findController(pod);
  if (controller?.kind !== "StatefulSet") return undefined;
  const set = pass.getSpec("StatefulSet", controller.name);
  return set?.metadata.uid === controller.uid ? set : undefined;
}

/**
 * Drops the references of a claim that the current policy no longer asks for. This must precede
 * garbage collection, which would act on them.
 */
export function dropOutdatedOwners(pass: ReconcileContext): void {
  const claim = pass.get("PersistentVolumeClaim", pass.name);
  const { kind, name = "" } = (claim && findController(claim)) ?? {};
  if (claim === undefined || (kind !== "StatefulSet" && kind !== "Pod")) return;
  const set = pass.getSpec("StatefulSet", kind === "Pod" ? name.replace(/-\d+$/, "") : name);
  if (set !== undefined) applyPolicy(pass, claim, set, undefined);
}

/** Applies the policy to the claims of a set's pod. A claim that no pod uses gets no owner. */
export function* syncClaimOwners(pass: ReconcileContext, pod: Pod): Steps {
  const set = findStatefulSet(pass, pod);
  if (set === undefined) return;
  const { volumeClaimTemplates: templates = [] } = set.spec;
  for (const { metadata } of templates) {
    if (pass.deferIfFull(templates.length)) return;
    const claim = pass.get("PersistentVolumeClaim", `${metadata.name}-${pod.metadata.name}`);
    if (claim !== undefined) applyPolicy(pass, claim, set, pod);
    yield;
  }
}

/** Lets a deleted set go once the store shows that its claims follow its final policy. */
export function* finalizeStatefulSet(pass: ReconcileContext, set: StatefulSet): Steps {
  if (set.metadata.finalizers?.includes(CLAIM_RETENTION_FINALIZER) !== true) return;
  let isSettled = true;
  const owned = INDEXES.dependents("PersistentVolumeClaim", pass.namespace, set.metadata.uid);
  const isStaged = (name: string): boolean =>
    pass.batch.isStaged(pass.getId("PersistentVolumeClaim", name));
  for (const id of [...pass.index.members.get(owned)]) {
    if (pass.deferIfFull(pass.index.members.count(owned))) return;
    const claim = pass.batch.get(id);
    if (claim?.kind === "PersistentVolumeClaim") applyPolicy(pass, claim, set, undefined);
    isSettled &&= !pass.batch.isStaged(id);
    yield;
  }
  for (const pod of yield* pass.listControlled("Pod", set)) {
    yield* syncClaimOwners(pass, pod);
    if (pass.deferIfFull()) return;
    for (const { metadata } of set.spec.volumeClaimTemplates ?? [])
      isSettled &&= !isStaged(`${metadata.name}-${pod.metadata.name}`);
  }
  if (!isSettled) return pass.scheduleAt(0);
  const finalized = withoutFinalizer(set, CLAIM_RETENTION_FINALIZER);
  pass.put(finalized);
  pass.delete(finalized);
}

/** Updates the controller of a claim. Without the `pod` that uses the claim, never adds one. */
function applyPolicy(
  pass: ReconcileContext,
  claim: PersistentVolumeClaim,
  set: StatefulSet,
  pod: Pod | undefined,
): void {
  const { ownerReferences = [] } = claim.metadata;
  const ordinal = findOrdinal(claim, set);
  if (ordinal === undefined || isTerminating(claim)) return;
  const current = findController(claim);
  const isSet = current?.uid === set.metadata.uid;
  const isPod = current?.kind === "Pod" && current.name === `${set.metadata.name}-${ordinal}`;
  if (current !== undefined && !isSet && !isPod) return;

  const { whenDeleted, whenScaled } = set.spec.persistentVolumeClaimRetentionPolicy;
  const isCondemned = whenScaled === "Delete" && ordinal >= set.spec.replicas;
  // The garbage collector removes the references to a set that orphans its dependents.
  const mayAdopt = pod !== undefined && set.metadata.finalizers?.includes("orphan") !== true;
  let wanted: OwnerReference | undefined;
  if (isCondemned && mayAdopt) wanted = toControllerReference(pod);
  else if (isCondemned && isPod) wanted = current;
  else if (whenDeleted === "Delete" && (mayAdopt || isSet)) wanted = toControllerReference(set);
  if (deepEqual(wanted, current)) return;
  // The garbage collector would remove this reference again, because another owner keeps the claim.
  const owner = wanted?.kind === "Pod" ? pod : set;
  const isShared = current === undefined && ownerReferences.length > 0;
  if (isShared && owner?.metadata.finalizers?.includes("foregroundDeletion")) return;
  const owners = [
    ...ownerReferences.filter((each) => each !== current),
    ...(wanted ? [wanted] : []),
  ];
  pass.put(withOwners(claim, owners));
}

/** Returns the ordinal in a claim's name, or `undefined` if no template of the set yields it. */
function findOrdinal(claim: PersistentVolumeClaim, set: StatefulSet): number | undefined {
  const [, prefix, ordinal] = /^(.*)-(\d+)$/.exec(claim.metadata.name) ?? [];
  const isFromTemplate = set.spec.volumeClaimTemplates?.some(
    ({ metadata }) => `${metadata.name}-${set.metadata.name}` === prefix,
  );
  return isFromTemplate === true ? Number(ordinal) : undefined;
}
