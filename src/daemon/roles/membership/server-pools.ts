import { broadcastUserEvent, queryKeyring } from "../../../agent/discovery/index.ts";
import { getErrorMessage } from "../../../lib/util/errors.ts";
import type { KeyringPoolResponse, MethodRequest } from "../../../model/index.ts";
import type { GossipPoolService } from "../../../server/index.ts";
import type { WanDatacenterRouter } from "../datacenters.ts";
import type { GossipPools } from "../options.ts";

/** Creates the gossip operations that a server's RPC endpoints use. */
export function createServerGossipOperations(
  pools: GossipPools,
  datacenters: WanDatacenterRouter,
  datacenter: string,
): GossipPoolService {
  const queryLocal = async (request: KeyringRequest): Promise<readonly KeyringPoolResponse[]> => {
    const lan = queryKeyring(pools.lan, { ...request, wan: false, datacenter });
    const wan =
      request.localOnly || pools.wan === undefined
        ? []
        : [queryKeyring(pools.wan, { ...request, wan: true, datacenter })];
    return Promise.all([...wan, lan]);
  };
  const queryRemote = async (
    name: string,
    request: KeyringRequest,
  ): Promise<readonly KeyringPoolResponse[]> => {
    try {
      return await datacenters.of(name).call("Operator.Keyring", {
        ...request,
        localOnly: true,
        options: { ...request.options, datacenter: name },
      });
    } catch (error) {
      return [
        {
          wan: false,
          datacenter: name,
          segment: "",
          messages: {},
          keys: {},
          primaryKeys: {},
          nodes: 0,
          error: getErrorMessage(error),
        },
      ];
    }
  };
  return {
    fireEvent: (name, payload) => broadcastUserEvent(pools.lan, name, payload),
    listKeys: () => ({ lan: pools.lan.ownKeys, wan: pools.wan?.ownKeys ?? [] }),
    async keyring(request) {
      const others = request.localOnly
        ? []
        : datacenters.names().filter((name) => name !== datacenter);
      return (
        await Promise.all([
          queryLocal(request),
          ...others.map((name) => queryRemote(name, request)),
        ])
      ).flat();
    },
    datacenters: () => datacenters.names(),
    datacenterCoordinates: () => datacenters.coordinates(),
  };
}

type KeyringRequest = Pick<
  MethodRequest<"Operator.Keyring">,
  "operation" | "key" | "relayFactor" | "localOnly" | "options"
>;
