import { BadRequestError } from "../../../../lib/util/errors.ts";
import { isJsonObject } from "../../../../lib/util/json.ts";
import { textIn } from "./network-driver.ts";
import type { Calls } from "./server.ts";

const GATEWAY = "com.docker.network.gateway";
const SPACES = { LocalDefaultAddressSpace: "kvorum-local", GlobalDefaultAddressSpace: "kvorum-global" };

/** Who gives addresses to containers that are no tasks. Networks go by their ids in the cluster. */
export interface AddressSource {
  /** Whether a task of this node has this address: then it was given already. */
  isOfTask(networkId: string, address: string): boolean;
  /** Gives one, with its prefix length; `address`: the one that is wanted, if any. */
  take(networkId: string, address: string): Promise<string>;
  giveBack(networkId: string, address: string): Promise<void>;
}

/** The calls of an address driver. All addresses are given by the cluster. */
export function addressDriver(source: AddressSource): Calls {
  /** Those of gateways, which every node has. */
  const gateways = new Set<string>();
  return {
    "IpamDriver.GetCapabilities": () => ({ RequiresMACAddress: false, RequiresRequestReplay: false }),
    "IpamDriver.GetDefaultAddressSpaces": () => SPACES,
    "IpamDriver.RequestPool": (request) => {
      const options = isJsonObject(request["Options"]) ? request["Options"] : {};
      const pool = textIn(request, "Pool");
      const id = textIn(options, "id");
      if (id === "" || pool === "") throw new BadRequestError("this address driver is for networks of the cluster");
      return { PoolID: `${id} ${pool}`, Pool: pool, Data: {} };
    },
    "IpamDriver.ReleasePool": () => ({}),
    "IpamDriver.RequestAddress": async (request) => {
      const [id = "", pool = ""] = textIn(request, "PoolID").split(" ");
      const address = textIn(request, "Address");
      const options = isJsonObject(request["Options"]) ? request["Options"] : {};
      const isGateway = options["RequestAddressType"] === GATEWAY;
      if (isGateway) gateways.add(address);
      const isGiven = isGateway || (address !== "" && source.isOfTask(id, address));
      return { Address: isGiven ? `${address}/${pool.slice(pool.indexOf("/") + 1)}` : await source.take(id, address), Data: {} };
    },
    "IpamDriver.ReleaseAddress": async (request) => {
      const [id = ""] = textIn(request, "PoolID").split(" ");
      const address = textIn(request, "Address");
      if (!gateways.has(address)) await source.giveBack(id, address);
      return {};
    },
  };
}
