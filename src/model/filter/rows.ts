import type {
  AgentMember,
  CatalogNode,
  CatalogNodeDetails,
  Check,
  CheckTiming,
  InstanceWithChecks,
  LocalCheck,
  ServiceInstance,
  ServiceWithNode,
} from "../index.ts";
import {
  booleanFilterType,
  createListFilterType,
  createMapFilterType,
  createStructFilterType,
  type FilterType,
  filterField,
  integerFilterType,
  stringFilterType,
  stringListFilterType,
} from "./types.ts";

/** Proxy settings as raw JSON. Filters treat a missing field as its Go zero value. */
type Settings = unknown;

function getProperty(name: string): (settings: Settings) => unknown {
  return (settings) =>
    typeof settings === "object" && settings !== null
      ? (Reflect.get(settings, name) as unknown)
      : undefined;
}

function stringField(name: string): FilterType<Settings> {
  const read = getProperty(name);
  return filterField((settings: Settings) => {
    const value = read(settings);
    return typeof value === "string" ? value : "";
  }, stringFilterType);
}

function integerField(name: string): FilterType<Settings> {
  const read = getProperty(name);
  return filterField((settings: Settings) => Number(read(settings) ?? 0), integerFilterType);
}

function booleanField(name: string): FilterType<Settings> {
  const read = getProperty(name);
  return filterField((settings: Settings) => read(settings) === true, booleanFilterType);
}

function structField(name: string, kind: FilterType<Settings>): FilterType<Settings> {
  return filterField(getProperty(name), kind);
}

function structListField(name: string, kind: FilterType<Settings>): FilterType<Settings> {
  const read = getProperty(name);
  return filterField((settings: Settings): readonly Settings[] | undefined => {
    const value = read(settings);
    return Array.isArray(value) ? value : undefined;
  }, createListFilterType(kind));
}

const meshGateway = createStructFilterType<Settings>({ Mode: stringField("Mode") });
const upstream = createStructFilterType<Settings>({
  DestinationType: stringField("DestinationType"),
  DestinationNamespace: stringField("DestinationNamespace"),
  DestinationName: stringField("DestinationName"),
  Datacenter: stringField("Datacenter"),
  LocalBindAddress: stringField("LocalBindAddress"),
  LocalBindPort: integerField("LocalBindPort"),
  MeshGateway: structField("MeshGateway", meshGateway),
});
const exposedPath = createStructFilterType<Settings>({
  ListenerPort: integerField("ListenerPort"),
  Path: stringField("Path"),
  LocalPathPort: integerField("LocalPathPort"),
  Protocol: stringField("Protocol"),
  ParsedFromCheck: booleanField("ParsedFromCheck"),
});

/** Filter type of a service's `Proxy` field. */
const proxyFilterType: FilterType<Settings> = createStructFilterType<Settings>({
  DestinationServiceName: stringField("DestinationServiceName"),
  DestinationServiceID: stringField("DestinationServiceID"),
  LocalServiceAddress: stringField("LocalServiceAddress"),
  LocalServicePort: integerField("LocalServicePort"),
  Upstreams: structListField("Upstreams", upstream),
  MeshGateway: structField("MeshGateway", meshGateway),
  Expose: structField(
    "Expose",
    createStructFilterType<Settings>({
      Checks: booleanField("Checks"),
      Paths: structListField("Paths", exposedPath),
    }),
  ),
});

/** Filter type of a service's `Connect` field. */
const connectFilterType: FilterType<Settings> = createStructFilterType<Settings>({
  Native: booleanField("Native"),
});

const taggedPort = createStructFilterType<{ readonly address: string; readonly port: number }>({
  Address: filterField((at) => at.address, stringFilterType),
  Port: filterField((at) => at.port, integerFilterType),
});
const weights = createStructFilterType<ServiceInstance["weights"]>({
  Passing: filterField((value) => value.passing, integerFilterType),
  Warning: filterField((value) => value.warning, integerFilterType),
});

/** Filterable fields of a `catalog/nodes` result. */
export const nodeFilterType: FilterType<CatalogNode> = createStructFilterType({
  ID: filterField((row) => row.id, stringFilterType),
  Node: filterField((row) => row.node, stringFilterType),
  Address: filterField((row) => row.address, stringFilterType),
  Datacenter: filterField((row) => row.datacenter, stringFilterType),
  TaggedAddresses: filterField((row) => row.taggedAddresses, createMapFilterType(stringFilterType)),
  Meta: filterField((row) => row.meta, createMapFilterType(stringFilterType)),
});

/** Filterable fields of a service in a `catalog/node` result. */
export const serviceFilterType: FilterType<ServiceInstance> = createStructFilterType({
  Kind: filterField((row) => row.kind, stringFilterType),
  ID: filterField((row) => row.id, stringFilterType),
  Service: filterField((row) => row.service, stringFilterType),
  Tags: filterField((row) => row.tags, stringListFilterType),
  Address: filterField((row) => row.address, stringFilterType),
  TaggedAddresses: filterField((row) => row.taggedAddresses, createMapFilterType(taggedPort)),
  Meta: filterField((row) => row.meta, createMapFilterType(stringFilterType)),
  Port: filterField((row) => row.port, integerFilterType),
  SocketPath: filterField((row) => row.socketPath ?? "", stringFilterType),
  Weights: filterField((row) => row.weights, weights),
  EnableTagOverride: filterField((row) => row.enableTagOverride, booleanFilterType),
  Proxy: filterField((row) => row.proxy, proxyFilterType),
  Connect: filterField((row) => row.connect, connectFilterType),
});

/** Filterable fields of a `catalog/service` result, which flattens node and service fields. */
export const serviceNodeFilterType: FilterType<ServiceWithNode> = createStructFilterType({
  ID: filterField(({ node }) => node.id, stringFilterType),
  Node: filterField(({ node }) => node.node, stringFilterType),
  Address: filterField(({ node }) => node.address, stringFilterType),
  Datacenter: filterField(({ node }) => node.datacenter, stringFilterType),
  TaggedAddresses: filterField(
    ({ node }) => node.taggedAddresses,
    createMapFilterType(stringFilterType),
  ),
  NodeMeta: filterField(({ node }) => node.meta, createMapFilterType(stringFilterType)),
  ServiceKind: filterField(({ service }) => service.kind, stringFilterType),
  ServiceID: filterField(({ service }) => service.id, stringFilterType),
  ServiceName: filterField(({ service }) => service.service, stringFilterType),
  ServiceTags: filterField(({ service }) => service.tags, stringListFilterType),
  ServiceAddress: filterField(({ service }) => service.address, stringFilterType),
  ServiceTaggedAddresses: filterField(
    ({ service }) => service.taggedAddresses,
    createMapFilterType(taggedPort),
  ),
  ServiceWeights: filterField(({ service }) => service.weights, weights),
  ServiceMeta: filterField(({ service }) => service.meta, createMapFilterType(stringFilterType)),
  ServicePort: filterField(({ service }) => service.port, integerFilterType),
  ServiceSocketPath: filterField(({ service }) => service.socketPath ?? "", stringFilterType),
  ServiceEnableTagOverride: filterField(
    ({ service }) => service.enableTagOverride,
    booleanFilterType,
  ),
  ServiceProxy: filterField(({ service }) => service.proxy, proxyFilterType),
  ServiceConnect: filterField(({ service }) => service.connect, connectFilterType),
});

const CHECK_FIELDS: Readonly<Record<string, FilterType<LocalCheck>>> = {
  Node: filterField((row) => row.node, stringFilterType),
  CheckID: filterField((row) => row.checkId, stringFilterType),
  Name: filterField((row) => row.name, stringFilterType),
  Status: filterField((row) => row.status, stringFilterType),
  Notes: filterField((row) => row.notes, stringFilterType),
  Output: filterField((row) => row.output, stringFilterType),
  ServiceID: filterField((row) => row.serviceId, stringFilterType),
  ServiceName: filterField((row) => row.serviceName, stringFilterType),
  ServiceTags: filterField((row) => row.serviceTags, stringListFilterType),
  Type: filterField((row) => row.type, stringFilterType),
};

/** Filterable fields of a health check. As in Consul, the check definition is not filterable. */
export const checkFilterType: FilterType<Check> = createStructFilterType(CHECK_FIELDS);

/** Filterable fields of a check in an `agent/checks` result. */
export const agentCheckFilterType: FilterType<LocalCheck & CheckTiming> = createStructFilterType({
  ...CHECK_FIELDS,
  Interval: filterField((row: CheckTiming) => row.interval, stringFilterType),
  Timeout: filterField((row: CheckTiming) => row.timeout, stringFilterType),
});

/** Filterable fields of a `health/service` result. */
export const serviceHealthFilterType: FilterType<InstanceWithChecks> = createStructFilterType({
  Node: filterField((row) => row.node, nodeFilterType),
  Service: filterField((row) => row.service, serviceFilterType),
  Checks: filterField((row) => row.checks, createListFilterType(checkFilterType)),
});

/**
 * Filterable fields of an `internal/ui/nodes` result. As in Consul, there is no datacenter field.
 */
export const nodeDetailsFilterType: FilterType<CatalogNodeDetails> = createStructFilterType({
  ID: filterField(({ node }) => node.id, stringFilterType),
  Node: filterField(({ node }) => node.node, stringFilterType),
  Address: filterField(({ node }) => node.address, stringFilterType),
  TaggedAddresses: filterField(
    ({ node }) => node.taggedAddresses,
    createMapFilterType(stringFilterType),
  ),
  Meta: filterField(({ node }) => node.meta, createMapFilterType(stringFilterType)),
  Services: filterField((row) => row.services, createListFilterType(serviceFilterType)),
  Checks: filterField((row) => row.checks, createListFilterType(checkFilterType)),
});

/** Filterable fields of a member in an `agent/members` result. */
export const memberFilterType: FilterType<AgentMember> = createStructFilterType({
  Name: filterField((row) => row.name, stringFilterType),
  Addr: filterField((row) => row.address, stringFilterType),
  Tags: filterField((row) => row.tags, createMapFilterType(stringFilterType)),
  Port: filterField((row) => row.port, integerFilterType),
  Status: filterField((row) => row.status, integerFilterType),
  ProtocolMin: filterField((row) => row.protocolMin, integerFilterType),
  ProtocolMax: filterField((row) => row.protocolMax, integerFilterType),
  ProtocolCur: filterField((row) => row.protocolCur, integerFilterType),
  DelegateMin: filterField((row) => row.delegateMin, integerFilterType),
  DelegateMax: filterField((row) => row.delegateMax, integerFilterType),
  DelegateCur: filterField((row) => row.delegateCur, integerFilterType),
});
