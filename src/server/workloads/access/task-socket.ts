import { type EngineRequest, listContainers } from "../../../model/workload/index.ts";
import type { AuthorizationContext } from "../../access/authorization.ts";

/** The Engine API's reads that a reverse proxy needs to find its backends. */
const DISCOVERY_PATH = /^\/(services|tasks|networks|nodes)(\/[^/]+)?$/;

export function isDiscoveryRequest({ method, path }: EngineRequest): boolean {
  return method === "GET" && DISCOVERY_PATH.test(path);
}

/**
 * Reports whether a token may list services, tasks, networks and nodes. Besides operators, this
 * includes a manager's own token while one of its tasks mounts a socket, because its requests
 * to the Docker socket use that token. Such a task can read the manager's copy of the store anyway.
 */
export function canDiscoverWorkloads({ authorizer, state }: AuthorizationContext): boolean {
  if (authorizer.allowsGlobal("operator", "read")) return true;
  const nodeId = state.acl.get("aclTokens", authorizer.accessorId).value?.swarmNode ?? "";
  const view = state.workloads.view();
  if (view.nodes.get(nodeId)?.observedRole !== "manager") return false;
  return view
    .tasksOfNode(nodeId)
    .flatMap(({ spec, desiredState }) => (desiredState === "running" ? listContainers(spec) : []))
    .flatMap(({ Mounts = [] }) => Mounts)
    .some(({ Type = "bind", Source = "" }) => Type === "bind" && Source.endsWith(".sock"));
}
