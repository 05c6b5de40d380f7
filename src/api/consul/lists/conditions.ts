import { ignoreOperationalError } from "../../../lib/util/errors.ts";
import type { ClusterOverview, ReadOptions } from "../../../model/index.ts";
import type { NodeCondition, ServiceCondition } from "../../../model/workload/index.ts";
import { parseWriteOptions } from "../reads.ts";
import type { HttpApiRequest } from "../request.ts";
import type { RouteContext } from "../route.ts";
import { withWorkloadAccess } from "../workload-access.ts";

/** A condition can change without a write to the table that a list watches. */
const MAX_CONDITION_WAIT_MS = 10_000;

interface Conditions {
  readonly overview: ClusterOverview | undefined;
  readonly services: ReadonlyMap<string, ServiceCondition>;
  readonly nodes: ReadonlyMap<string, NodeCondition>;
}

/**
 * Reads the conditions of the orchestrator's objects by name. There are none if the caller may not
 * read them or the servers cannot provide them.
 */
export async function readConditions(
  call: HttpApiRequest,
  context: RouteContext,
): Promise<Conditions> {
  const request = { service: "", conditions: true, options: parseWriteOptions(call, context) };
  const overview = await withWorkloadAccess(call, context, async (workloads) =>
    workloads
      ? context.backend.call("Internal.Overview", { ...request, workloads }, call.onGone)
      : undefined,
  ).catch(ignoreOperationalError);
  const { Services = [], Nodes = [] } = overview?.Conditions ?? {};
  return {
    overview,
    services: new Map(Services.map(({ Name, Condition }) => [Name, Condition])),
    nodes: new Map(Nodes.map(({ Name, Condition }) => [Name, Condition])),
  };
}

/** Shortens the wait of a blocking query whose rows show conditions. */
export function limitWait(options: ReadOptions): ReadOptions {
  return { ...options, maxWaitMs: Math.min(options.maxWaitMs, MAX_CONDITION_WAIT_MS) };
}
