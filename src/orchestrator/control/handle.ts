import type { EngineRequest, EngineResponse } from "../../model/index.ts";
import type { OrchestratorContext, OrchestratorService } from "../../server/index.ts";
import { type Call, type Handler, type NodePorts, respond, StaleViewError } from "./call.ts";
import { internalError, notFound, outOfSequence, SwarmApiError } from "./errors.ts";
import { createFileHandlers } from "./files.ts";
import { MAX_ATTEMPTS } from "./limits.ts";
import { createNetwork } from "./networks/create.ts";
import { inspectNetwork, listNetworks, pruneNetworks, removeNetwork } from "./networks/read.ts";
import { inspectNode, listNodes, removeNode, updateNode } from "./nodes.ts";
import { previewRebalance, rebalance } from "./rebalance.ts";
import { restrictSwarm } from "./restriction.ts";
import { createService } from "./services/create.ts";
import { inspectService, listServices, removeService } from "./services/read.ts";
import { releaseSlots } from "./services/release.ts";
import { TaskCounts } from "./services/task-counts.ts";
import { updateService } from "./services/update.ts";
import { listVersions, promote } from "./services/versions.ts";
import { clusterInfo, inspectSwarm, unlockKey, updateSwarm } from "./swarm.ts";
import { inspectTask, listTasks } from "./tasks.ts";
import { explainWhy } from "./why.ts";

const ALL_OPEN: NodePorts = { portFault: () => "" };

const secrets = createFileHandlers("secret");
const configs = createFileHandlers("config");

/** Handlers by route. `*` matches an object name or ID. */
export const HANDLERS: Readonly<Record<string, Handler>> = {
  "GET /info": clusterInfo,
  "GET /swarm": inspectSwarm,
  "POST /swarm/update": updateSwarm,
  "GET /swarm/unlockkey": unlockKey,
  "GET /services": listServices,
  "POST /services/create": createService,
  "GET /services/*": inspectService,
  "POST /services/*/update": updateService,
  "DELETE /services/*": removeService,
  "GET /tasks": listTasks,
  "GET /tasks/*": inspectTask,
  "GET /nodes": listNodes,
  "GET /nodes/*": inspectNode,
  "POST /nodes/*/update": updateNode,
  "DELETE /nodes/*": removeNode,
  "GET /secrets": secrets.list,
  "POST /secrets/create": secrets.create,
  "GET /secrets/*": secrets.inspect,
  "POST /secrets/*/update": secrets.update,
  "DELETE /secrets/*": secrets.remove,
  "GET /configs": configs.list,
  "POST /configs/create": configs.create,
  "GET /configs/*": configs.inspect,
  "POST /configs/*/update": configs.update,
  "DELETE /configs/*": configs.remove,
  "GET /networks": listNetworks,
  "POST /networks/create": createNetwork,
  "POST /networks/prune": pruneNetworks,
  "GET /networks/*": inspectNetwork,
  "DELETE /networks/*": removeNetwork,
  "POST /services/*/promote": promote,
  "POST /services/*/release": releaseSlots,
  "GET /services/*/versions": listVersions,
  "POST /swarm/restrict": restrictSwarm,
  "GET /swarm/why": explainWhy,
  "GET /swarm/rebalance": previewRebalance,
  "POST /swarm/rebalance": rebalance,
};

/**
 * Creates the handler for the Swarm routes of the Docker Engine API. It runs on the leader, with
 * write requests serialized. API errors are returned as responses; errors that prevent the leader
 * from writing (`not-leader`, `unavailable`) are thrown.
 */
export function createSwarmRequestHandler(
  context: OrchestratorContext,
  ports: NodePorts = ALL_OPEN,
): OrchestratorService["request"] {
  const shared = { context, ports, taskCounts: new TaskCounts() };
  return async (request, checkHost) => {
    try {
      return await handleWithRetry({ ...shared, checkHost }, request);
    } catch (error) {
      if (error instanceof SwarmApiError) return respond(error.status, { message: error.message });
      throw error;
    }
  };
}

async function handleWithRetry(
  shared: Pick<Call, "context" | "ports" | "taskCounts" | "checkHost">,
  request: EngineRequest,
): Promise<EngineResponse> {
  const { handler, id } = findHandler(request);
  const query = new URLSearchParams(request.query);
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    try {
      return await handler({ ...shared, view: shared.context.view(), request, query, id });
    } catch (error) {
      if (!(error instanceof StaleViewError)) throw error;
    }
  }
  throw outOfSequence();
}

function findHandler({ method, path }: EngineRequest): {
  readonly handler: Handler;
  readonly id: string;
} {
  const exact = HANDLERS[`${method} ${path}`];
  if (exact !== undefined) return { handler: exact, id: "" };
  const [, table = "", id = "", ...rest] = path.split("/");
  const handler = id === "" ? undefined : HANDLERS[`${method} /${[table, "*", ...rest].join("/")}`];
  if (handler === undefined) throw notFound("page not found");
  try {
    return { handler, id: decodeURIComponent(id) };
  } catch {
    // Malformed percent-encoding.
    throw internalError(`invalid URL escape in ${id}`);
  }
}
