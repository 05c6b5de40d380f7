import type { EngineRequest } from "../../model/index.ts";
import type { OrchestratorContext, OrchestratorService } from "../../server/index.ts";
import type { NodePorts, SwarmRouteHandler } from "./call.ts";
import { internalError, toRejectionResponse } from "./engine-errors.ts";
import { notFound } from "./errors.ts";
import { createSecretConfigHandlers } from "./files.ts";
import { inspectNetwork, listNetworks, pruneNetworks, removeNetwork } from "./networks/read.ts";
import { createNetwork } from "./networks/request.ts";
import { inspectNode, listNodes, removeNode, updateNode } from "./nodes.ts";
import { previewRebalance, startRebalance } from "./rebalance.ts";
import { restrictSwarm } from "./restriction.ts";
import { createService } from "./services/create.ts";
import { inspectService, listServices, removeService } from "./services/read.ts";
import { releaseSlots } from "./services/release.ts";
import { TaskCounts } from "./services/task-counts.ts";
import { updateService } from "./services/update.ts";
import { listVersions, promoteServiceUpdate } from "./services/versions.ts";
import { getClusterInfo, getUnlockKey, inspectSwarm, updateSwarm } from "./swarm.ts";
import { inspectTask, listTasks } from "./tasks.ts";
import { runTransaction } from "./transaction.ts";
import { handleExplainRequest } from "./why.ts";

const ALL_OPEN: NodePorts = { getPortError: () => "" };

const secrets = createSecretConfigHandlers("secret");
const configs = createSecretConfigHandlers("config");

/** Handlers by route. `*` matches an object name or ID. */
export const SWARM_ROUTE_HANDLERS: Readonly<Record<string, SwarmRouteHandler>> = {
  "GET /info": getClusterInfo,
  "GET /swarm": inspectSwarm,
  "POST /swarm/update": updateSwarm,
  "GET /swarm/unlockkey": getUnlockKey,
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
  "POST /services/*/promote": promoteServiceUpdate,
  "POST /services/*/release": releaseSlots,
  "GET /services/*/versions": listVersions,
  "POST /swarm/restrict": restrictSwarm,
  "GET /swarm/why": handleExplainRequest,
  "GET /swarm/rebalance": previewRebalance,
  "POST /swarm/rebalance": startRebalance,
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
      const { handler, id } = findHandler(request);
      const query = new URLSearchParams(request.query);
      return await runTransaction(context, { checkHost }, (tx) =>
        handler({ ...shared, tx, view: tx.base, request, query, id }),
      );
    } catch (error) {
      return toRejectionResponse(error);
    }
  };
}

function findHandler({ method, path }: EngineRequest): {
  readonly handler: SwarmRouteHandler;
  readonly id: string;
} {
  const exact = SWARM_ROUTE_HANDLERS[`${method} ${path}`];
  if (exact !== undefined) return { handler: exact, id: "" };
  const [, table = "", id = "", ...rest] = path.split("/");
  const handler =
    id === "" ? undefined : SWARM_ROUTE_HANDLERS[`${method} /${[table, "*", ...rest].join("/")}`];
  if (handler === undefined) throw notFound("page not found");
  try {
    return { handler, id: decodeURIComponent(id) };
  } catch {
    // Malformed percent-encoding.
    throw internalError(`invalid URL escape in ${id}`);
  }
}
