import { KvorumError } from "../../../../lib/util/errors.ts";
import {
  asJsonObject,
  asJsonObjects,
  asString,
  isJsonObject,
  type JsonObject,
} from "../../../../lib/util/json.ts";
import { isRecord, omitUndefined } from "../../../../lib/util/objects.ts";
import {
  ENDPOINT_NETWORK,
  ENDPOINT_SUBNET,
  isEncryptedNetwork,
  type NetworkRow,
  OVERLAY_OPTIONS,
} from "../../../../model/workload/index.ts";
import { OVERLAY_DRIVER } from "./names.ts";

/** Keys under which Docker Engine passes a network's driver options and its `internal` flag. */
const GENERIC = "com.docker.network.generic";
const INTERNAL = "com.docker.network.internal";

/**
 * The settings needed to set up a network on this node. They are passed to Docker Engine when the
 * network is created, and the engine forwards them to the driver only once.
 */
export interface EngineNetwork {
  /** Cluster-wide network ID. */
  readonly id: string;
  readonly vxlanId: number;
  /** UDP port for VXLAN traffic between nodes. */
  readonly port: number;
  readonly mtu: number;
  /** This node's address if traffic between nodes uses IPv6. Empty for IPv4. */
  readonly local: string;
  readonly subnets: readonly string[];
  /** Gateway addresses with prefix lengths. They are the same on every node. */
  readonly gateways: readonly string[];
  /**
   * Additional subnets that containers reach through this network. These subnets contain the
   * virtual IPs of endpoints.
   */
  readonly routes?: readonly string[];
  readonly internal: boolean;
  /** Whether traffic between nodes goes through the encrypted tunnel. */
  readonly encrypted: boolean;
}

/** Driver and IPAM settings for creating a cluster network in Docker Engine. */
export interface DockerNetworkSettings {
  readonly Driver: string;
  readonly Options: Readonly<Record<string, string>>;
  readonly IPAM: JsonObject;
}

/**
 * Builds the Docker Engine settings for a network that uses this driver. Throws an error with code
 * `config` if the cluster has not allocated a VXLAN ID yet.
 */
export function buildDockerNetworkSettings(
  network: NetworkRow,
  { port, mtu, local }: Pick<EngineNetwork, "port" | "mtu" | "local">,
): DockerNetworkSettings {
  const { id, spec, ipam, driverOptions } = network;
  const [vxlanId = ""] = (driverOptions[OVERLAY_OPTIONS.vxlanIds] ?? "").split(",");
  if (vxlanId === "") throw new KvorumError("config", `network ${spec.Name} has no VXLAN id yet`);
  const configs = ipam.Config.map(({ Subnet, Gateway }) => omitUndefined({ Subnet, Gateway }));
  return {
    Driver: OVERLAY_DRIVER,
    Options: {
      id,
      vxlan: vxlanId,
      port: String(port),
      mtu: String(mtu),
      local,
      encrypted: String(isEncryptedNetwork(network)),
      ...(spec.Name === ENDPOINT_NETWORK && { routes: ENDPOINT_SUBNET }),
    },
    IPAM: { Driver: OVERLAY_DRIVER, Options: { id }, Config: configs },
  };
}

/**
 * Parses the engine's CreateNetwork request. Throws an error with code `bad-request` if the network
 * was created manually instead of by the agent.
 */
export function parseEngineNetwork(request: JsonObject): EngineNetwork {
  const options = asJsonObject(request["Options"]);
  const generic = asJsonObject(options[GENERIC]);
  const text = (name: string): string => String(generic[name] ?? "");
  if (text("id") === "" || !/^\d+$/.test(text("vxlan")))
    throw new KvorumError(
      "bad-request",
      "this driver supports only cluster networks; run docker network create -d overlay against Kvorum's Engine API socket",
    );
  const pools = [request["IPv4Data"], request["IPv6Data"]].flatMap((data) => asJsonObjects(data));
  return {
    id: text("id"),
    vxlanId: Number(text("vxlan")),
    port: Number(text("port")),
    mtu: Number(text("mtu")),
    local: text("local"),
    subnets: pools.map(({ Pool }) => String(Pool)),
    gateways: pools.flatMap(({ Gateway }) => asString(Gateway) || []),
    ...(text("routes") !== "" && { routes: text("routes").split(",") }),
    internal: options[INTERNAL] === true,
    encrypted: text("encrypted") === "true",
  };
}

/**
 * Decodes an entry of the engine's `GET /networks`. Returns `undefined` unless it is a network of
 * this driver.
 */
export function decodeDockerNetworkListItem({
  Driver,
  Options,
  IPAM,
  Internal,
}: JsonObject): EngineNetwork | undefined {
  if (Driver !== OVERLAY_DRIVER || !isJsonObject(Options) || Options["id"] === undefined)
    return undefined;
  const configs = asJsonObjects(asJsonObject(IPAM)["Config"]);
  const pools = configs.map(({ Subnet = "", Gateway = "" }) => {
    const [address = ""] = String(Gateway).split("/");
    const [, bits] = String(Subnet).split("/");
    return { Pool: Subnet, Gateway: address === "" ? "" : `${address}/${bits}` };
  });
  return parseEngineNetwork({
    Options: { [GENERIC]: Options, [INTERNAL]: Internal === true },
    IPv4Data: pools,
  });
}

/** Reports whether a value loaded from disk is a valid `EngineNetwork`. */
export function isEngineNetwork(value: unknown): value is EngineNetwork {
  if (!isRecord(value)) return false;
  const { id, local, vxlanId, port, mtu, subnets, gateways } = value;
  const isText = (field: unknown): boolean => typeof field === "string";
  const isTextList = (field: unknown): boolean => Array.isArray(field) && field.every(isText);
  return (
    [id, local].every(isText) &&
    [vxlanId, port, mtu].every(Number.isInteger) &&
    [subnets, gateways].every(isTextList)
  );
}
