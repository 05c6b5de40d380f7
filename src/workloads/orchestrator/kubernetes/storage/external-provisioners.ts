// Storage classes whose volumes a program in the cluster creates and deletes.
import { getOwnEntry } from "../../../../lib/util/objects.ts";
import {
  EXTERNAL_CLASS_ANNOTATION,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type StorageClass,
} from "../../../../model/kubernetes/index.ts";
import { withMetadata } from "../objects.ts";
import type { ReconcileContext } from "../reconcile-context.ts";

export function isExternalClass({ metadata }: StorageClass): boolean {
  return getOwnEntry(metadata.annotations, EXTERNAL_CLASS_ANNOTATION) === "true";
}

/**
 * Marks a new class as external if it comes from a chart that runs its own provisioner. Such charts
 * name it `cluster.local/RELEASE`. Other provisioners, such as a cloud's, do not run here.
 */
export function markExternalClass(storageClass: StorageClass): StorageClass {
  const { metadata, provisioner = "", volumeBindingMode } = storageClass;
  const isFromChart = getOwnEntry(metadata.annotations, "meta.helm.sh/release-name") !== undefined;
  const needsNode = volumeBindingMode === "WaitForFirstConsumer";
  if (!isFromChart || needsNode || !provisioner.startsWith("cluster.local/")) return storageClass;
  const annotations = { [EXTERNAL_CLASS_ANNOTATION]: "true", ...metadata.annotations };
  return withMetadata(storageClass, { annotations });
}

/** Adds the annotations by which a provisioner recognizes its claims. */
export function assignProvisioner(
  claim: PersistentVolumeClaim,
  { provisioner }: StorageClass,
): PersistentVolumeClaim {
  const annotations = {
    ...claim.metadata.annotations,
    "volume.kubernetes.io/storage-provisioner": provisioner,
    "volume.beta.kubernetes.io/storage-provisioner": provisioner,
  };
  return withMetadata(claim, { annotations });
}

/** Reports whether a released volume must stay until its provisioner has deleted the files. */
export function isDeletedExternally(
  pass: ReconcileContext,
  { metadata, spec }: PersistentVolume,
): boolean {
  const creator = getOwnEntry(metadata.annotations, "pv.kubernetes.io/provisioned-by");
  if (creator === undefined) return false;
  const storageClass = pass.get("StorageClass", spec.storageClassName ?? "");
  return storageClass?.provisioner === creator && isExternalClass(storageClass);
}
