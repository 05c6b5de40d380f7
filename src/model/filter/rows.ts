import type {
  CatalogNode,
  Check,
  CheckedInstance,
  ServiceInstance,
  ServiceWithNode,
} from "../index.ts";
import { connect, proxy } from "./proxy.ts";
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

/** Rows of `catalog/nodes`. */
export const nodeRow: FilterType<CatalogNode> = struct({
  ID: field((row) => row.id, stringType),
  Node: field((row) => row.node, stringType),
  Address: field((row) => row.address, stringType),
  Datacenter: field((row) => row.datacenter, stringType),
  TaggedAddresses: field((row) => row.taggedAddresses, mapOf(stringType)),
  Meta: field((row) => row.meta, mapOf(stringType)),
});

/** Services of `catalog/node`. */
export const serviceRow: FilterType<ServiceInstance> = struct({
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
  Proxy: field((row) => row.proxy, proxy),
  Connect: field((row) => row.connect, connect),
});

/** Rows of `catalog/service`, which flatten node and service fields. */
export const serviceNodeRow: FilterType<ServiceWithNode> = struct({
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
  ServiceProxy: field(({ service }) => service.proxy, proxy),
  ServiceConnect: field(({ service }) => service.connect, connect),
});

/** Health checks. As in Consul, the definition is not selectable. */
export const checkRow: FilterType<Check> = struct({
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

/** Rows of `health/service`. */
export const checkedInstanceRow: FilterType<CheckedInstance> = struct({
  Node: field((row) => row.node, nodeRow),
  Service: field((row) => row.service, serviceRow),
  Checks: field((row) => row.checks, listOf(checkRow)),
});

/** Rows of `internal/ui/nodes`. As in Consul, they have no datacenter field. */
export const nodeDetailsRow: FilterType<NodeDetails> = struct({
  ID: field(({ node }) => node.id, stringType),
  Node: field(({ node }) => node.node, stringType),
  Address: field(({ node }) => node.address, stringType),
  TaggedAddresses: field(({ node }) => node.taggedAddresses, mapOf(stringType)),
  Meta: field(({ node }) => node.meta, mapOf(stringType)),
  Services: field((row) => row.services, listOf(serviceRow)),
  Checks: field((row) => row.checks, listOf(checkRow)),
});
