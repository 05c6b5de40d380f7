import { listContainers, listDeliveries, type ServiceRow } from "../model/workload/index.ts";
import type { WorkloadStateView } from "../server/state/index.ts";

const imagesCache = new WeakMap<ServiceRow, readonly string[]>();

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

function listImages(service: ServiceRow): readonly string[] {
  const cached = imagesCache.get(service);
  if (cached !== undefined) return cached;
  const specs = [service.spec, service.previousSpec, ...service.versions.map(({ spec }) => spec)];
  const containers = specs.flatMap((spec) => (spec ? listContainers(spec.TaskTemplate) : []));
  const deliveries = specs.flatMap((spec) => (spec ? listDeliveries(spec.TaskTemplate) : []));
  const images = [...new Set([...containers.map(({ Image = "" }) => Image), ...deliveries])];
  imagesCache.set(service, images);
  return images;
}
