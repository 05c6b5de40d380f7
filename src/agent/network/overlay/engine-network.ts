import { KvorumError } from "../../../lib/util/errors.ts";
import { isJsonArray, isJsonObject, type JsonObject } from "../../../lib/util/json.ts";
import { isEncryptedNetwork, type NetworkRow, OVERLAY_OPTIONS } from "../../../model/index.ts";
import { DRIVER } from "./names.ts";

/** Where the engine puts the options of a network, and whether it has a way out. */
const GENERIC = "com.docker.network.generic";
const INTERNAL = "com.docker.network.internal";

/** What has to be known of a network to build it here. The engine is told when it makes the network, and hands it on to the driver once. */
export interface EngineNetwork {
  /** In the cluster. */
  readonly id: string;
  readonly vxlanId: number;
  /** UDP port of the nodes. */
  readonly port: number;
  readonly mtu: number;
  /** Address of this node where packets between nodes go over IPv6; empty over IPv4. */
  readonly local: string;
  readonly subnets: readonly string[];
  /** This node's own addresses on the network, the same on every node, with their prefix lengths. */
  readonly gateways: readonly string[];
  readonly internal: boolean;
  /** Its packets take the encrypted way between nodes. */
  readonly encrypted: boolean;
}

/** How the engine is asked for a network of the cluster. */
export interface EngineSettings {
  readonly Driver: string;
  readonly Options: Readonly<Record<string, string>>;
  readonly IPAM: JsonObject;
}

/** What the engine is told to make a network that this driver carries. Throws `config` for one that lacks what only the cluster can give. */
export function settingsOf(network: NetworkRow, { port, mtu, local }: Pick<EngineNetwork, "port" | "mtu" | "local">): EngineSettings {
  const { id, spec, ipam, driverOptions } = network;
  const [vxlanId = ""] = (driverOptions[OVERLAY_OPTIONS.vxlanIds] ?? "").split(",");
  if (vxlanId === "") throw new KvorumError("config", `network ${spec.Name} has no VXLAN id yet`);
  const configs = ipam.Config.map(({ Subnet, Gateway }) => ({ ...(Subnet === undefined ? {} : { Subnet }), ...(Gateway === undefined ? {} : { Gateway }) }));
  return {
    Driver: DRIVER,
    Options: { id, vxlan: vxlanId, port: String(port), mtu: String(mtu), local, encrypted: String(isEncryptedNetwork(network)) },
    IPAM: { Driver: DRIVER, Options: { id }, Config: configs },
  };
}

/** Reads what the engine hands on. Throws `bad-request` for a network that somebody has made by hand. */
export function engineNetworkOf(request: JsonObject): EngineNetwork {
  const options = isJsonObject(request["Options"]) ? request["Options"] : {};
  const generic = isJsonObject(options[GENERIC]) ? options[GENERIC] : {};
  const text = (name: string): string => String(generic[name] ?? "");
  if (text("id") === "" || !/^\d+$/.test(text("vxlan")))
    throw new KvorumError(
      "bad-request",
      "this driver is for networks of the cluster: create them with docker network create -d overlay, at Kvorum's own socket",
    );
  const pools = [request["IPv4Data"], request["IPv6Data"]].flatMap((data) => (isJsonArray(data) ? data.filter(isJsonObject) : []));
  return {
    id: text("id"),
    vxlanId: Number(text("vxlan")),
    port: Number(text("port")),
    mtu: Number(text("mtu")),
    local: text("local"),
    subnets: pools.map(({ Pool }) => String(Pool)),
    gateways: pools.flatMap(({ Gateway }) => (typeof Gateway === "string" && Gateway !== "" ? [Gateway] : [])),
    internal: options[INTERNAL] === true,
    encrypted: text("encrypted") === "true",
  };
}

/**
 * Decodes an entry of the engine's `GET /networks`. Returns `undefined` unless it is a network of
 * this driver.
 */
export function decodeListedNetwork({ Driver, Options, IPAM, Internal }: JsonObject): EngineNetwork | undefined {
  if (Driver !== DRIVER || !isJsonObject(Options) || Options["id"] === undefined) return undefined;
  const configs = isJsonObject(IPAM) && isJsonArray(IPAM["Config"]) ? IPAM["Config"].filter(isJsonObject) : [];
  const pools = configs.map(({ Subnet = "", Gateway = "" }) => {
    const [address = ""] = String(Gateway).split("/");
    const [, bits] = String(Subnet).split("/");
    return { Pool: Subnet, Gateway: address === "" ? "" : `${address}/${bits}` };
  });
  return engineNetworkOf({ Options: { [GENERIC]: Options, [INTERNAL]: Internal === true }, IPv4Data: pools });
}

/** Validates a saved entry. */
export function isEngineNetwork(value: unknown): value is EngineNetwork {
  if (typeof value !== "object" || value === null) return false;
  const { id, local, vxlanId, port, mtu, subnets, gateways }: Partial<Record<keyof EngineNetwork, unknown>> = value;
  const isText = (field: unknown): boolean => typeof field === "string";
  const isTextList = (field: unknown): boolean => Array.isArray(field) && field.every(isText);
  return [id, local].every(isText) && [vxlanId, port, mtu].every(Number.isInteger) && [subnets, gateways].every(isTextList);
}
