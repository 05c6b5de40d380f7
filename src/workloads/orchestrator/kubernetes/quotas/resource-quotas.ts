import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import { memoizeByObject } from "../../../../lib/util/memoize.ts";
import { buildResourcePutChange, getResourceId, listResources } from "../../../../model/index.ts";
import {
  type AnyKubeObject,
  formatMillis,
  getResourceInfo,
  type Kind,
  type KubeObject,
  listContainers,
  matchesSelector,
  parseMillis,
  type ResourceQuota,
} from "../../../../model/kubernetes/index.ts";
import { createForbiddenError } from "../../../../model/kubernetes/schema/index.ts";
import type { WorkloadChange } from "../../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { recordCreationFailure } from "../events.ts";
import { listNamespacedKinds } from "../objects.ts";
import { getQosClass, isPodFinished } from "../pod-status.ts";
import type { ReconcileContext } from "../reconcile-context.ts";
import type { Steps } from "../steps.ts";
import { INDEXES } from "../topics.ts";
import { getPeak } from "../translate/requests.ts";
import { findLimitViolation, listLimits } from "./limit-ranges.ts";

/** Amounts in thousandths, by the names that quotas use. */
type Usage = ReadonlyMap<string, number>;

const ONE = 1000;
const CLASS_SUFFIX = ".storageclass.storage.k8s.io/";

/** Updates the status of a ResourceQuota. */
export function* reconcileQuota(pass: ReconcileContext): Steps {
  const quota = pass.get("ResourceQuota", pass.name);
  if (quota) pass.put(yield* recountQuota(pass.view, quota, (kind) => pass.listAll(kind)));
}

/** Charges an object that a controller is about to create. A refusal becomes an event of `owner`. */
export function* admitCreation(
  pass: ReconcileContext,
  owner: KubeObject,
  object: AnyKubeObject,
): Steps<boolean> {
  const listQuotas = () => [...pass.list(INDEXES.kind("ResourceQuota", pass.namespace))];
  // The store can commit an earlier batch's charge and then skip its object, so count again.
  for (const quota of listQuotas().filter((each) => !pass.batch.isStaged(getResourceId(each))))
    pass.put(yield* recountQuota(pass.view, quota, (kind) => pass.listAll(kind)));
  pass.subscribe(INDEXES.kind("LimitRange", pass.namespace));
  const violation = findLimitViolation(object, listLimits(pass.view, pass.namespace));
  const outcome = violation ?? chargeQuotas(listQuotas(), object);
  if (typeof outcome === "string") {
    const subject = { kind: object.kind, name: object.metadata.name };
    recordCreationFailure(pass, owner, createForbiddenError(subject, outcome).message);
    return false;
  }
  for (const quota of outcome) {
    pass.put(quota);
    pass.batch.pendingCharges.set(getResourceId(quota), pass.namespace);
  }
  return true;
}

/**
 * Returns the changes that charge a client's write to the quotas. They are committed with it, so
 * concurrent writes cannot share the same room. Throws if a quota refuses the object.
 */
export function* planCharges(
  view: WorkloadStateView,
  object: AnyKubeObject,
): Steps<readonly WorkloadChange[]> {
  const { name, namespace } = object.metadata;
  const findRow = (of: AnyKubeObject) => view.resources.get(getResourceId(of));
  const list = (kind: Kind) =>
    listResources(view.resources, kind, namespace).map((row) => row.object);
  const quotas: ResourceQuota[] = [];
  for (const { object: quota } of listResources(view.resources, "ResourceQuota", namespace)) {
    const isCounted = deepEqual(quota.spec?.hard, quota.status?.hard);
    const { status } = isCounted ? quota : yield* recountQuota(view, quota, list);
    // The stored amounts include the objects that a controller has charged, but not yet created.
    const used = { ...status?.used, ...quota.status?.used };
    quotas.push({ ...quota, status: { ...status, used } });
  }
  const outcome = chargeQuotas(quotas, object, findRow(object)?.object);
  if (typeof outcome === "string") throw createForbiddenError({ kind: object.kind, name }, outcome);
  return outcome.map((quota) => buildResourcePutChange(quota, findRow(quota)?.modifyIndex ?? 0));
}

/** Returns a quota whose status counts the objects that `list` returns for each kind. */
function* recountQuota(
  view: WorkloadStateView,
  quota: ResourceQuota,
  list: (kind: Kind) => Iterable<AnyKubeObject>,
): Steps<ResourceQuota> {
  const hard = quota.spec?.hard;
  if (hard === undefined) return { ...quota, status: {} };
  const totals = new Map<string, number>();
  for (const kind of listNamespacedKinds(view.resources))
    for (const object of isCountedKind(quota, kind) ? list(kind) : []) {
      for (const [name, amount] of getUsage(quota, object) ?? [])
        totals.set(name, (totals.get(name) ?? 0) + amount);
      yield;
    }
  const used: Record<string, string> = {};
  for (const [name, limit] of Object.entries(hard))
    used[name] = formatMillis(totals.get(name) ?? 0, limit);
  return { ...quota, status: { hard, used } };
}

/** Adds an object's growth to the quotas. Returns those that change, or why one refuses it. */
function chargeQuotas(
  quotas: readonly ResourceQuota[],
  object: AnyKubeObject,
  before?: AnyKubeObject,
): readonly ResourceQuota[] | string {
  const charged: ResourceQuota[] = [];
  for (const quota of quotas) {
    const { metadata, spec, status } = quota;
    const [usage, previous] = [getUsage(quota, object), getUsage(quota, before)];
    if (usage === undefined) continue;
    let used = status?.used;
    for (const [name, limit] of Object.entries(spec?.hard ?? {})) {
      const lacking = before ? undefined : findContainerWithout(name, object);
      if (lacking) return `failed quota: ${metadata.name}: must specify ${name} for: ${lacking}`;
      const growth = (usage.get(name) ?? 0) - (previous?.get(name) ?? 0);
      if (growth <= 0) continue;
      const total = parseMillis(used?.[name]) + growth;
      if (total > parseMillis(limit))
        return `exceeded quota: ${metadata.name}, requested: ${name}=${formatMillis(growth, limit)}, used: ${name}=${used?.[name] ?? 0}, limited: ${name}=${limit}`;
      used = { ...used, [name]: formatMillis(total, limit) };
    }
    if (used && used !== status?.used) charged.push({ ...quota, status: { ...status, used } });
  }
  return charged;
}

/** Returns the name of a container that would escape a quota on CPU or memory. */
function findContainerWithout(name: string, object: AnyKubeObject): string | undefined {
  const [, prefix, resource] = /^(requests\.|limits\.)?(cpu|memory)$/.exec(name) ?? [];
  if (object.kind !== "Pod" || resource === undefined) return undefined;
  const list = prefix === "limits." ? "limits" : "requests";
  return listContainers(object.spec).find(({ resources }) => !resources?.[list]?.[resource])?.name;
}

/** Returns what an object counts toward a quota, or `undefined` if it is outside its scopes. */
function getUsage({ spec }: ResourceQuota, object: AnyKubeObject | undefined): Usage | undefined {
  const selected = spec?.scopeSelector?.matchExpressions ?? [];
  const matchExpressions = [
    ...(spec?.scopes ?? []).map((key) => ({ key, operator: "Exists" as const })),
    ...selected.map((each) => ({ ...each, key: each.scopeName })),
  ];
  if (matchExpressions.length === 0) return object && measureObject(object);
  if (object?.kind !== "Pod") return undefined;
  const { activeDeadlineSeconds, priorityClassName } = object.spec;
  const scopes = {
    [activeDeadlineSeconds ? "Terminating" : "NotTerminating"]: "",
    [getQosClass(object.spec) === "BestEffort" ? "BestEffort" : "NotBestEffort"]: "",
    ...(priorityClassName && { PriorityClass: priorityClassName }),
  };
  return matchesSelector({ matchExpressions }, scopes) ? measureObject(object) : undefined;
}

/** Reports whether the objects of a kind can count toward a quota. */
function isCountedKind({ spec }: ResourceQuota, kind: Kind): boolean {
  const hasAmounts = kind === "Pod" || kind === "PersistentVolumeClaim" || kind === "Service";
  return hasAmounts || listCountNames(kind).some((name) => spec?.hard?.[name] !== undefined);
}

function listCountNames(kind: Kind): readonly string[] {
  const { group, plural } = getResourceInfo(kind);
  return group === "" ? [plural, `count/${plural}`] : [`count/${plural}.${group}`];
}

const measureObject = memoizeByObject((object: AnyKubeObject): Usage => {
  const usage = new Map(listCountNames(object.kind).map((name) => [name, ONE]));
  if (object.kind === "Service") {
    const { type, ports = [] } = object.spec;
    usage.set("services.loadbalancers", type === "LoadBalancer" ? ONE : 0);
    usage.set("services.nodeports", ports.filter(({ nodePort }) => nodePort).length * ONE);
  } else if (object.kind === "PersistentVolumeClaim") {
    const size = parseMillis(object.spec.resources?.requests?.["storage"]);
    for (const prefix of ["", `${object.spec.storageClassName ?? ""}${CLASS_SUFFIX}`])
      usage.set(`${prefix}requests.storage`, size).set(`${prefix}persistentvolumeclaims`, ONE);
  } else if (object.kind === "Pod") {
    if (isPodFinished(object)) return usage.set("pods", 0);
    const lists = listContainers(object.spec).map(({ resources }) => resources?.requests ?? {});
    for (const name of new Set(lists.flatMap(Object.keys))) {
      const request = getPeak(object.spec, (requests) => parseMillis(requests[name]));
      const limit = getPeak(object.spec, (_, limits) => parseMillis(limits?.[name]));
      usage.set(`requests.${name}`, request).set(`limits.${name}`, limit);
      if (!usage.has(name)) usage.set(name, request);
    }
  }
  return usage;
});
