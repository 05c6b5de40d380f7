import type { EngineRequest } from "../../../model/workload/index.ts";

const LOCAL_ROUTES = new Set([
  "POST /swarm/init",
  "POST /swarm/join",
  "POST /swarm/leave",
  "POST /swarm/unlock",
  "GET /swarm/unlockkey",
]);

/** Reports whether a node handles the request itself, even if it belongs to a cluster. */
export function isLocalSwarmRoute({ method, path }: EngineRequest): boolean {
  return LOCAL_ROUTES.has(`${method} ${path}`);
}
