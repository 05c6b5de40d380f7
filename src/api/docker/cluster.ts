import type { EngineRequest, EngineResponse } from "../../model/index.ts";
import { PAGE_NOT_FOUND, refusal } from "./answer.ts";
import { initSwarm } from "./founding.ts";
import type { LocalSwarm, SwarmPort } from "./ports.ts";

const CLUSTER = /^\/(swarm|nodes|services|tasks|secrets|configs)(\/|$)/;

/** Requests that this node carries out itself, so that no server checks their token. */
export const MEMBERSHIP_ROUTES: readonly string[] = ["POST /swarm/init", "POST /swarm/join", "POST /swarm/leave"];

/** Whether a path is about the cluster alone, not about this node's engine. */
export function isOfCluster(path: string): boolean {
  return CLUSTER.test(path);
}

/** Answers what is about the cluster: some of it this node knows itself, everything else its leader. */
export async function askCluster(port: SwarmPort, request: EngineRequest): Promise<EngineResponse> {
  switch (`${request.method} ${request.path}`) {
    case "POST /swarm/init":
      return initSwarm(port, request);
    case "POST /swarm/join":
      return port.join(request);
    case "POST /swarm/leave":
      return port.leave({ force: /^(1|t|true)$/i.test(new URLSearchParams(request.query).get("force") ?? "") });
    default: {
      if (request.path.endsWith("/")) return PAGE_NOT_FOUND;
      const local = port.state();
      if (local.state === "locked" && `${request.method} ${request.path}` === "POST /swarm/unlock") return port.unlock(request);
      const why = whyNotManager(local);
      if (why !== undefined) return refusal(503, why);
      return request.path === "/swarm/unlock" ? port.unlock(request) : port.request(request);
    }
  }
}

/** Why this node cannot be asked about the cluster; `undefined`: it can. */
export function whyNotManager({ state, manager, error }: LocalSwarm): string | undefined {
  if (state === "locked") return 'Swarm is encrypted and needs to be unlocked before it can be used. Please use "docker swarm unlock" to unlock it.';
  if (state === "inactive")
    return 'This node is not a swarm manager. Use "docker swarm init" or "docker swarm join" to connect this node to swarm and try again.';
  if (state === "pending" && error !== "") return error; // the swarm refuses this node
  return manager
    ? undefined
    : "This node is not a swarm manager. Worker nodes can't be used to view or modify cluster state. Please run this command on a manager node or promote the current node to a manager.";
}
