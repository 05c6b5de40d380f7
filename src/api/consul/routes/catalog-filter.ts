import { KvorumError } from "../../../lib/util/errors.ts";
import { FilterCache, FilterError, serviceNodeFilterType } from "../../../model/filter/index.ts";
import type { MethodRequest, MethodResponse, ServiceWithNode } from "../../../model/index.ts";
import { readFromBackend } from "../reads.ts";
import type { HttpApiRequest } from "../request.ts";
import type { RouteContext } from "../route.ts";

const filters = new FilterCache();

/**
 * Lists the services that have an instance matching the filter, with the tags of those instances.
 * The agent evaluates the filter, because older servers would ignore it.
 */
export async function readFilteredServices(
  call: HttpApiRequest,
  context: RouteContext,
  { nodeMeta, options }: MethodRequest<"Catalog.Services">,
): Promise<MethodResponse<"Catalog.Services">> {
  const matches = compileInstanceFilter(options.filter);
  const { value, meta } = await readFromBackend(call, context, "Internal.Services", {
    options: { ...options, filter: "" },
  });
  const requiredMeta = Object.entries(nodeMeta);
  const tagsByService = new Map<string, Set<string>>();
  for (const instance of value) {
    const { node, service } = instance;
    if (!matches(instance) || requiredMeta.some(([key, text]) => node.meta?.[key] !== text))
      continue;
    const tags = tagsByService.get(service.service) ?? new Set();
    for (const tag of service.tags ?? []) tags.add(tag);
    tagsByService.set(service.service, tags);
  }
  return {
    value: Object.fromEntries([...tagsByService].map(([name, tags]) => [name, [...tags]])),
    meta,
  };
}

function compileInstanceFilter(filter: string): (instance: ServiceWithNode) => boolean {
  try {
    return filters.get(filter, serviceNodeFilterType) ?? (() => true);
  } catch (error) {
    if (error instanceof FilterError)
      throw new KvorumError("internal", error.message, { cause: error });
    throw error;
  }
}
