// Decides which applications an object belongs to.
import { appendToGroup } from "../../../../lib/util/collections/maps.ts";
import { filterInSteps } from "../../../../lib/util/steps.ts";
import { type ClusterProblem, getResource } from "../../../../model/index.ts";
import { isResourceKind, type KubeObject } from "../../../../model/kubernetes/index.ts";
import {
  formatVolumeReference,
  type ServiceSpec,
  STACK_NAMESPACE_LABEL,
} from "../../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";

type Member = Pick<ServiceSpec, "Owner" | "Namespace" | "Labels">;

/** Returns the IDs of an object's applications. A Helm release precedes its namespace. */
export function listApplicationIds(
  view: WorkloadStateView,
  { Owner: owner, Namespace: namespace, Labels }: Member,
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

/** Returns the problems by application ID, each with the namespace of its object. */
export function* groupProblems(
  view: WorkloadStateView,
  problems: readonly ClusterProblem[],
): Generator<void, ReadonlyMap<string, readonly ClusterProblem[]>> {
  const volumes = new Map<string, Member>();
  const ofVolumes = yield* filterInSteps(problems, ({ Volume }) => Boolean(Volume));
  for (const [, row] of ofVolumes.length > 0 ? view.volumes.entries() : []) {
    volumes.set(formatVolumeReference(row), findServiceSpec(view, row.service ?? "") ?? row.spec);
    yield;
  }
  const groups = new Map<string, ClusterProblem[]>();
  for (const problem of problems) {
    yield;
    const member = volumes.get(problem.Volume ?? "") ?? findSubject(view, problem);
    if (member === undefined) continue;
    for (const id of listApplicationIds(view, member)) {
      appendToGroup(groups, id, { ...problem, Namespace: member.Namespace ?? "" });
    }
  }
  return groups;
}

function findServiceSpec(view: WorkloadStateView, name: string): ServiceSpec | undefined {
  return view.services.get(view.idOf("services", name) ?? "")?.spec;
}

/** Returns the service, route or Kubernetes object that has a problem. It may have been deleted. */
function findSubject(view: WorkloadStateView, problem: ClusterProblem): Member | undefined {
  const service = findServiceSpec(view, problem.Service);
  if (service !== undefined) return service;
  const [Kind = "", path = ""] = problem.Resource?.split(" ") ?? [];
  const isRoute = Kind === "Ingress" || Kind === "Route";
  const route = isRoute ? view.routes.get(view.idOf("routes", path) ?? "") : undefined;
  if (route !== undefined) return route.spec;
  const scope = Kind === "Namespace" ? path : problem.Namespace;
  const [, Namespace = scope, Name = ""] = /^(.+?)\/(.+)$/.exec(path) ?? [];
  if (Namespace === undefined) return undefined;
  return { Owner: { FrontEnd: "kubernetes", Kind, Name }, Namespace, Labels: {} };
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
