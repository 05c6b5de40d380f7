import { quoteJson } from "../../lib/util/json.ts";
import { memoizeRecurring } from "../../lib/util/memoize.ts";
import type {
  CatalogNode,
  InstanceWithChecks,
  ServiceInstance,
  ServiceWithNode,
} from "../catalog.ts";
import { writeChecks } from "./check.ts";
import { writePortsField } from "./ports.ts";
import { EMPTY_PROXY } from "./proxy.ts";
import {
  writeJsonList,
  writeJsonMap,
  writeStoredJson,
  writeStringList,
  writeStringMap,
} from "./write.ts";

/**
 * How Consul encodes unset tags: an empty list in catalog responses, and `null` in transaction
 * responses.
 */
export type NilTagsJsonEncoding = "[]" | "null";

export function writeNode(node: CatalogNode): string {
  return `{"ID":${quoteJson(node.id)},"Node":${quoteJson(node.node)},"Address":${quoteJson(node.address)},"Datacenter":${quoteJson(node.datacenter)},"TaggedAddresses":${writeStringMap(node.taggedAddresses)},"Meta":${writeStringMap(node.meta)},"CreateIndex":${node.createIndex},"ModifyIndex":${node.modifyIndex}}`;
}

export const writeNodes = memoizeRecurring((nodes: readonly CatalogNode[]): string =>
  writeJsonList(nodes, writeNode),
);

/**
 * Encodes a service without its node's fields, for `catalog/node`, `health/service` and
 * transactions.
 */
export function writeService(
  service: ServiceInstance,
  nilTags: NilTagsJsonEncoding = "[]",
): string {
  const kind = service.kind === "" ? "" : `"Kind":${quoteJson(service.kind)},`;
  const tagged = hasMembers(service.taggedAddresses)
    ? `"TaggedAddresses":${writeAddresses(service)},`
    : "";
  return `{${kind}"ID":${quoteJson(service.id)},"Service":${quoteJson(service.service)},"Tags":${service.tags === undefined ? nilTags : writeStringList(service.tags)},"Address":${quoteJson(service.address)},${tagged}"Meta":${writeStringMap(service.meta)},"Port":${service.port}${writePortsField(service, "Ports")}${writeSocketPath(service, "SocketPath")},"Weights":${writeWeights(service)},"EnableTagOverride":${service.enableTagOverride},"Proxy":${writeStoredJson(service.proxy, EMPTY_PROXY)},"Connect":${writeStoredJson(service.connect)},"CreateIndex":${service.createIndex},"ModifyIndex":${service.modifyIndex}}`;
}

/**
 * Encodes a service and its node as one flat object, for `catalog/service` and `catalog/connect`.
 */
export function writeServiceNode(instance: ServiceWithNode): string {
  const { node, service } = instance;
  const tagged = hasMembers(service.taggedAddresses)
    ? `"ServiceTaggedAddresses":${writeAddresses(service)},`
    : "";
  return `{"ID":${quoteJson(node.id)},"Node":${quoteJson(node.node)},"Address":${quoteJson(node.address)},"Datacenter":${quoteJson(node.datacenter)},"TaggedAddresses":${writeStringMap(node.taggedAddresses)},"NodeMeta":${writeStringMap(node.meta)},"ServiceKind":${quoteJson(service.kind)},"ServiceID":${quoteJson(service.id)},"ServiceName":${quoteJson(service.service)},"ServiceTags":${writeStringList(service.tags ?? [])},"ServiceAddress":${quoteJson(service.address)},${tagged}"ServiceWeights":${writeWeights(service)},"ServiceMeta":${writeStringMap(service.meta ?? {})},"ServicePort":${service.port}${writePortsField(service, "ServicePorts")}${writeSocketPath(service, "ServiceSocketPath")},"ServiceEnableTagOverride":${service.enableTagOverride},"ServiceProxy":${writeStoredJson(service.proxy, EMPTY_PROXY)},"ServiceConnect":${writeStoredJson(service.connect)},"CreateIndex":${service.createIndex},"ModifyIndex":${service.modifyIndex}}`;
}

export const writeServiceNodes = memoizeRecurring((instances: readonly ServiceWithNode[]): string =>
  writeJsonList(instances, writeServiceNode),
);

/**
 * Encodes the `catalog/node` response, with services keyed by ID, or `null` if the node does not
 * exist.
 */
export function writeNodeServices(
  found: { readonly node: CatalogNode; readonly services: readonly ServiceInstance[] } | undefined,
): string {
  if (found === undefined) return "null";
  const byId = Object.fromEntries(found.services.map((service) => [service.id, service]));
  return `{"Node":${writeNode(found.node)},"Services":${writeJsonMap(byId, (service) => writeService(service))}}`;
}

/**
 * Encodes the `catalog/node-services` response. If there are no services to return, `Services` is
 * an empty list for a filtered request and `null` for an unfiltered request.
 */
export function writeNodeServiceList(
  found: { readonly node: CatalogNode; readonly services: readonly ServiceInstance[] } | undefined,
  filtered: boolean,
): string {
  if (found === undefined) return `{"Node":null,"Services":null}`;
  const services =
    found.services.length === 0 && !filtered
      ? "null"
      : writeJsonList(found.services, (service) => writeService(service));
  return `{"Node":${writeNode(found.node)},"Services":${services}}`;
}

/** Encodes the `catalog/services` response, which maps service names to their tags. */
export const writeServiceTags = memoizeRecurring(
  (services: Readonly<Record<string, readonly string[]>>): string =>
    writeJsonMap(services, writeStringList),
);

export function writeInstanceWithChecks({ node, service, checks }: InstanceWithChecks): string {
  return `{"Node":${writeNode(node)},"Service":${writeService(service)},"Checks":${writeChecks(checks)}}`;
}

/** Encodes the `health/service` response: instances with their service and node checks. */
export const writeInstancesWithChecks = memoizeRecurring(
  (instances: readonly InstanceWithChecks[]): string =>
    writeJsonList(instances, writeInstanceWithChecks),
);

/** Encodes the socket path only if it is set, because Consul 1.8.7 has no such field. */
function writeSocketPath({ socketPath }: ServiceInstance, name: string): string {
  return socketPath === undefined ? "" : `,"${name}":${quoteJson(socketPath)}`;
}

function writeWeights(service: ServiceInstance): string {
  return `{"Passing":${service.weights.passing},"Warning":${service.weights.warning}}`;
}

export function writeAddresses(service: Pick<ServiceInstance, "taggedAddresses">): string {
  return writeJsonMap(
    service.taggedAddresses,
    (at) => `{"Address":${quoteJson(at.address)},"Port":${at.port}}`,
  );
}

function hasMembers(map: object | undefined): boolean {
  return map !== undefined && Object.keys(map).length > 0;
}
