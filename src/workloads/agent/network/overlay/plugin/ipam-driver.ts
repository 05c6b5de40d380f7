import { BadRequestError } from "../../../../../lib/util/errors.ts";
import { asJsonObject, asString } from "../../../../../lib/util/json.ts";
import type { PluginHandlers } from "./server.ts";

const GATEWAY = "com.docker.network.gateway";

/**
 * Allocates addresses for standalone containers. Networks are identified by their cluster-wide IDs.
 */
export interface IpamBackend {
  /** Reports whether the address is already allocated to a task on this node. */
  isTaskAddress(networkId: string, address: string): boolean;
  /**
   * Allocates an address and returns it with its prefix length. `address` is the requested address,
   * or empty for any.
   */
  allocate(networkId: string, address: string): Promise<string>;
  release(networkId: string, address: string): Promise<void>;
}

/** Creates the handlers of a Docker IPAM driver. The cluster allocates all addresses. */
export function createIpamDriver(source: IpamBackend): PluginHandlers {
  /** Gateway addresses, which all nodes share. */
  const gateways = new Set<string>();
  return {
    "IpamDriver.RequestPool": (request) => {
      const options = asJsonObject(request["Options"]);
      const pool = asString(request["Pool"]);
      const id = asString(options["id"]);
      if (id === "" || pool === "")
        throw new BadRequestError("this IPAM driver supports only cluster networks");
      return { PoolID: `${id} ${pool}`, Pool: pool, Data: {} };
    },
    "IpamDriver.ReleasePool": () => ({}),
    "IpamDriver.RequestAddress": async (request) => {
      const [id = "", pool = ""] = asString(request["PoolID"]).split(" ");
      const address = asString(request["Address"]);
      const options = asJsonObject(request["Options"]);
      const isGateway = options["RequestAddressType"] === GATEWAY;
      if (isGateway) gateways.add(address);
      const isPreallocated = isGateway || (address !== "" && source.isTaskAddress(id, address));
      return {
        Address: isPreallocated
          ? `${address}/${pool.slice(pool.indexOf("/") + 1)}`
          : await source.allocate(id, address),
        Data: {},
      };
    },
    "IpamDriver.ReleaseAddress": async (request) => {
      const [id = ""] = asString(request["PoolID"]).split(" ");
      const address = asString(request["Address"]);
      if (!gateways.has(address)) await source.release(id, address);
      return {};
    },
  };
}
