import { listResources } from "../../../../model/index.ts";
import {
  type AnyKubeObject,
  type Container,
  formatMillis,
  type LimitRangeItem,
  listContainers,
  type PodSpec,
  parseMillis,
  type ResourceList,
} from "../../../../model/kubernetes/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { getPeak } from "../translate/requests.ts";

/** Returns the items of a namespace's LimitRanges. */
export function listLimits(view: WorkloadStateView, namespace = ""): readonly LimitRangeItem[] {
  const rows = listResources(view.resources, "LimitRange", namespace);
  return rows.flatMap(({ object }) => object.spec?.limits ?? []);
}

/** Fills in the requests and limits that a new pod's containers lack. The first item wins. */
export function withDefaultResources(spec: PodSpec, items: readonly LimitRangeItem[]): PodSpec {
  const defaults = items.filter(({ type }) => type === "Container");
  if (defaults.length === 0) return spec;
  const fill = (container: Container): Container => {
    let { requests, limits } = container.resources ?? {};
    for (const item of defaults) {
      // Not every stored item has the defaults that Kubernetes derives from its bounds.
      const defaultLimits = { ...item.max, ...item.default };
      requests = { ...item.min, ...defaultLimits, ...item.defaultRequest, ...requests };
      limits = { ...defaultLimits, ...limits };
    }
    const lists = Object.entries({ limits, requests });
    const filled = lists.filter(([, list = {}]) => Object.keys(list).length > 0);
    return { ...container, resources: { ...container.resources, ...Object.fromEntries(filled) } };
  };
  const initContainers = spec.initContainers?.map(fill);
  const containers = spec.containers.map(fill);
  return { ...spec, containers, ...(initContainers && { initContainers }) };
}

/** Returns the first bound that a pod or claim violates, or `undefined`. */
export function findLimitViolation(
  object: AnyKubeObject,
  items: readonly LimitRangeItem[],
): string | undefined {
  for (const { type, min = {}, max = {}, maxLimitRequestRatio: ratios = {} } of items) {
    for (const name of Object.keys({ ...min, ...max, ...ratios })) {
      const [lowest, highest, ratio] = [min[name], max[name], ratios[name]];
      const show = (what: string, millis: number, like: string): string =>
        millis === 0 ? `no ${what} is specified` : `${what} is ${formatMillis(millis, like)}`;
      for (const [request, limit] of listAmounts(object, type, name)) {
        if (lowest && request < parseMillis(lowest))
          return `minimum ${name} usage per ${type} is ${lowest}, but ${show("request", request, lowest)}`;
        if (highest && (limit === 0 || limit > parseMillis(highest)))
          return `maximum ${name} usage per ${type} is ${highest}, but ${show(type === "PersistentVolumeClaim" ? "request" : "limit", limit, highest)}`;
        if (ratio && (limit === 0 || limit * 1000 > request * parseMillis(ratio)))
          return `${name} max limit to request ratio per ${type} is ${ratio}, but ${show("limit", limit, "")} and ${show("request", request, "")}`;
      }
    }
  }
  return undefined;
}

/** Returns the request and the limit, in thousandths, of each part that a type of item bounds. */
function listAmounts(object: AnyKubeObject, type: string, name: string): [number, number][] {
  const read = (list: ResourceList | undefined): number => parseMillis(list?.[name]);
  if (object.kind === "PersistentVolumeClaim" && type === object.kind) {
    const size = read(object.spec.resources?.requests);
    return [[size, size]];
  }
  if (object.kind !== "Pod") return [];
  const { spec } = object;
  if (type === "Pod") return [[getPeak(spec, read), getPeak(spec, (_, limits) => read(limits))]];
  const containers = type === "Container" ? listContainers(spec) : [];
  return containers.map(({ resources }) => [read(resources?.requests), read(resources?.limits)]);
}
