import { KvorumError } from "../../lib/util/errors.ts";
import type { MethodRequest } from "../../model/index.ts";
import type { ServerContext } from "../context.ts";
import type { GossipPoolService } from "../interfaces.ts";

/** Broadcasts a user event through the gossip pool. */
export function fireEvent(
  { pools }: ServerContext,
  { name, payload }: MethodRequest<"Event.Fire">,
): void {
  pools.fireEvent(name, payload);
}

/** Returns a stub for a server without gossip pools, such as a standalone or test server. */
export function createNoopGossipPoolService(datacenter: string): GossipPoolService {
  return {
    fireEvent() {
      throw new KvorumError("unavailable", "This server is not in a gossip pool");
    },
    async keyring() {
      throw new KvorumError("unavailable", "This server is not in a gossip pool");
    },
    listKeys: () => ({ lan: [], wan: [] }),
    datacenters: () => [datacenter],
    datacenterCoordinates: () => [],
  };
}
