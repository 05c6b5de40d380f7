// Decides which tasks may send only from their own addresses, and reads those addresses.
import {
  type DockerClient,
  GATEWAY_NETWORK,
  getBridgeDevice,
  inspectOrEmpty,
} from "../../../../lib/docker-client/index.ts";
import type { JsonObject } from "../../../../lib/util/json.ts";
import { stripPrefixLength } from "../../../../lib/util/net/subnet.ts";
import { listContainers, type TaskSpec } from "../../../../model/workload/index.ts";
import type { ContainerInterface, OverlayNetworkProvider } from "../interfaces.ts";
import { getObjectField } from "./container-state.ts";

const NETWORK_CAPABILITY = /^(CAP_)?(ALL|NET_ADMIN|NET_RAW)$/i;

/**
 * Reports whether a task is limited to its own addresses. Routers and VPNs forward packets of other
 * machines. They are recognized by privileges that only a token with host access can grant.
 */
export function isConfined(spec: TaskSpec): boolean {
  return !listContainers(spec).some(
    ({ Privileged, CapabilityAdd = [] }) =>
      Privileged === true || CapabilityAdd.some((name) => NETWORK_CAPABILITY.test(name)),
  );
}

/**
 * Returns a container's interfaces on the named overlay networks and on the gateway bridge. A
 * container that has exited has none.
 */
export async function readInterfaces(
  engine: DockerClient,
  name: string,
  networks: readonly string[],
): Promise<Parameters<OverlayNetworkProvider["confine"]>> {
  const [container, gatewayNetwork] = await Promise.all([
    inspectOrEmpty(engine, `/containers/${name}/json`),
    inspectOrEmpty(engine, `/networks/${GATEWAY_NETWORK}`),
  ]);
  const endpoints = getObjectField(container, "NetworkSettings", "Networks");
  const overlays = networks.flatMap((network) => {
    const endpoint = getObjectField(endpoints, network);
    const own = decodeInterface(endpoint, ["IPAddress", "GlobalIPv6Address"]);
    return own === undefined ? [] : [{ ...own, endpointId: String(endpoint["EndpointID"]) }];
  });
  const members = getObjectField(gatewayNetwork, "Containers");
  const member = getObjectField(members, String(container["Id"]));
  const gateway = decodeInterface(member, ["IPv4Address", "IPv6Address"]);
  const bridge = getBridgeDevice(gatewayNetwork);
  return [overlays, gateway && bridge ? { ...gateway, bridge } : undefined];
}

function decodeInterface(
  endpoint: JsonObject,
  addressFields: readonly string[],
): ContainerInterface | undefined {
  const mac = String(endpoint["MacAddress"] ?? "");
  const addresses = addressFields
    .map((field) => stripPrefixLength(String(endpoint[field] ?? "")))
    .filter((address) => address !== "");
  return mac === "" || addresses.length === 0 ? undefined : { mac, addresses };
}
