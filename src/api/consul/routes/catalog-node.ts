// Encodes a node with its services.
import { runPageSteps } from "../../../lib/platform/index.ts";
import { quoteJson } from "../../../lib/util/json.ts";
import { collectPages, prependPages } from "../../../lib/util/page-stream.ts";
import { compareStrings, sortInSteps } from "../../../lib/util/sort-steps.ts";
import {
  type MethodResponse,
  type ReadOptions,
  type ServiceInstance,
  writeNode,
  writeNodeServiceList,
  writeNodeServices,
  writeService,
} from "../../../model/index.ts";
import { MAX_WHOLE_LIST_ROWS } from "../limits.ts";
import { buildConsistencyHeaders } from "../reads.ts";
import {
  type ListFormat,
  type ListRows,
  respondWithList,
  selectListRows,
} from "../responses/list-response.ts";
import { jsonResponse, type RouteResponse } from "../responses/route-response.ts";
import type { RouteContext } from "../route.ts";
import {
  needsWanTranslation,
  translateNodeAddress,
  translateRowsIfRemote,
  translateServiceAddress,
} from "../translate-addresses.ts";

const LIST_FORMAT: ListFormat<ServiceInstance> = {
  close: "]}",
  writeRow: (service) => writeService(service),
  sharesPages: true,
};
const MAP_FORMAT: ListFormat<ServiceInstance> = {
  open: "{",
  close: "}}",
  writeRow: (service) => `${quoteJson(service.id)}:${writeService(service)}`,
  sharesPages: true,
};

/** Responds with a node, and its services as a list or as a map by ID. */
export async function respondWithNodeServices(
  context: RouteContext,
  read: MethodResponse<"Catalog.NodeServices">,
  shape: "map" | "list",
  { datacenter, consistency, filter }: ReadOptions,
): Promise<RouteResponse> {
  const headers = buildConsistencyHeaders(read.meta, consistency);
  const { value: found, more } = read;
  const translates = needsWanTranslation(context, datacenter);
  const node = found && (translates ? translateNodeAddress(found.node) : found.node);
  const services = selectListRows(read, (page) => page?.services ?? []);
  if (node === undefined || (!more && services.value.length <= MAX_WHOLE_LIST_ROWS)) {
    const all = translates ? services.value.map(translateServiceAddress) : services.value;
    const write = shape === "map" ? writeNodeServices : writeNodeServiceList;
    return jsonResponse(write(node && { node, services: all }, filter !== ""), headers);
  }
  const rows = shape === "map" ? await sortById(context, services) : services;
  const plain = shape === "map" ? MAP_FORMAT : LIST_FORMAT;
  const format = translateRowsIfRemote(context, datacenter, plain, translateServiceAddress);
  const open = `{"Node":${writeNode(node)},"Services":${format.open ?? "["}`;
  return respondWithList(context, rows, { ...format, open }, headers);
}

/**
 * Orders services by their exact ID, whereas the table ignores case. Pages that are already in
 * that order keep their identity, and with it their encodings.
 */
async function sortById(
  { platform: { clock } }: RouteContext,
  { value, more }: ListRows<ServiceInstance>,
): Promise<ListRows<ServiceInstance>> {
  const rest = more === undefined ? [] : await collectPages(more);
  const all = value.concat(...rest);
  const isSorted = all.every(({ id }, at) => compareStrings(all[at - 1]?.id ?? id, id) <= 0);
  if (isSorted) return { value, more: more && prependPages(rest, undefined) };
  const steps = sortInSteps(all, (a, b) => compareStrings(a.id, b.id));
  return { value: await runPageSteps(clock, steps) };
}
