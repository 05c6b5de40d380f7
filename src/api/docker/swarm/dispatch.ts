import { KvorumError } from "../../../lib/util/errors.ts";
import type { MethodRequest, RpcBackend, WriteOptions } from "../../../model/index.ts";
import {
  type ControlResult,
  type ControlRpcClient,
  type EngineRequest,
  type EngineResponse,
  unwrapControlResult,
} from "../../../model/workload/index.ts";
import type { EngineAdapterFactory } from "../../../orchestrator/index.ts";
import { toDockerErrorResponse } from "./errors.ts";
import { buildResponse } from "./request-context.ts";
import { findRoute, READ_ROUTES, WRITE_ROUTES } from "./routes.ts";
import { requiresNewerApiVersion } from "./services/input.ts";
import { ServiceTaskCounter } from "../../../orchestrator/queries/task-counts.ts";

const UPGRADE_REQUIRED =
  "The service uses options that older managers would ignore: upgrade all managers first";

/**
 * Serves a cluster request on an agent. The agent decodes a write request and calls the matching
 * control RPC. A read request is forwarded to the leader, which encodes the response directly from
 * its store.
 */
export async function sendSwarmRequest(
  backend: RpcBackend,
  request: EngineRequest,
  options: WriteOptions,
): Promise<EngineResponse> {
  if (request.method === "GET") {
    const acceptsPages = request.acceptsBytes === true;
    return backend.call("Swarm.Request", { request, options: { ...options, acceptsPages } });
  }
  // The casts are needed because TypeScript cannot match the control method types to the RPC method
  // types when the method name is generic.
  const call: ControlRpcClient = async (method, fields) =>
    (await backend.call(method, { ...fields, options } as MethodRequest<
      typeof method
    >)) as ControlResult<never>;
  try {
    return await handleWrite(request, call);
  } catch (error) {
    // A `not-found` error means that an older server does not implement the method. It cannot mean
    // a missing object, because the RPC reports missing objects in its result.
    if (!(error instanceof KvorumError) || error.code !== "not-found") throw error;
    if (requiresNewerApiVersion(request)) return buildResponse(503, { message: UPGRADE_REQUIRED });
    return backend.call("Swarm.Request", { request, options });
  }
}

/**
 * Creates the leader's handler for read requests, and for write requests that older agents forward.
 */
export const createEngineAdapter: EngineAdapterFactory = ({ control, ...leader }) => {
  const taskCounts = new ServiceTaskCounter();
  return async (request, checkHost, openChunks) => {
    if (request.method !== "GET")
      return handleWrite(request, (method, fields) => control(method, fields, checkHost));
    try {
      const { handler, ...route } = findRoute(READ_ROUTES, request);
      return await handler({
        ...route,
        ...leader,
        taskCounts,
        openChunks,
        view: leader.context.view(),
      });
    } catch (error) {
      return toDockerErrorResponse(error);
    }
  };
};

async function handleWrite(
  request: EngineRequest,
  call: ControlRpcClient,
): Promise<EngineResponse> {
  try {
    const { handler, ...route } = findRoute(WRITE_ROUTES, request);
    return await handler({
      ...route,
      control: async (method, fields) => unwrapControlResult(await call(method, fields)),
    });
  } catch (error) {
    return toDockerErrorResponse(error);
  }
}
