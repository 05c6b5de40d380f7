// Decides which applications an object belongs to.
import { getResource } from "../../../model/index.ts";
import { isResourceKind, type KubeObject } from "../../../model/kubernetes/index.ts";
import { type ServiceSpec, STACK_NAMESPACE_LABEL } from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";

/** Returns the IDs of an object's applications. A Helm release precedes its namespace. */
export function listApplicationIds(
  view: WorkloadStateView,
  {
    Owner: owner,
    Namespace: namespace,
    Labels,
  }: Pick<ServiceSpec, "Owner" | "Namespace" | "Labels">,
): readonly string[] {
  if (owner === undefined) {
    const stack = Labels[STACK_NAMESPACE_LABEL];
    return stack ? [`stack/${stack}`] : [];
  }
  if (owner.FrontEnd === "compose") return [`compose/${owner.Name}`];
  const find = (kind = "", name = ""): KubeObject | undefined =>
    isResourceKind(kind) ? getResource(view.resources, kind, namespace, name)?.object : undefined;
  const workload = find(owner.Kind, owner.Name);
  // Helm annotates a CronJob, but not the Jobs that it creates.
  const [parent] = workload?.metadata.ownerReferences ?? [];
  const release = getReleaseId(workload) ?? getReleaseId(find(parent?.kind, parent?.name));
  return [...(release === undefined ? [] : [release]), `namespace/${namespace}`];
}

/** Returns the ID of the Helm release that installed an object. */
export function getReleaseId(object: KubeObject | undefined): string | undefined {
  const { "meta.helm.sh/release-name": name, "meta.helm.sh/release-namespace": namespace } =
    object?.metadata.annotations ?? {};
  return name && namespace ? `helm/${namespace}/${name}` : undefined;
}

/** Returns the ID of a Helm release, if the object is the Secret with one of its revisions. */
export function getRecordedReleaseId({ kind, metadata }: KubeObject): string | undefined {
  const { owner, name } = metadata.labels ?? {};
  return kind === "Secret" && owner === "helm" && name
    ? `helm/${metadata.namespace}/${name}`
    : undefined;
}
