// A volume row holds the data of one PersistentVolume. While a claim is bound, the row has the
// claim's name and owner, because tasks find it by that name. Otherwise the PersistentVolume owns it.
import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import type {
  PersistentVolume,
  PersistentVolumeClaim,
} from "../../../../model/kubernetes/index.ts";
import {
  buildNfsDriverOptions,
  ENGINE_VOLUME_LABELS,
  RETAIN_VOLUME_LABEL,
  type VolumeRow,
  type VolumeSpec,
} from "../../../../model/workload/index.ts";
import { omitStoreMetadata } from "../../plan/index.ts";
import { PERMANENT_NAMESPACES, qualifyName, toObjectOwner } from "../objects.ts";
import type { ReconcileContext } from "../reconcile-context.ts";
import { INDEXES } from "../topics.ts";
import { toNfsExport } from "../translate/volumes.ts";

/** Label with the name of the PersistentVolume whose data a row holds. */
const VOLUME_LABEL = "io.kvorum.persistent-volume";
/** A claim's annotations with this prefix become labels, which hold the options of any volume. */
const OPTION_PREFIX = "kvorum.";
const ID_SUFFIX_LENGTH = 8;

export function getProvisionedVolumeName(claimUid: string): string {
  return `pvc-${claimUid}`;
}

/** Returns the driver that mounts a volume, or `undefined` if the engine stores its data. */
export function getVolumeDriver({ spec }: PersistentVolume): VolumeSpec["Driver"] {
  if (spec.nfs !== undefined)
    return {
      Name: "local",
      Options: buildNfsDriverOptions(toNfsExport(spec.nfs, spec.mountOptions)),
    };
  const device = spec.hostPath?.path ?? spec.local?.path;
  if (device === undefined) return undefined;
  return { Name: "local", Options: { type: "none", o: "bind", device } };
}

/** Reports whether the policy keeps the data. Removing a row never deletes a driver's data. */
export function retainsData(volume: PersistentVolume): boolean {
  const { persistentVolumeReclaimPolicy: policy } = volume.spec;
  return policy !== "Delete" && getVolumeDriver(volume) === undefined;
}

export function isRetained({ spec }: VolumeRow): boolean {
  return spec.Labels[RETAIN_VOLUME_LABEL] === "true";
}

/** Reports whether a row fits a volume's source. An earlier volume of its name may have left it. */
export function holdsDataOf(row: VolumeRow, volume: PersistentVolume): boolean {
  return row.removing !== true && deepEqual(row.spec.Driver, getVolumeDriver(volume));
}

/** Returns the row with the data that an earlier claim has left in a volume. */
export function findReleasedRow(
  pass: ReconcileContext,
  volume: PersistentVolume,
): VolumeRow | undefined {
  const id = pass.getId("PersistentVolume", volume.metadata.name);
  return pass.listOwned("volumes", id).find((row) => holdsDataOf(row, volume));
}

/** Returns the spec of a bound claim's row. `before` is the row's current spec, if it exists. */
export function buildClaimedSpec(
  pass: ReconcileContext,
  claim: PersistentVolumeClaim,
  volume: PersistentVolume,
  before: VolumeSpec | undefined,
): VolumeSpec {
  const { namespace = "", name, annotations = {} } = claim.metadata;
  const Driver = getVolumeDriver(volume);
  const { Exclusive: _exclusive, ...kept }: Partial<VolumeSpec> = before ?? {};
  const namespaceUid = PERMANENT_NAMESPACES.includes(namespace)
    ? undefined
    : pass.peek("Namespace", namespace)?.metadata.uid;
  const isOption = ([key]: readonly [string, string]): boolean => key.startsWith(OPTION_PREFIX);
  const { [ENGINE_VOLUME_LABELS.namespaceUid]: _uid, ...inherited } = buildLabels(volume, before);
  const labels = Object.entries(inherited).filter((label) => !isOption(label));
  if (namespaceUid !== undefined) labels.push([ENGINE_VOLUME_LABELS.namespaceUid, namespaceUid]);
  const options = Object.entries(annotations).filter(isOption);
  return {
    ...kept,
    Name: qualifyName(namespace, name),
    Labels: Object.fromEntries([...labels, ...options]),
    Namespace: namespace,
    Owner: toObjectOwner(claim),
    ...(Driver && { Driver }),
    ...(claim.spec.accessModes?.includes("ReadWriteOncePod") && { Exclusive: true }),
    ...(volume.spec.local && { Dedicated: true }),
  };
}

export function buildLabels(
  volume: PersistentVolume,
  before: VolumeSpec | undefined,
): VolumeSpec["Labels"] {
  const { [RETAIN_VOLUME_LABEL]: _previous, ...labels } = before?.Labels ?? {};
  return {
    ...labels,
    [VOLUME_LABEL]: volume.metadata.name,
    ...(retainsData(volume) && { [RETAIN_VOLUME_LABEL]: "true" }),
  };
}

/**
 * Hands the row of a deleted claim over to its PersistentVolume. Running tasks keep the data,
 * because they refer to the row by ID, but no new task finds it.
 */
export function releaseRow(pass: ReconcileContext, row: VolumeRow): void {
  const { Namespace: _namespace, ...spec } = row.spec;
  const claimUid = spec.Owner?.Uid ?? "";
  // Rows of earlier versions have no label.
  const [bound] = pass.listSpecs(INDEXES.volumesByClaim(claimUid));
  const name =
    spec.Labels[VOLUME_LABEL] ?? bound?.metadata.name ?? getProvisionedVolumeName(claimUid);
  const uid = pass.peek("PersistentVolume", name)?.metadata.uid ?? "";
  updateRow(pass, row, {
    spec: {
      ...spec,
      Name: `${spec.Name}~${row.id.slice(0, ID_SUFFIX_LENGTH)}`,
      Owner: { FrontEnd: "kubernetes", Kind: "PersistentVolume", Name: name, Uid: uid },
    },
  });
}

/** Stages a change to a row, unless it has no effect. */
export function updateRow(
  pass: ReconcileContext,
  row: VolumeRow,
  fields: Partial<Pick<VolumeRow, "spec" | "removing">>,
): void {
  const updated = { ...row, ...fields };
  if (!deepEqual(updated, row))
    pass.write({ table: "volumes", seen: row.modifyIndex, put: omitStoreMetadata(updated) });
}
