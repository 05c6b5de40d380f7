import { memoizeByObject } from "../../lib/util/memoize.ts";
import { listContainers, listDeliveries, type ServiceRow } from "../../model/workload/index.ts";
import type { WorkloadStateView } from "../../server/state/index.ts";

/**
 * Returns the image references and deliveries that no service uses, neither now nor in a version
 * to which it can be rolled back. Yields after each service.
 */
export function* findUnusedImages(
  { services }: WorkloadStateView,
  references: readonly string[],
): Generator<void, readonly string[]> {
  const unused = new Set(references);
  for (const [, service] of services.entries()) {
    for (const image of listImages(service)) unused.delete(image);
    yield;
  }
  return [...unused];
}

const listImages = memoizeByObject((service: ServiceRow): readonly string[] => {
  const specs = [service.spec, service.previousSpec, ...service.versions.map(({ spec }) => spec)];
  const containers = specs.flatMap((spec) => (spec ? listContainers(spec.TaskTemplate) : []));
  const deliveries = specs.flatMap((spec) => (spec ? listDeliveries(spec.TaskTemplate) : []));
  return [...new Set([...containers.map(({ Image = "" }) => Image), ...deliveries])];
});
