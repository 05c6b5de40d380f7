import {
  type Container,
  isExtendedResource,
  listContainers,
  type PodSpec,
  parseQuantity,
  type ResourceList,
} from "../../../../model/kubernetes/index.ts";
import type { Resources } from "../../../../model/workload/index.ts";
import { toResources } from "./units.ts";

/**
 * Returns what a pod reserves on its node. An extended resource, such as `nvidia.com/gpu`, becomes
 * the generic resource of that name.
 */
export function sumRequests(spec: PodSpec): Resources {
  const names = new Set(listContainers(spec).flatMap((each) => Object.keys(getRequests(each))));
  const generic = [...names].filter(isExtendedResource).flatMap((Kind) => {
    const Value = getPeak(spec, (list) => Math.ceil(parseQuantity(list[Kind] ?? "0") ?? 0));
    return Value > 0 ? [{ DiscreteResourceSpec: { Kind, Value } }] : [];
  });
  return {
    NanoCPUs: getPeak(spec, (list) => toResources(list).NanoCPUs ?? 0),
    MemoryBytes: getPeak(spec, (list) => toResources(list).MemoryBytes ?? 0),
    ...(generic.length > 0 && { GenericResources: generic }),
  };
}

/**
 * Returns the most that a pod uses at one time. Each init container runs together with the
 * sidecars that precede it, and the other containers together with all sidecars.
 */
export function getPeak(
  { containers, initContainers = [] }: PodSpec,
  getAmount: (requests: ResourceList, limits?: ResourceList) => number,
): number {
  const measure = (each: Container): number => getAmount(getRequests(each), each.resources?.limits);
  let running = 0;
  let peak = 0;
  for (const container of initContainers) {
    const amount = measure(container);
    peak = Math.max(peak, running + amount);
    if (container.restartPolicy === "Always") running += amount;
  }
  for (const container of containers) running += measure(container);
  return Math.max(peak, running);
}

function getRequests({ resources }: Container): ResourceList {
  return { ...resources?.limits, ...resources?.requests };
}
