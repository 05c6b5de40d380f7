import { runPageSteps } from "../../../lib/platform/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { compareStrings, sortInSteps } from "../../../lib/util/sort-steps.ts";
import {
  FilterCache,
  FilterError,
  type FilterType,
  serviceNodeFilterType,
} from "../../../model/filter/index.ts";
import type { MethodRequest, ReadResponse } from "../../../model/index.ts";
import { readListFromBackend } from "../reads.ts";
import type { HttpApiRequest } from "../request.ts";
import { forEachPage } from "../responses/list-response.ts";
import type { RouteContext } from "../route.ts";

/** The name of a service and its tags. */
export type ServiceTagsEntry = readonly [string, Iterable<string>];

const filters = new FilterCache();

/**
 * Lists the services that have an instance matching the filter, with the tags of those instances.
 * The agent evaluates the filter, because `Catalog.Services` ignores it.
 */
export async function readFilteredServices(
  call: HttpApiRequest,
  context: RouteContext,
  { nodeMeta, options }: MethodRequest<"Catalog.Services">,
): Promise<ReadResponse<readonly ServiceTagsEntry[]>> {
  const matches = compileRowFilter(options.filter, serviceNodeFilterType);
  const read = await readListFromBackend(call, context, "Internal.Services", {
    options: { ...options, filter: "" },
  });
  const requiredMeta = Object.entries(nodeMeta);
  const tagsByService = new Map<string, Set<string>>();
  await forEachPage(context, read, (instances) => {
    for (const instance of instances) {
      const { node, service } = instance;
      if (!matches(instance) || requiredMeta.some(([key, text]) => node.meta?.[key] !== text))
        continue;
      const tags = tagsByService.get(service.service) ?? new Set();
      for (const tag of service.tags ?? []) tags.add(tag);
      tagsByService.set(service.service, tags);
    }
  });
  const steps = sortInSteps([...tagsByService], ([a], [b]) => compareStrings(a, b));
  return { value: await runPageSteps(context.platform.clock, steps), meta: read.meta };
}

/**
 * Compiles a filter that this agent evaluates. Throws an error with Consul's message if invalid.
 */
export function compileRowFilter<Row>(
  filter: string,
  type: FilterType<Row>,
): (row: Row) => boolean {
  try {
    return filters.get(filter, type) ?? (() => true);
  } catch (error) {
    if (error instanceof FilterError)
      throw new KvorumError("internal", error.message, { cause: error });
    throw error;
  }
}
