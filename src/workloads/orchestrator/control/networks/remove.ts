import { matchesLabelRequirements } from "../../../../lib/util/label-selector.ts";
import {
  ControlError,
  type ControlRequest,
  isPredefinedNetwork,
  type NetworkRow,
} from "../../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { createPreconditionError } from "../errors.ts";
import { checkOwner } from "../ownership.ts";
import { listRows } from "../references.ts";
import type { Transaction } from "../transaction.ts";

export function deleteNetwork(tx: Transaction, network: NetworkRow): void {
  const { spec, id } = network;
  if (isPredefinedNetwork(network))
    throw new ControlError(
      "reserved",
      `${spec.Name} is a pre-defined network and cannot be removed`,
    );
  checkOwner("network", spec);
  const use = getNetworkInUseMessage(tx.view, network);
  if (use !== undefined) throw createPreconditionError(use);
  tx.remove("networks", id);
}

/**
 * Returns SwarmKit's error message for a network that is in use, or `undefined` if it is unused.
 */
export function getNetworkInUseMessage(
  view: WorkloadStateView,
  { id, spec, containers = [] }: NetworkRow,
): string | undefined {
  if (spec.Ingress) {
    const user = listRows(view.services).find((service) =>
      (service.spec.EndpointSpec?.Ports ?? []).some(({ PublishMode }) => PublishMode === "ingress"),
    );
    return user === undefined
      ? undefined
      : `ingress network cannot be removed because service ${user.id} depends on it`;
  }
  const attached = (networks: readonly { readonly Target?: string }[] = []): boolean =>
    networks.some(({ Target }) => Target === id);
  const service = listRows(view.services).find(
    (row) => attached(row.spec.TaskTemplate.Networks) || attached(row.spec.Networks),
  );
  if (service !== undefined) return `network ${id} is in use by service ${service.id}`;
  const container = containers.find(({ isNode }) => isNode !== true);
  if (container === undefined) return undefined;
  const [name] = container.names ?? [];
  const which = name === undefined ? "a container" : `container ${name}`;
  return `network ${id} is in use by ${which} with the address ${container.address} on node ${container.nodeId}`;
}

export function pruneNetworks(
  tx: Transaction,
  { selector, until = Number.POSITIVE_INFINITY }: ControlRequest<"Network.Prune">,
): readonly string[] {
  const unused = listRows(tx.base.networks).filter(
    (network) =>
      !network.spec.Ingress &&
      !isPredefinedNetwork(network) &&
      network.spec.Owner?.FrontEnd !== "kubernetes" &&
      matchesLabelRequirements(selector, network.spec.Labels) &&
      network.createdAt <= until &&
      getNetworkInUseMessage(tx.base, network) === undefined,
  );
  for (const { id } of unused) tx.remove("networks", id);
  return unused.map(({ spec }) => spec.Name);
}
