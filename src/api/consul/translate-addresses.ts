import {
  type CatalogNode,
  getEffectivePort,
  getNodeAddresses,
  getPreferredAddress,
  getServiceAddresses,
  type InstanceWithChecks,
  type ServiceInstance,
  type ServiceWithNode,
} from "../../model/index.ts";
import type { ListFormat } from "./responses/list-response.ts";
import type { RouteContext } from "./route.ts";

/**
 * Returns whether results from `datacenter` should use WAN addresses (`translate_wan_addrs`). An
 * empty name means the local datacenter. Consul 1.8.7 translates catalog, health and prepared query
 * results, but not transactions or UI endpoints.
 */
export function needsWanTranslation(context: RouteContext, datacenter: string): boolean {
  return (
    context.config.translateWanAddrs &&
    datacenter !== "" &&
    datacenter !== context.config.datacenter
  );
}

export function translateNodeAddress(node: CatalogNode): CatalogNode {
  return { ...node, address: getPreferredAddress(getNodeAddresses(node, true)) };
}

export function translateServiceAddress(service: ServiceInstance): ServiceInstance {
  return {
    ...service,
    address: getPreferredAddress(getServiceAddresses(service, true)),
    port: getEffectivePort(service, true),
  };
}

/** Translates the node and service addresses of an instance. */
export function translateInstanceAddresses<T extends ServiceWithNode | InstanceWithChecks>(
  instance: T,
): T {
  return {
    ...instance,
    node: translateNodeAddress(instance.node),
    service: translateServiceAddress(instance.service),
  };
}

/** Encoded pages are shared by the identity of `writeRow`, so each format is translated once. */
const translatedFormats = new WeakMap<object, unknown>();

/**
 * Returns a format that applies `translate` to each row if results from `datacenter` need it. A
 * format must always come with the same `translate`.
 */
export function translateRowsIfRemote<Row>(
  context: RouteContext,
  datacenter: string,
  format: ListFormat<Row>,
  translate: (row: Row) => Row,
): ListFormat<Row> {
  if (!needsWanTranslation(context, datacenter)) return format;
  const { writeRow, open = "[", close = "]", sharesPages = false } = format;
  if (!translatedFormats.has(format)) {
    const writeTranslated = (row: Row): string => writeRow(translate(row));
    translatedFormats.set(format, { open, close, sharesPages, writeRow: writeTranslated });
  }
  return translatedFormats.get(format) as ListFormat<Row>;
}
