import type { Clock } from "../../../../lib/platform/index.ts";
import {
  DEFAULT_READ_OPTIONS,
  gatherPages,
  type ReadOptions,
  type RpcBackend,
  type WriteOptions,
} from "../../../../model/index.ts";
import {
  type ControlMethod,
  type ControlResult,
  type EngineRequest,
  type EngineResponse,
  unwrapControlResult,
  type WorkloadQueryMethod,
} from "../../../../model/workload/index.ts";
import { type EngineAdapterFactory, handleQuery } from "../../../orchestrator/index.ts";
import { toDockerErrorResponse } from "./errors.ts";
import { listNetworks } from "./networks/read.ts";
import { findRoute, hasRoute, QUERY_ROUTES, READ_ROUTES, WRITE_ROUTES } from "./routes.ts";

/**
 * Serves a cluster request on an agent. The agent decodes a request that has a typed method, and
 * calls that method. Other reads are forwarded to the leader, which encodes the response directly
 * from its store.
 */
export async function sendSwarmRequest(
  backend: RpcBackend,
  request: EngineRequest,
  options: WriteOptions,
  clock: Clock,
  onCancel?: (cancel: () => void) => void,
): Promise<EngineResponse> {
  // The casts are needed because TypeScript cannot match the types of a request and its response
  // when the method name is generic.
  const call = async (method: ControlMethod | WorkloadQueryMethod, fields: object) =>
    unwrapControlResult(
      (await backend.call(
        method,
        { ...fields, options } as never,
        onCancel,
      )) as ControlResult<never>,
    );
  try {
    if (request.method !== "GET") {
      const { handler, ...route } = findRoute(WRITE_ROUTES, request);
      return await handler({ ...route, control: call });
    }
    if (hasRoute(QUERY_ROUTES, request)) {
      const { handler, ...route } = findRoute(QUERY_ROUTES, request);
      return await handler({ ...route, ask: call });
    }
    if (request.path === "/networks") {
      const read: ReadOptions = { ...DEFAULT_READ_OPTIONS, ...options, acceptsPages: true };
      const response = await backend.call("Network.List", { options: read }, onCancel);
      const { value } = await gatherPages("Network.List", response);
      const query = new URLSearchParams(request.query);
      return await listNetworks({ context: { platform: { clock } }, request, query }, value);
    }
  } catch (error) {
    return toDockerErrorResponse(error);
  }
  const acceptsPages = request.acceptsBytes === true;
  return backend.call(
    "Swarm.Request",
    { request, options: { ...options, acceptsPages } },
    onCancel,
  );
}

/** Creates the leader's handler for forwarded reads. */
export const createEngineAdapter: EngineAdapterFactory =
  (sources) => async (request, openChunks) => {
    try {
      const { handler, ...route } = findRoute(READ_ROUTES, request);
      return await handler({
        ...route,
        ...sources,
        openChunks,
        view: sources.context.view(),
        ask: async (method, fields) =>
          unwrapControlResult(await handleQuery(sources, method, fields)),
      });
    } catch (error) {
      return toDockerErrorResponse(error);
    }
  };
