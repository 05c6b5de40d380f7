import type { JsonValue } from "../../lib/util/json.ts";
import type { CatalogNode, CatalogRegistration, Check, ServiceInstance } from "../catalog.ts";
import { getWeightsError } from "../service-rules.ts";
import { checkDefinitionField, inferCheckType } from "./check.ts";
import { address, weights } from "./definition.ts";
import {
  type DecodedValue,
  type DecodeOptions,
  decodeJson,
  goBool,
  goInt,
  goMap,
  goSlice,
  goString,
  goStruct,
  optional,
  raftIndexField,
} from "./go-struct.ts";
import { portsField, toServicePorts, toTaggedAddresses } from "./ports.ts";
import { connectSettingsField, proxySettingsField } from "./proxy.ts";
import {
  TENANCY_FIELDS,
  unsupportedEnterpriseField,
  unsupportedMeshField,
  unsupportedPeeringField,
} from "./unsupported.ts";

export const SERVICE_FIELDS = {
  ...TENANCY_FIELDS,
  PeerName: unsupportedPeeringField,
  Locality: unsupportedMeshField,
  Ports: portsField,
  SocketPath: goString,
  Datacenter: goString,
  ContentHash: goString,
  Kind: goString,
  ID: goString,
  Service: goString,
  Tags: goSlice(goString, "string"),
  Address: goString,
  TaggedAddresses: goMap(address, "structs.ServiceAddress"),
  Meta: goMap(goString, "string"),
  Port: goInt,
  Weights: optional(weights),
  EnableTagOverride: goBool,
  Proxy: proxySettingsField,
  Connect: connectSettingsField,
  CreateIndex: raftIndexField,
  ModifyIndex: raftIndexField,
};
const service = goStruct("structs.NodeService", SERVICE_FIELDS);
export const CHECK_FIELDS = {
  ...TENANCY_FIELDS,
  PeerName: unsupportedPeeringField,
  ExposedPort: unsupportedMeshField,
  Node: goString,
  CheckID: goString,
  Name: goString,
  Status: goString,
  Notes: goString,
  Output: goString,
  ServiceID: goString,
  ServiceName: goString,
  ServiceTags: goSlice(goString, "string"),
  Type: goString,
  Definition: checkDefinitionField,
  CreateIndex: raftIndexField,
  ModifyIndex: raftIndexField,
};
const check = goStruct("structs.HealthCheck", CHECK_FIELDS);
export const registrationDecoder = goStruct("structs.RegisterRequest", {
  Partition: unsupportedEnterpriseField,
  PeerName: unsupportedPeeringField,
  Locality: unsupportedMeshField,
  Datacenter: goString,
  ID: goString,
  Node: goString,
  Address: goString,
  TaggedAddresses: goMap(goString, "string"),
  NodeMeta: goMap(goString, "string"),
  Service: optional(service),
  Check: optional(check),
  Checks: goSlice(check, "structs.HealthCheck"),
  SkipNodeUpdate: goBool,
  Token: goString,
  CreateIndex: raftIndexField,
  ModifyIndex: raftIndexField,
});
export const deregistrationDecoder = goStruct("structs.DeregisterRequest", {
  PeerName: unsupportedPeeringField,
  ...TENANCY_FIELDS,
  Datacenter: goString,
  Node: goString,
  Address: goString,
  ServiceID: goString,
  CheckID: goString,
  Token: goString,
});

/** Default weights, used when the request omits them or leaves them empty. */
const DEFAULT_WEIGHTS = { passing: 1, warning: 1 } as const;

/**
 * Decodes a `catalog/register` body. Names and addresses may be empty, because the catalog
 * validates required fields later. Throws `JsonDecodeError`.
 */
export function decodeRegistration(
  body: JsonValue,
  options?: DecodeOptions,
): {
  readonly datacenter: string;
  readonly token: string;
  readonly registration: CatalogRegistration;
} {
  const decoded = decodeJson(registrationDecoder, body, options);
  const node: Omit<CatalogNode, "createIndex" | "modifyIndex"> = {
    id: decoded.ID,
    node: decoded.Node,
    address: decoded.Address,
    datacenter: decoded.Datacenter,
    taggedAddresses: decoded.TaggedAddresses,
    meta: decoded.NodeMeta,
  };
  const checks = decoded.Check === undefined ? [] : [decoded.Check];
  return {
    datacenter: decoded.Datacenter,
    token: decoded.Token,
    registration: {
      node,
      skipNodeUpdate: decoded.SkipNodeUpdate,
      service:
        decoded.Service === undefined
          ? undefined
          : toServiceInstance(decoded.Node, decoded.Service),
      checks: [...checks, ...(decoded.Checks ?? [])].map(toCatalogCheck),
    },
  };
}

/** Decodes a `catalog/deregister` body. Throws `JsonDecodeError`. */
export function decodeDeregistration(body: JsonValue): {
  readonly datacenter: string;
  readonly token: string;
  readonly node: string;
  readonly serviceId: string;
  readonly checkId: string;
} {
  const decoded = decodeJson(deregistrationDecoder, body);
  return {
    datacenter: decoded.Datacenter,
    token: decoded.Token,
    node: decoded.Node,
    serviceId: decoded.ServiceID,
    checkId: decoded.CheckID,
  };
}

export function toServiceInstance(
  node: string,
  decoded: DecodedValue<typeof service>,
): Omit<ServiceInstance, "createIndex" | "modifyIndex"> {
  return {
    node,
    id: decoded.ID,
    kind: decoded.Kind,
    service: decoded.Service,
    tags: decoded.Tags,
    address: decoded.Address,
    taggedAddresses: decoded.TaggedAddresses && toTaggedAddresses(decoded.TaggedAddresses),
    meta: decoded.Meta,
    ...toServicePorts(decoded),
    ...(decoded.SocketPath === "" ? {} : { socketPath: decoded.SocketPath }),
    weights: normalizeWeights(decoded.Weights),
    enableTagOverride: decoded.EnableTagOverride,
    proxy: decoded.Proxy,
    connect: decoded.Connect,
  };
}

/**
 * Converts decoded weights. As in Consul, missing or invalid weights are replaced by the defaults.
 */
function normalizeWeights(
  decoded: { readonly Passing: number; readonly Warning: number } | undefined,
): ServiceInstance["weights"] {
  const weights =
    decoded === undefined
      ? DEFAULT_WEIGHTS
      : { passing: decoded.Passing, warning: decoded.Warning };
  return getWeightsError(weights) === undefined ? weights : DEFAULT_WEIGHTS;
}

export function toCatalogCheck(
  decoded: DecodedValue<typeof check>,
): Omit<Check, "createIndex" | "modifyIndex"> {
  return {
    node: decoded.Node,
    checkId: decoded.CheckID,
    name: decoded.Name,
    status: decoded.Status,
    notes: decoded.Notes,
    output: decoded.Output,
    serviceId: decoded.ServiceID,
    serviceName: decoded.ServiceName,
    serviceTags: decoded.ServiceTags ?? [],
    type: decoded.Type || inferCheckType(decoded.Definition),
    definition: decoded.Definition,
  };
}
