import type {
  LabelSelector,
  NetworkIpam,
  NetworkSpec,
} from "../../../../../model/workload/index.ts";
import { createBadRequestError } from "../../../../orchestrator/index.ts";
import { createInternalServerError, SwarmApiError } from "../errors.ts";
import { parseFilters } from "../filters.ts";
import type { SwarmWriteHandler } from "../request-context.ts";
import { buildResponse, decodeBodyWithWarnings, NO_CONTENT } from "../request-context.ts";
import type { InferGoSchemaType } from "../schemas/go-schema.ts";
import { networkCreateRequestSchema } from "../schemas/objects.ts";

type CreateNetworkRequest = InferGoSchemaType<typeof networkCreateRequestSchema>;

/** Handles `POST /networks/create` for a swarm-scoped network. */
export const createNetwork: SwarmWriteHandler = async (call) => {
  const { value: input, warnings: unknown } = decodeBodyWithWarnings(
    call,
    networkCreateRequestSchema,
  );
  // Docker treats an empty name as its default bridge network. Return the same errors as Docker
  // does in that case.
  if (input.Name === "")
    throw input.CheckDuplicate
      ? new SwarmApiError(409, "network with name  already exists")
      : createInternalServerError("invalid name: ");
  if (input.Scope === "local")
    throw new SwarmApiError(403, "cannot downgrade network scope for overlay networks");
  if (input.EnableIPv4 === false)
    throw createBadRequestError("IPv4 cannot be disabled on a swarm network");
  const { id, warnings } = await call.control("Network.Create", { spec: toNetworkSpec(input) });
  const ignored = [
    ...(input.ConfigOnly ? [CONFIG_ONLY_WARNING] : []),
    ...(["", "swarm"].includes(input.Scope) ? [] : ['Scope is ignored; the scope is "swarm"']),
  ];
  return buildResponse(201, { Id: id, Warning: [...unknown, ...warnings, ...ignored].join(". ") });
};

/** `DELETE /networks/{id}` */
export const removeNetwork: SwarmWriteHandler = async ({ control, id }) => {
  await control("Network.Remove", { target: id });
  return NO_CONTENT;
};

/** Handles `POST /networks/prune`, which removes unused networks. */
export const pruneNetworks: SwarmWriteHandler = async (call) => {
  const filters = parseFilters(call, ["label", "label!", "until"]);
  const seconds = Number(filters.get("until")?.[0]);
  const selector = [
    ...(filters.get("label") ?? []).map((text) => toRequirement(text, { negated: false })),
    ...(filters.get("label!") ?? []).map((text) => toRequirement(text, { negated: true })),
  ];
  const until = Number.isFinite(seconds) ? Math.floor(seconds * 1000) : undefined;
  return buildResponse(200, {
    NetworksDeleted: await call.control("Network.Prune", { selector, until }),
  });
};

/** Converts a label filter, `key` or `key=value`. */
function toRequirement(
  text: string,
  { negated }: { readonly negated: boolean },
): LabelSelector[number] {
  const [Key = "", value = ""] = text.split(/=(.*)/s);
  if (value === "") return { Key, Operator: negated ? "absent" : "exists" };
  return { Key, Operator: negated ? "not-in" : "in", Values: [value] };
}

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
