import { buildResourceId } from "../../../../model/index.ts";
import type { PersistentVolume } from "../../../../model/kubernetes/index.ts";
import { admitDeletion } from "../admitted-deletions.ts";
import { isTerminating, withFinalizer, withoutFinalizer } from "../objects.ts";
import type { ReconcileContext } from "../reconcile-context.ts";
import { buildLabels, holdsDataOf, isRetained, retainsData, updateRow } from "./claim-data.ts";
import { isDeletedExternally } from "./external-provisioners.ts";

/** Keeps a deleted volume, and with it the reclaim policy, until the policy has been applied. */
export const VOLUME_FINALIZER = "kubernetes.io/pv-protection";

/**
 * Sets the phase of a PersistentVolume without a claim, and applies its reclaim policy. No other
 * controller deletes the data of a claim.
 */
export function reconcilePersistentVolume(pass: ReconcileContext): void {
  const volume = pass.get("PersistentVolume", pass.name);
  const rows = pass.listOwned("volumes").filter(({ removing }) => removing !== true);
  if (volume === undefined) {
    for (const row of rows) if (!isRetained(row)) updateRow(pass, row, { removing: true });
    return;
  }
  const { claimRef, persistentVolumeReclaimPolicy: policy } = volume.spec;
  const isReleased = claimRef?.uid !== undefined;
  const isInUse = isReleased && isClaimed(pass, volume);
  const isReclaimed = isReleased && policy === "Delete" && !isDeletedExternally(pass, volume);
  const isEnding =
    !isInUse && (isTerminating(volume) || (isReclaimed && admitDeletion(pass, volume)));
  let isSettled = true;
  for (const row of rows) {
    const isOwn = holdsDataOf(row, volume);
    if (isOwn ? isEnding && !retainsData(volume) : !isRetained(row)) {
      updateRow(pass, row, { removing: true });
      isSettled = false;
    } else if (isOwn) {
      updateRow(pass, row, { spec: { ...row.spec, Labels: buildLabels(volume, row.spec) } });
      isSettled &&= isRetained(row) === retainsData(volume);
    }
  }
  if (!isEnding) {
    // A volume has no namespace that could hold a `FailedDelete` event.
    const message = isReclaimed && pass.reviews.deletions.findRefusal(pass.id);
    const status = {
      phase: isReleased ? "Released" : "Available",
      ...(message && { message }),
    } as const;
    pass.put({ ...withFinalizer(volume, VOLUME_FINALIZER), ...(!isInUse && { status }) });
  } else if (isSettled) {
    const finalized = withoutFinalizer(volume, VOLUME_FINALIZER);
    pass.put(finalized);
    pass.delete(finalized);
  }
}

/** Reports whether the claim that a volume refers to exists, or still owns the data. */
function isClaimed(pass: ReconcileContext, { spec, status }: PersistentVolume): boolean {
  const { namespace, name = "", uid } = spec.claimRef ?? {};
  if (namespace === undefined) return true;
  const claimId = buildResourceId("PersistentVolumeClaim", namespace, name);
  pass.subscribe(claimId);
  if (pass.batch.get(claimId)?.metadata.uid === uid) return true;
  const rows = pass.listOwned("volumes", claimId);
  if (rows.some((row) => row.spec.Owner?.Uid === uid && row.removing !== true)) return true;
  // A volume that was restored before its claim's namespace must not be reclaimed yet.
  const wasBound = status?.phase === "Bound" || status?.phase === "Released";
  return !wasBound && pass.getSpec("Namespace", namespace) === undefined;
}
