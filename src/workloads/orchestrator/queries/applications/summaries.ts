// Lists and describes applications. Their conditions follow from their services and problems.

import { compareStrings, sortInSteps } from "../../../../lib/util/sort-steps.ts";
import {
  applyProblems,
  type ClusterProblem,
  getProblemId,
  iterateResources,
  listDefinitions,
  type ResourceRow,
} from "../../../../model/index.ts";
import { getDefinedKind, type KubeObject } from "../../../../model/kubernetes/index.ts";
import {
  type ApplicationDetails,
  type ApplicationObject,
  type ApplicationService,
  type ApplicationSummary,
  formatVolumeReference,
  getApplicationNamespace,
  isOneOff,
  type ServiceCondition,
  type ServiceRoute,
  type ServiceRow,
  type WorkloadQuery,
} from "../../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { createNotFoundError } from "../../control/index.ts";
import { PERMANENT_NAMESPACES } from "../../kubernetes/objects.ts";
import { assessService } from "../../overview/service.ts";
import type { QueryContext } from "../context.ts";
import { describeOwner, listRoutes } from "../service-details.ts";
import {
  getRecordedReleaseId,
  getReleaseId,
  groupProblems,
  listApplicationIds,
} from "./membership.ts";

/** An application has the first of these conditions that one of its services has. */
const CONDITION_PRECEDENCE: readonly ServiceCondition[] = [
  "failing",
  "degraded",
  "updating",
  "starting",
  "running",
  "waiting",
  "stopped",
  "completed",
];
const MAX_EXAMPLES = 5;
/** The overview lists no more problems than this either. */
const MAX_PROBLEM_IDS = 200;
/** The routes of further services are omitted, because each service scans all endpoints. */
const MAX_SERVICES_WITH_ROUTES = 50;

/** Kubernetes kinds whose objects only mirror the state of others. */
const DERIVED_KINDS = ["Event", "Endpoints", "EndpointSlice"];

type Snapshot = Pick<QueryContext, "view" | "now" | "objectProblems">;

export function* listApplications(
  snapshot: Snapshot,
): Generator<void, readonly ApplicationSummary[]> {
  const summaries: ApplicationSummary[] = [];
  const problems = yield* groupProblems(snapshot.view, snapshot.objectProblems.all);
  for (const [id, rows] of yield* groupServices(snapshot.view)) {
    if (rows.length > 0 || problems.has(id) || !isPermanent(id))
      summaries.push((yield* assess(snapshot, id, rows, problems.get(id) ?? [])).summary);
    yield;
  }
  return summaries;
}

/** Throws `not-found` unless `target` is the ID of an application. */
export function* describeApplication(
  snapshot: Snapshot,
  { target: id, includesObjects }: WorkloadQuery<"Application.Describe">,
): Generator<void, ApplicationDetails> {
  const { view } = snapshot;
  const rows = (yield* groupServices(view)).get(id);
  if (rows === undefined) throw createNotFoundError(`application ${id} not found`);
  const problems = (yield* groupProblems(view, snapshot.objectProblems.all)).get(id) ?? [];
  const { summary, services } = yield* assess(snapshot, id, rows, problems);
  const routes = new Map<string, ServiceRoute>();
  for (const row of rows.slice(0, MAX_SERVICES_WITH_ROUTES))
    for (const route of yield* listRoutes(view, row)) routes.set(JSON.stringify(route), route);
  const objects = includesObjects === true ? yield* listApplicationObjects(view, id) : [];
  return {
    ...summary,
    ...markIfExceeding(
      id,
      objects.filter((object) => object.Type === "kubernetes"),
    ),
    Index: view.index,
    Removable: !isPermanent(id),
    Services: services,
    ProblemIDs: problems.slice(0, MAX_PROBLEM_IDS).map(getProblemId),
    Routes: [...routes.values()],
    Objects: objects,
  };
}

function markIfExceeding(
  id: string,
  members: readonly { readonly Namespace?: string }[],
): Pick<ApplicationSummary, "ExceedsNamespace"> {
  const own = getApplicationNamespace(id);
  const exceeds = id.startsWith("helm/") && members.some(({ Namespace }) => Namespace !== own);
  return exceeds ? { ExceedsNamespace: true } : {};
}

function isPermanent(id: string): boolean {
  return PERMANENT_NAMESPACES.some((name) => id === `namespace/${name}`);
}

/** Returns the services by application ID. A namespace or a Helm release may have none. */
function* groupServices(
  view: WorkloadStateView,
): Generator<void, ReadonlyMap<string, readonly ServiceRow[]>> {
  const groups = new Map<string, ServiceRow[]>();
  for (const { object } of iterateResources(view.resources, "Namespace")) {
    groups.set(`namespace/${object.metadata.name}`, []);
    yield;
  }
  for (const { object } of iterateResources(view.resources, "Secret")) {
    const release = getRecordedReleaseId(object);
    if (release !== undefined) groups.set(release, []);
    yield;
  }
  for (const [, row] of view.services.entries()) {
    for (const id of listApplicationIds(view, row.spec)) {
      const rows = groups.get(id) ?? [];
      // Skip `compose run` jobs, so that a failed one does not mark the project as failing.
      if (!isOneOff(row.spec)) rows.push(row);
      groups.set(id, rows);
    }
    yield;
  }
  return groups;
}

function* assess(
  { view, now, objectProblems }: Snapshot,
  id: string,
  rows: readonly ServiceRow[],
  ofObjects: readonly ClusterProblem[],
): Generator<void, { summary: ApplicationSummary; services: readonly ApplicationService[] }> {
  const services: ApplicationService[] = [];
  const problems = [...ofObjects];
  const tasks = { Running: 0, Desired: 0 };
  for (const row of yield* sortInSteps(rows, (a, b) => compareStrings(a.spec.Name, b.spec.Name))) {
    const { state, condition, problems: own } = assessService(view, row, now);
    problems.push(...own);
    if (row.job === undefined) tasks.Running += state.ready;
    tasks.Desired += state.desired;
    services.push({
      ID: row.id,
      Name: row.spec.Name,
      Owner: describeOwner(row.spec),
      Condition: objectProblems.adjustCondition(row.spec.Name, condition),
      Job: row.job !== undefined,
      Suspended: row.spec.Suspended === true,
    });
    yield;
  }
  const mark = markIfExceeding(id, [...rows.map(({ spec }) => spec), ...ofObjects]);
  const present = new Set(services.map((each) => each.Condition));
  const worst = CONDITION_PRECEDENCE.find((each) => present.has(each)) ?? null;
  const Condition = applyProblems(worst, problems);
  const Examples = services
    .filter((each) => each.Condition === worst)
    .slice(0, MAX_EXAMPLES)
    .map(({ Name }) => Name);
  return {
    summary: { ID: id, Condition, ServiceCount: rows.length, Examples, ...tasks, ...mark },
    services,
  };
}

// Lists the objects that are deleted with an application.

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
