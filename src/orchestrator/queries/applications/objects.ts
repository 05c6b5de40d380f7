// Lists the objects that are deleted with an application.
import { listDefinitions, type ResourceRow } from "../../../model/index.ts";
import { getDefinedKind, type KubeObject } from "../../../model/kubernetes/index.ts";
import { type ApplicationObject, formatVolumeReference } from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { getRecordedReleaseId, getReleaseId, listApplicationIds } from "./membership.ts";

/** Kubernetes kinds whose objects only mirror the state of others. */
const DERIVED_KINDS = ["Event", "Endpoints", "EndpointSlice"];

/** Returns the objects in the order in which to delete them. Yields after each row that it reads. */
export function listApplicationObjects(
  view: WorkloadStateView,
  id: string,
): Generator<void, ApplicationObject[]> {
  return /^(compose|stack)\//.test(id)
    ? listProjectObjects(view, id)
    : listKubernetesObjects(view, id);
}

function* listProjectObjects(
  view: WorkloadStateView,
  id: string,
): Generator<void, ApplicationObject[]> {
  const objects: ApplicationObject[] = [];
  for (const Kind of ["service", "route", "secret", "config", "network", "volume"] as const)
    for (const [rowId, { spec, createIndex: CreateIndex }] of view[`${Kind}s`].entries()) {
      yield;
      if (!listApplicationIds(view, spec).includes(id)) continue;
      const volume = Kind === "volume" ? view.volumes.get(rowId) : undefined;
      const Title = volume === undefined ? spec.Name : formatVolumeReference(volume);
      objects.push({
        Type: "workload",
        Kind,
        Name: spec.Name,
        KindTitle: Kind,
        Title,
        CreateIndex,
      });
    }
  return objects;
}

function* listKubernetesObjects(
  view: WorkloadStateView,
  id: string,
): Generator<void, ApplicationObject[]> {
  const customKinds = new Map<string, string | undefined>(
    listDefinitions(view.resources).map((each) => [getDefinedKind(each), each.spec.names.kind]),
  );
  const describe = ({
    object: { kind, metadata },
    createIndex,
  }: ResourceRow): ApplicationObject => ({
    Type: "kubernetes",
    Kind: kind,
    Namespace: metadata.namespace ?? "",
    Name: metadata.name,
    Uid: metadata.uid,
    KindTitle: customKinds.get(kind) ?? kind,
    Title: metadata.name,
    CreateIndex: createIndex,
  });
  const objects: ApplicationObject[] = [];
  // Helm's records go last, so that a removal that fails halfway can be repeated.
  const records: ApplicationObject[] = [];
  for (const [, row] of view.resources.entries()) {
    yield;
    if (getRecordedReleaseId(row.object) === id) records.push(describe(row));
    else if (isDeletedWith(row.object, id)) objects.push(describe(row));
  }
  return [...objects, ...records];
}

function isDeletedWith(object: KubeObject, id: string): boolean {
  const { kind, metadata } = object;
  // An owned object goes with its owner. A claim is named anyway, because it holds data.
  if (metadata.ownerReferences?.length && kind !== "PersistentVolumeClaim") return false;
  if (getReleaseId(object) === id)
    return metadata.annotations?.["helm.sh/resource-policy"] !== "keep";
  const namespace = kind === "Namespace" ? metadata.name : (metadata.namespace ?? "");
  return id === `namespace/${namespace}` && !DERIVED_KINDS.includes(kind);
}
