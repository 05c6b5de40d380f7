import type {
  CatalogNode,
  Check,
  InstanceWithChecks,
  ServiceInstance,
  ServiceWithNode,
} from "../index.ts";
import { connectFilterType, proxyFilterType } from "./proxy.ts";
import {
  booleanType,
  type FilterType,
  field,
  integerType,
  listOf,
  mapOf,
  stringListType,
  stringType,
  struct,
} from "./types.ts";

/** A node with its services and checks, as returned by the UI endpoints. */
interface NodeDetails {
  readonly node: CatalogNode;
  readonly services: readonly ServiceInstance[];
  readonly checks: readonly Check[];
}

const taggedPort = struct<{ readonly address: string; readonly port: number }>({
  Address: field((at) => at.address, stringType),
  Port: field((at) => at.port, integerType),
});
const weights = struct<ServiceInstance["weights"]>({
  Passing: field((value) => value.passing, integerType),
  Warning: field((value) => value.warning, integerType),
});

/** Filterable fields of a `catalog/nodes` result. */
export const nodeFilterType: FilterType<CatalogNode> = struct({
  ID: field((row) => row.id, stringType),
  Node: field((row) => row.node, stringType),
  Address: field((row) => row.address, stringType),
  Datacenter: field((row) => row.datacenter, stringType),
  TaggedAddresses: field((row) => row.taggedAddresses, mapOf(stringType)),
  Meta: field((row) => row.meta, mapOf(stringType)),
});

/** Filterable fields of a service in a `catalog/node` result. */
export const serviceFilterType: FilterType<ServiceInstance> = struct({
  Kind: field((row) => row.kind, stringType),
  ID: field((row) => row.id, stringType),
  Service: field((row) => row.service, stringType),
  Tags: field((row) => row.tags, stringListType),
  Address: field((row) => row.address, stringType),
  TaggedAddresses: field((row) => row.taggedAddresses, mapOf(taggedPort)),
  Meta: field((row) => row.meta, mapOf(stringType)),
  Port: field((row) => row.port, integerType),
  Weights: field((row) => row.weights, weights),
  EnableTagOverride: field((row) => row.enableTagOverride, booleanType),
  Proxy: field((row) => row.proxy, proxyFilterType),
  Connect: field((row) => row.connect, connectFilterType),
});

/** Filterable fields of a `catalog/service` result, which flattens node and service fields. */
export const serviceNodeFilterType: FilterType<ServiceWithNode> = struct({
  ID: field(({ node }) => node.id, stringType),
  Node: field(({ node }) => node.node, stringType),
  Address: field(({ node }) => node.address, stringType),
  Datacenter: field(({ node }) => node.datacenter, stringType),
  TaggedAddresses: field(({ node }) => node.taggedAddresses, mapOf(stringType)),
  NodeMeta: field(({ node }) => node.meta, mapOf(stringType)),
  ServiceKind: field(({ service }) => service.kind, stringType),
  ServiceID: field(({ service }) => service.id, stringType),
  ServiceName: field(({ service }) => service.service, stringType),
  ServiceTags: field(({ service }) => service.tags, stringListType),
  ServiceAddress: field(({ service }) => service.address, stringType),
  ServiceTaggedAddresses: field(({ service }) => service.taggedAddresses, mapOf(taggedPort)),
  ServiceWeights: field(({ service }) => service.weights, weights),
  ServiceMeta: field(({ service }) => service.meta, mapOf(stringType)),
  ServicePort: field(({ service }) => service.port, integerType),
  ServiceEnableTagOverride: field(({ service }) => service.enableTagOverride, booleanType),
  ServiceProxy: field(({ service }) => service.proxy, proxyFilterType),
  ServiceConnect: field(({ service }) => service.connect, connectFilterType),
});

/** Filterable fields of a health check. As in Consul, the check definition is not filterable. */
export const checkFilterType: FilterType<Check> = struct({
  Node: field((row) => row.node, stringType),
  CheckID: field((row) => row.checkId, stringType),
  Name: field((row) => row.name, stringType),
  Status: field((row) => row.status, stringType),
  Notes: field((row) => row.notes, stringType),
  Output: field((row) => row.output, stringType),
  ServiceID: field((row) => row.serviceId, stringType),
  ServiceName: field((row) => row.serviceName, stringType),
  ServiceTags: field((row) => row.serviceTags, stringListType),
  Type: field((row) => row.type, stringType),
});

/** Filterable fields of a `health/service` result. */
export const serviceHealthFilterType: FilterType<InstanceWithChecks> = struct({
  Node: field((row) => row.node, nodeFilterType),
  Service: field((row) => row.service, serviceFilterType),
  Checks: field((row) => row.checks, listOf(checkFilterType)),
});

/**
 * Filterable fields of an `internal/ui/nodes` result. As in Consul, there is no datacenter field.
 */
export const nodeDetailsFilterType: FilterType<NodeDetails> = struct({
  ID: field(({ node }) => node.id, stringType),
  Node: field(({ node }) => node.node, stringType),
  Address: field(({ node }) => node.address, stringType),
  TaggedAddresses: field(({ node }) => node.taggedAddresses, mapOf(stringType)),
  Meta: field(({ node }) => node.meta, mapOf(stringType)),
  Services: field((row) => row.services, listOf(serviceFilterType)),
  Checks: field((row) => row.checks, listOf(checkFilterType)),
});
