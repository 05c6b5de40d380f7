import type { EngineRequest } from "../../../../model/workload/index.ts";
import { createNotFoundError } from "../../../orchestrator/index.ts";
import { createInternalServerError } from "./errors.ts";
import { handleExplainRequest } from "./explain.ts";
import { iterateRows } from "./list.ts";
import { inspectNetwork, listNetworks } from "./networks/read.ts";
import { createNetwork, pruneNetworks, removeNetwork } from "./networks/write.ts";
import { inspectNode, listNodes, removeNode, updateNode } from "./nodes.ts";
import { previewRebalance, startRebalance } from "./rebalance.ts";
import type {
  RoutedRequest,
  SwarmQueryHandler,
  SwarmReadHandler,
  SwarmWriteHandler,
} from "./request-context.ts";
import { createSecretConfigHandlers } from "./secrets-configs.ts";
import {
  getServiceDetails,
  inspectService,
  listServices,
  listServiceVersions,
} from "./services/read.ts";
import {
  createService,
  promoteServiceUpdate,
  removeService,
  unbindSlotsFromNodes,
  updateService,
} from "./services/write.ts";
import {
  getClusterInfo,
  getUnlockKey,
  inspectSwarm,
  setRestrictedAdminMode,
  updateSwarm,
  waitForRouting,
} from "./swarm.ts";
import { inspectTask, listTasks } from "./tasks.ts";

const secrets = createSecretConfigHandlers("secret");
const configs = createSecretConfigHandlers("config");

/** The reads that an agent translates to query methods. `*` matches an object name or ID. */
export const QUERY_ROUTES: Readonly<Record<string, SwarmQueryHandler>> = {
  "GET /networks/*": inspectNetwork,
  "GET /services/*/details": getServiceDetails,
  "GET /swarm/why": handleExplainRequest,
};

/** The reads that the leader serves. */
export const READ_ROUTES: Readonly<Record<string, SwarmReadHandler>> = {
  ...QUERY_ROUTES,
  "GET /info": getClusterInfo,
  "GET /swarm": inspectSwarm,
  "GET /swarm/unlockkey": getUnlockKey,
  "GET /services": listServices,
  "GET /services/*": inspectService,
  "GET /tasks": listTasks,
  "GET /tasks/*": inspectTask,
  "GET /nodes": listNodes,
  "GET /nodes/*": inspectNode,
  "GET /secrets": secrets.list,
  "GET /secrets/*": secrets.inspect,
  "GET /configs": configs.list,
  "GET /configs/*": configs.inspect,
  "GET /networks": (call) => listNetworks(call, iterateRows(call.view.networks)),
  "GET /services/*/versions": listServiceVersions,
  "GET /swarm/rebalance": previewRebalance,
  "GET /swarm/routing": waitForRouting,
};

export const WRITE_ROUTES: Readonly<Record<string, SwarmWriteHandler>> = {
  "POST /swarm/update": updateSwarm,
  "POST /services/create": createService,
  "POST /services/*/update": updateService,
  "DELETE /services/*": removeService,
  "POST /nodes/*/update": updateNode,
  "DELETE /nodes/*": removeNode,
  "POST /secrets/create": secrets.create,
  "POST /secrets/*/update": secrets.update,
  "DELETE /secrets/*": secrets.remove,
  "POST /configs/create": configs.create,
  "POST /configs/*/update": configs.update,
  "DELETE /configs/*": configs.remove,
  "POST /networks/create": createNetwork,
  "POST /networks/prune": pruneNetworks,
  "DELETE /networks/*": removeNetwork,
  "POST /services/*/promote": promoteServiceUpdate,
  "POST /services/*/release": unbindSlotsFromNodes,
  "POST /swarm/restrict": setRestrictedAdminMode,
  "POST /swarm/rebalance": startRebalance,
};

/** Returns the request's method and path with `*` in place of the object name, and that name. */
function toPattern({ method, path }: EngineRequest): readonly [pattern: string, id: string] {
  const [, table = "", id = "", ...rest] = path.split("/");
  return [id === "" ? "" : `${method} /${[table, "*", ...rest].join("/")}`, id];
}

export function hasRoute(routes: object, request: EngineRequest): boolean {
  return (
    Object.hasOwn(routes, `${request.method} ${request.path}`) ||
    Object.hasOwn(routes, toPattern(request)[0])
  );
}

/** Matches a request to a route. Throws Docker's error if there is none. */
export function findRoute<Handler>(
  routes: Readonly<Record<string, Handler>>,
  request: EngineRequest,
): RoutedRequest & { readonly handler: Handler } {
  const query = new URLSearchParams(request.query);
  const exact = routes[`${request.method} ${request.path}`];
  if (exact !== undefined) return { handler: exact, request, query, id: "" };
  const [pattern, id] = toPattern(request);
  const handler = routes[pattern];
  if (handler === undefined) throw createNotFoundError("page not found");
  try {
    return { handler, request, query, id: decodeURIComponent(id) };
  } catch {
    // Malformed percent-encoding.
    throw createInternalServerError(`invalid URL escape in ${id}`);
  }
}
