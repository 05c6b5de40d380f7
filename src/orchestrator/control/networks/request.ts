import type { NetworkIpam, NetworkSpec } from "../../../model/index.ts";
import { buildResponse, decodeRequestBody, type SwarmRouteHandler } from "../call.ts";
import { internalError, SwarmApiError } from "../engine-errors.ts";
import type { Decoded } from "../shapes/go-schema.ts";
import { networkCreate } from "../shapes/objects.ts";
import { insertNetwork } from "./create.ts";

type CreateNetworkRequest = Decoded<typeof networkCreate>;

/** Handles `POST /networks/create` for a swarm-scoped network. */
export const createNetwork: SwarmRouteHandler = (call) => {
  const input = decodeRequestBody(call, networkCreate);
  // Docker resolves an empty name to its default bridge network.
  if (input.Name === "")
    throw input.CheckDuplicate
      ? new SwarmApiError(409, "network with name  already exists")
      : internalError("invalid name: ");
  if (input.Scope === "local")
    throw new SwarmApiError(403, "cannot downgrade network scope for overlay networks");
  const { id, warnings } = insertNetwork(call.tx, toNetworkSpec(input));
  const ignored = input.ConfigOnly ? [CONFIG_ONLY_WARNING] : [];
  return buildResponse(201, { Id: id, Warning: [...warnings, ...ignored].join(". ") });
};

const CONFIG_ONLY_WARNING =
  "--config-only is ignored for a network of the cluster; create such a network on each node, without --driver and --scope";

function toNetworkSpec({ IPAM, ConfigFrom, ...input }: CreateNetworkRequest): NetworkSpec {
  const ipam: NetworkIpam | undefined = IPAM && {
    Driver: IPAM.Driver || "default",
    ...(Object.keys(IPAM.Options).length > 0 && { Options: IPAM.Options }),
    Config: IPAM.Config,
  };
  return {
    Name: input.Name,
    Labels: input.Labels,
    Driver: input.Driver,
    Options: input.Options,
    Internal: input.Internal,
    Attachable: input.Attachable,
    Ingress: input.Ingress,
    EnableIPv6: input.EnableIPv6,
    ...(ipam && { IPAM: ipam }),
    ...(ConfigFrom === undefined ? {} : { ConfigFrom: ConfigFrom.Network }),
  };
}
