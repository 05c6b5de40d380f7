import {
  type DockerClient,
  GATEWAY_NETWORK,
  getBridgeDevice,
  inspectOrEmpty,
} from "../../../../lib/docker-client/index.ts";
import { asJsonObject, type JsonObject } from "../../../../lib/util/json.ts";
import { stripPrefixLength } from "../../../../lib/util/net/subnet.ts";
import { ENDPOINT_NETWORK, POD_NETWORK_PREFIX } from "../../../../model/workload/index.ts";
import type { GatewayState } from "./rule-sets.ts";

/** The overlay devices of this node's containers. */
export interface LocalEndpoints {
  /** Returns the engine's IDs of the overlay networks that have local containers. */
  listNetworks(): readonly string[];
  isAttached(endpointId: string): boolean;
}

interface Endpoint {
  readonly id: string;
  /** The address on the pod network, if that is the endpoint's network. */
  readonly podAddress: string | undefined;
  readonly gatewayAddress: string | undefined;
}

function isPodNetwork({ Name }: JsonObject): boolean {
  return Name === ENDPOINT_NETWORK || String(Name).startsWith(POD_NETWORK_PREFIX);
}

/**
 * Tracks the addresses that the engine gives to containers on its gateway bridge. An address counts
 * only while its container is attached to an overlay network. The engine detaches it there first,
 * so no rule outlives the address that it is for.
 */
export class GatewayTracker {
  readonly #local: LocalEndpoints;
  #endpoints: readonly Endpoint[] | undefined;
  #device = GATEWAY_NETWORK;
  /** The addresses of pods that have joined the pod network, by endpoint ID. */
  readonly #joined = new Map<string, string>();

  constructor(local: LocalEndpoints) {
    this.#local = local;
  }

  /** Records that a pod is about to get an address on the bridge. */
  expect(endpointId: string, podAddress: string): void {
    for (const id of this.#joined.keys()) if (!this.#local.isAttached(id)) this.#joined.delete(id);
    this.#joined.set(endpointId, podAddress);
  }

  /** Reads the addresses from the engine. Rejects if it is unreachable. */
  async refresh(engine: DockerClient): Promise<void> {
    const endpoints: Endpoint[] = [];
    const networks = await Promise.all(
      this.#local.listNetworks().map((id) => inspectOrEmpty(engine, `/networks/${id}`)),
    );
    const gateway = await inspectOrEmpty(engine, `/networks/${GATEWAY_NETWORK}`);
    const getAddress = (network: JsonObject, containerId: string): string | undefined => {
      const { IPv4Address } = asJsonObject(asJsonObject(network["Containers"])[containerId]);
      return (typeof IPv4Address === "string" && stripPrefixLength(IPv4Address)) || undefined;
    };
    for (const network of networks)
      for (const [id, endpoint] of Object.entries(asJsonObject(network["Containers"])))
        endpoints.push({
          id: String(asJsonObject(endpoint)["EndpointID"]),
          podAddress: isPodNetwork(network) ? getAddress(network, id) : undefined,
          gatewayAddress: getAddress(gateway, id),
        });
    this.#endpoints = endpoints;
    this.#device = getBridgeDevice(gateway) ?? this.#device;
  }

  /** Returns the current state, or `undefined` if the engine has never responded. */
  getState(): GatewayState | undefined {
    if (this.#endpoints === undefined) return undefined;
    const addresses = new Set<string>();
    const pods = new Map<string, string>();
    for (const { id, podAddress, gatewayAddress } of this.#endpoints) {
      if (gatewayAddress === undefined || !this.#local.isAttached(id)) continue;
      addresses.add(gatewayAddress);
      if (podAddress !== undefined) pods.set(podAddress, gatewayAddress);
    }
    const starting = [...this.#joined]
      .filter(([id, address]) => !pods.has(address) && this.#local.isAttached(id))
      .map(([, address]) => address);
    return { device: this.#device, addresses: [...addresses], pods, starting: new Set(starting) };
  }
}
