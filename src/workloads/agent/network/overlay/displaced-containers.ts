import { type DockerClient, inspectOrEmpty } from "../../../../lib/docker-client/index.ts";
import { asJsonObject } from "../../../../lib/util/json.ts";
import { stripPrefixLength } from "../../../../lib/util/net/subnet.ts";
import type { NodeNetworks } from "../../../../model/workload/index.ts";

/**
 * Finds the local containers whose address the cluster has given to another node. That happens when
 * a restore or a forced deletion removes a task whose container is still stopping.
 */
export class DisplacedContainerFinder {
  /** The cluster's network ID and the address of each local container, by endpoint ID. */
  readonly #endpoints = new Map<string, { readonly networkId: string; readonly address: string }>();

  /** Records a container. `address` has no prefix length. */
  add(endpointId: string, networkId: string, address: string): void {
    this.#endpoints.set(endpointId, { networkId, address });
  }

  /** Forgets a container, and returns its address if it was known. */
  remove(endpointId: string): { readonly networkId: string; readonly address: string } | undefined {
    const endpoint = this.#endpoints.get(endpointId);
    this.#endpoints.delete(endpointId);
    return endpoint;
  }

  /** Records a network's containers that joined before the agent started. */
  async adopt(engine: DockerClient, engineId: string, networkId: string): Promise<void> {
    const { Containers } = await inspectOrEmpty(engine, `/networks/${engineId}`);
    for (const container of Object.values(asJsonObject(Containers))) {
      const { EndpointID, IPv4Address, IPv6Address } = asJsonObject(container);
      this.add(
        String(EndpointID),
        networkId,
        stripPrefixLength(String(IPv4Address || IPv6Address)),
      );
    }
  }

  /** Returns the endpoint IDs of the containers whose address only other nodes should have. */
  find(
    { networks }: Pick<NodeNetworks, "networks">,
    ownNodeId: string,
    isRemote: (networkId: string, address: string) => boolean,
  ): readonly string[] {
    const isOwn = (networkId: string, address: string): boolean => {
      const { members = {} } = networks.find(({ network }) => network.id === networkId) ?? {};
      return (members[ownNodeId] ?? []).some((task) => task.split(" ").includes(address));
    };
    return [...this.#endpoints]
      .filter(
        ([, { networkId, address }]) => isRemote(networkId, address) && !isOwn(networkId, address),
      )
      .map(([endpointId]) => endpointId);
  }
}
