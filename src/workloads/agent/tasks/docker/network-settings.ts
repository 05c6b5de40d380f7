import { DockerApiError, type DockerClient } from "../../../../lib/docker-client/index.ts";
import { KvorumError } from "../../../../lib/util/errors.ts";
import { asJsonObject, type JsonObject } from "../../../../lib/util/json.ts";
import { omitUndefined } from "../../../../lib/util/objects.ts";
import {
  type NetworkRow,
  OVERLAY_OPTIONS,
  parseMtuOption,
} from "../../../../model/workload/index.ts";
import { TaskError } from "../errors.ts";
import type { OverlayNetworkProvider } from "../interfaces.ts";

/**
 * Size of the VXLAN encapsulation. It is subtracted from the configured MTU, so that a fallback
 * bridge has the same MTU as an overlay network.
 */
const VXLAN_OVERHEAD_BYTES = 50;

/**
 * Returns the driver-specific fields of the engine's `POST /networks/create` for a network of the
 * cluster. Rejects with a `TaskError` if this node cannot provide the network.
 */
export async function buildNetworkDriverSettings(
  network: NetworkRow,
  engine: DockerClient,
  shared: OverlayNetworkProvider | undefined,
): Promise<JsonObject> {
  if (network.spec.Driver !== "overlay") return localDriverSettings(network, engine);
  if (shared === undefined) return bridgeSettings(network);
  try {
    return { ...(await shared.getDriverSettings(network)) };
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    throw new TaskError(
      `network ${network.spec.Name} cannot be used on this node: ${error.message}`,
      { cause: error },
    );
  }
}

/**
 * Returns the settings of a local bridge that replaces an overlay network on a node without overlay
 * support.
 */
function bridgeSettings(network: NetworkRow): JsonObject {
  const mtu = parseMtuOption(network.spec.Options);
  const configs = network.ipam.Config.map(({ Subnet, Gateway }) =>
    omitUndefined({ Subnet, Gateway }),
  );
  const options =
    typeof mtu === "number" ? { [OVERLAY_OPTIONS.mtu]: String(mtu - VXLAN_OVERHEAD_BYTES) } : {};
  return { Driver: "bridge", Options: options, IPAM: { Config: configs } };
}

/** Returns the settings of a node-local network, such as a macvlan network. */
async function localDriverSettings(
  { spec }: NetworkRow,
  engine: DockerClient,
): Promise<JsonObject> {
  const own = { Driver: spec.Driver || "bridge", Options: spec.Options };
  const { ConfigFrom = "" } = spec;
  if (ConfigFrom === "") return own;
  // Copy the settings of the config-only network instead of passing `ConfigFrom`. With
  // `ConfigFrom`, Docker rejects the labels that identify the agent's networks.
  try {
    const path = `/networks/${encodeURIComponent(ConfigFrom)}`;
    const { Options, IPAM = {}, EnableIPv6 = false } = await engine.inspect(path);
    return {
      ...own,
      Options: { ...asJsonObject(Options), ...spec.Options },
      IPAM,
      EnableIPv6,
    };
  } catch (error) {
    if (!(error instanceof DockerApiError && error.status === 404)) throw error;
    const remedy = `create it there with docker network create --config-only ${ConfigFrom}`;
    throw new TaskError(
      `network ${spec.Name} needs the configuration network ${ConfigFrom} on this node; ${remedy}`,
      { cause: error },
    );
  }
}
