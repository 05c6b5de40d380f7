import { BadRequestError } from "../../../../lib/util/errors.ts";
import { isJsonObject, type JsonObject } from "../../../../lib/util/json.ts";
import { containsAddress, parseCidr } from "../../../../lib/util/subnet.ts";
import type { EngineNetwork } from "../engine-network.ts";
import { engineNetworkOf } from "../engine-network.ts";
import { macOfAll } from "../reach.ts";
import type { Calls } from "./server.ts";

/** What the driver has done for it. Ids are the engine's own. */
export interface NetworkHost {
  created(networkId: string, network: EngineNetwork): Promise<void>;
  deleted(networkId: string): Promise<void>;
  /** Gives the name of the device that the container is to get, and the subnets that it reaches through it. */
  joins(networkId: string, endpointId: string): Promise<{ readonly device: string; readonly subnets: readonly string[] }>;
  leaves(endpointId: string): Promise<void>;
}

/** A route to what is reached without a gateway, as the engine takes it. */
const CONNECTED = 1;

/** The calls of a network driver: a container gets a cable to the bridge of its network. Ports that are published stay the engine's job, on a bridge of its own. */
export function networkDriver(host: NetworkHost): Calls {
  /** Addresses of containers that are about to join, by endpoint. */
  const endpoints = new Map<string, readonly string[]>();
  return {
    "NetworkDriver.GetCapabilities": () => ({ Scope: "local", ConnectivityScope: "global" }),
    "NetworkDriver.CreateNetwork": async (request) => {
      await host.created(textIn(request, "NetworkID"), engineNetworkOf(request));
      return {};
    },
    "NetworkDriver.DeleteNetwork": async (request) => {
      await host.deleted(textIn(request, "NetworkID"));
      return {};
    },
    "NetworkDriver.CreateEndpoint": (request) => {
      const given = isJsonObject(request["Interface"]) ? request["Interface"] : {};
      const addresses = ["Address", "AddressIPv6"].map((name) => textIn(given, name).split("/")[0] ?? "").filter((address) => address !== "");
      endpoints.set(textIn(request, "EndpointID"), addresses);
      const mac = macOfAll(addresses);
      const wanted = textIn(given, "MacAddress").toLowerCase();
      if (wanted === "") return { Interface: { MacAddress: mac } };
      // Other nodes know the hardware address from the address alone.
      if (wanted !== mac) throw new BadRequestError(`on this network ${addresses[0]} has the hardware address ${mac}: leave out --mac-address`);
      return {};
    },
    "NetworkDriver.Join": async (request) => {
      const endpointId = textIn(request, "EndpointID");
      const { device, subnets } = await host.joins(textIn(request, "NetworkID"), endpointId);
      // The engine makes those of its own subnets, and fails where it finds one.
      const others = subnets.filter((subnet) => endpoints.get(endpointId)?.some((address) => containsAddress(parseCidr(subnet), address)) === false);
      const routes = others.map((subnet) => ({ Destination: subnet, RouteType: CONNECTED, NextHop: "" }));
      return { InterfaceName: { SrcName: device, DstPrefix: "eth" }, Gateway: "", StaticRoutes: routes, DisableGatewayService: false };
    },
    "NetworkDriver.Leave": async (request) => {
      await host.leaves(textIn(request, "EndpointID"));
      return {};
    },
    "NetworkDriver.DeleteEndpoint": async (request) => {
      endpoints.delete(textIn(request, "EndpointID"));
      await host.leaves(textIn(request, "EndpointID"));
      return {};
    },
    "NetworkDriver.EndpointOperInfo": () => ({ Value: {} }),
    "NetworkDriver.ProgramExternalConnectivity": () => ({}),
    "NetworkDriver.RevokeExternalConnectivity": () => ({}),
    "NetworkDriver.DiscoverNew": () => ({}),
    "NetworkDriver.DiscoverDelete": () => ({}),
  };
}

export function textIn(request: JsonObject, name: string): string {
  const value = request[name];
  return typeof value === "string" ? value : "";
}
