import {
  getUnsupportedProcessOptions,
  isEncryptedNetwork,
  isProcessImage,
  type NetworkRow,
  type ServiceSpec,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { createInvalidSpecError } from "../errors.ts";

/**
 * Rejects container-only options on a service that runs plain processes, and returns warnings.
 *
 * Options that the `previous` spec already had produce only a warning, so that a service from an
 * earlier version can still be updated. Networks that are neither internal nor encrypted also
 * produce only a warning, because a stack attaches every service to a network.
 */
export function checkProcessOptions(
  view: WorkloadStateView,
  spec: ServiceSpec,
  previous?: ServiceSpec,
): readonly string[] {
  const options = unsupportedOptions(view, spec);
  const existing = previous === undefined ? [] : unsupportedOptions(view, previous);
  const added = options.filter((option) => !existing.includes(option));
  if (added.length > 0)
    throw createInvalidSpecError(
      `the image "process" does not support ${added.join("; ")}: remove the option, or use a container image`,
    );
  const networks = processNetworks(view, spec).filter((network) => !isolates(network));
  return [
    ...options.map(
      (option) => `The image "process" does not support ${option}; the option has no effect`,
    ),
    ...networks.map(
      (network) =>
        `Processes use the network of their node and are not attached to ${network.spec.Name}`,
    ),
  ];
}

function unsupportedOptions(view: WorkloadStateView, spec: ServiceSpec): readonly string[] {
  const isolating = processNetworks(view, spec).filter(isolates);
  return [
    ...getUnsupportedProcessOptions(spec.TaskTemplate),
    ...isolating.map((network) => `the internal or encrypted network ${network.spec.Name}`),
  ];
}

function processNetworks(
  view: WorkloadStateView,
  { TaskTemplate: task }: ServiceSpec,
): readonly NetworkRow[] {
  if (!isProcessImage(task.ContainerSpec?.Image ?? "")) return [];
  return (task.Networks ?? [])
    .flatMap(({ Target = "" }) => view.networks.get(Target) ?? [])
    .filter(({ spec }) => spec.Name !== "host");
}

function isolates(network: NetworkRow): boolean {
  return network.spec.Internal || isEncryptedNetwork(network);
}
