import { KvorumError } from "../../lib/util/errors.ts";
import { DEFAULT_READ_OPTIONS, type WriteOptions } from "../../model/index.ts";
import type { RouteResponse } from "./responses/route-response.ts";
import type { RouteContext } from "./route.ts";

const HEADER = "X-Kvorum-Warning";
const OVERWRITE_WARNING =
  "The node has a live agent, which removes or overwrites entries that were not registered with it; register with that agent instead";
const REREGISTER_WARNING =
  "The node has a live agent, which will re-register the node and its services; make that agent leave first";

/**
 * Adds a warning header to the response of a catalog write if any of the nodes has a live agent,
 * which may overwrite the change.
 */
export async function addLiveAgentWarning(
  response: RouteResponse,
  context: RouteContext,
  nodes: Iterable<string>,
  options: WriteOptions,
): Promise<RouteResponse> {
  return (await hasLiveAgent(context, nodes, options))
    ? { ...response, headers: [...response.headers, HEADER, OVERWRITE_WARNING] }
    : response;
}

/**
 * Returns the warning headers for deregistering a node. Call this before the deregistration,
 * because deregistering removes the health check that shows whether the node's agent is alive.
 */
export async function getNodeRemovalHeaders(
  context: RouteContext,
  node: string,
  options: WriteOptions,
): Promise<readonly string[]> {
  return (await hasLiveAgent(context, [node], options)) ? [HEADER, REREGISTER_WARNING] : [];
}

/**
 * Returns whether any of the nodes has a live agent. Returns false if the lookup fails, so that a
 * completed write is not reported as failed.
 */
async function hasLiveAgent(
  context: RouteContext,
  nodes: Iterable<string>,
  { datacenter, token }: WriteOptions,
): Promise<boolean> {
  const options = { ...DEFAULT_READ_OPTIONS, datacenter, token, consistency: "stale" } as const;
  const isLive = async (node: string): Promise<boolean> => {
    const { value } = await context.backend.call("Health.Node", { node, options });
    return value.some(
      ({ checkId, serviceId, status }) =>
        checkId === "serfHealth" && serviceId === "" && status === "passing",
    );
  };
  try {
    return (await Promise.all([...nodes].map(isLive))).includes(true);
  } catch (error) {
    if (error instanceof KvorumError) return false;
    throw error;
  }
}
