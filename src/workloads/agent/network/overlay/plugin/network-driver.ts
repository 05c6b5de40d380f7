import { BadRequestError } from "../../../../../lib/util/errors.ts";
import { asJsonObject, asString } from "../../../../../lib/util/json.ts";
import { containsAddress, parseCidr } from "../../../../../lib/util/net/subnet.ts";
import type { EngineNetwork } from "../engine-network.ts";
import { parseEngineNetwork } from "../engine-network.ts";
import { deriveContainerMac } from "../forwarding-table.ts";
import type { PluginHandlers } from "./server.ts";

/** The operations that the network driver delegates. IDs are Docker Engine's local IDs. */
export interface NetworkDriverBackend {
  created(networkId: string, network: EngineNetwork): Promise<void>;
  deleted(networkId: string): Promise<void>;
  /**
   * Returns the name of the device to move into the container, and the subnets reachable through
   * it. `addresses` are the container's, without prefix lengths.
   */
  joins(
    networkId: string,
    endpointId: string,
    addresses: readonly string[],
  ): Promise<{ readonly device: string; readonly subnets: readonly string[] }>;
  leaves(endpointId: string): Promise<void>;
}

/** Docker's route type for a directly connected route, which needs no gateway. */
const CONNECTED = 1;

/**
 * Creates the handlers of a Docker network driver, which connects each container to its network's
 * bridge with a veth pair. The engine still handles published ports on its own bridge.
 */
export function createNetworkDriver(host: NetworkDriverBackend): PluginHandlers {
  /** Addresses of containers that are about to join, by endpoint. */
  const endpoints = new Map<string, readonly string[]>();
  return {
    "NetworkDriver.CreateNetwork": async (request) => {
      await host.created(asString(request["NetworkID"]), parseEngineNetwork(request));
      return {};
    },
    "NetworkDriver.DeleteNetwork": async (request) => {
      await host.deleted(asString(request["NetworkID"]));
      return {};
    },
    "NetworkDriver.CreateEndpoint": (request) => {
      const requested = asJsonObject(request["Interface"]);
      const addresses = ["Address", "AddressIPv6"]
        .map((name) => asString(requested[name]).split("/")[0] ?? "")
        .filter((address) => address !== "");
      endpoints.set(asString(request["EndpointID"]), addresses);
      const mac = deriveContainerMac(addresses);
      const wanted = asString(requested["MacAddress"]).toLowerCase();
      if (wanted === "") return { Interface: { MacAddress: mac } };
      // Other nodes derive the MAC address from the IP address, so it cannot be overridden.
      if (wanted !== mac)
        throw new BadRequestError(
          `on this network ${addresses[0]} has the hardware address ${mac}: leave out --mac-address`,
        );
      return {};
    },
    "NetworkDriver.Join": async (request) => {
      const endpointId = asString(request["EndpointID"]);
      const { device, subnets } = await host.joins(
        asString(request["NetworkID"]),
        endpointId,
        endpoints.get(endpointId) ?? [],
      );
      // Omit the container's own subnets. Docker Engine adds those routes itself, and fails if a
      // route already exists.
      const others = subnets.filter(
        (subnet) =>
          endpoints
            .get(endpointId)
            ?.some((address) => containsAddress(parseCidr(subnet), address)) === false,
      );
      const routes = others.map((subnet) => ({
        Destination: subnet,
        RouteType: CONNECTED,
        NextHop: "",
      }));
      return {
        InterfaceName: { SrcName: device, DstPrefix: "eth" },
        Gateway: "",
        StaticRoutes: routes,
        DisableGatewayService: false,
      };
    },
    "NetworkDriver.Leave": async (request) => {
      await host.leaves(asString(request["EndpointID"]));
      return {};
    },
    "NetworkDriver.DeleteEndpoint": async (request) => {
      endpoints.delete(asString(request["EndpointID"]));
      await host.leaves(asString(request["EndpointID"]));
      return {};
    },
    "NetworkDriver.EndpointOperInfo": () => ({ Value: {} }),
    "NetworkDriver.ProgramExternalConnectivity": () => ({}),
    "NetworkDriver.RevokeExternalConnectivity": () => ({}),
    "NetworkDriver.DiscoverNew": () => ({}),
    "NetworkDriver.DiscoverDelete": () => ({}),
  };
}
