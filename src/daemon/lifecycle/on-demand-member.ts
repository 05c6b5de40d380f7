import type { SwarmMember } from "../../api/consul/index.ts";
import { isLogsRequest } from "../../api/docker/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { EngineRequest, EngineResponse } from "../../model/workload/index.ts";
import { withDefaultToken } from "../roles/index.ts";
import { isLocalSwarmRoute } from "./local-routes.ts";
import type { NodeRuntime } from "./node-runtime.ts";
import type { RestartableAgent } from "./restartable-agent.ts";

export interface OnDemandMemberOptions {
  /** Returns the agent, or `undefined` while it is starting. */
  readonly inner: () => RestartableAgent | undefined;
  /** Returns the node's runtime, or `undefined` while the agent serves only the store. */
  readonly runtime: () => NodeRuntime | undefined;
  readonly startNode: () => Promise<NodeRuntime>;
}

/**
 * Gives the HTTP API access to the agent's swarm membership. If the agent is not a node yet, the
 * requests that it must handle itself make it one. The leader handles all others.
 */
export function createOnDemandMember(options: OnDemandMemberOptions): SwarmMember {
  const { inner, runtime, startNode } = options;
  return {
    get nodeId(): string {
      return runtime()?.node.state().nodeId ?? "";
    },
    get kubernetes(): SwarmMember["kubernetes"] {
      const agent = inner()?.agent;
      if (agent === undefined || !("raft" in agent)) return undefined;
      return {
        async open(adminToken) {
          const listener = (await startNode()).node.kubernetes;
          if (listener === undefined)
            throw new KvorumError("unavailable", "The agent is no longer a server");
          return listener.open(adminToken);
        },
      };
    },
    response(request, token) {
      const started = runtime();
      if (started !== undefined) return started.member.response(request, token);
      const agent = inner();
      if (agent === undefined) return undefined;
      if (request.method === "GET" && request.path === "/info")
        return describeNode(agent, startNode, { request, token });
      if (agent.joined && !isLocalSwarmRoute(request)) return undefined;
      return startNode().then(async ({ node, member }) => {
        if (agent.joined && request.method === "GET") await node.admitted();
        return (await member.response(request, token)) ?? JOINED_MEANWHILE;
      });
    },
    refine: async (request, response) =>
      (await runtime()?.member.refine(request, response)) ?? response,
    storeFiles: async (name, archive) => (await startNode()).member.storeFiles(name, archive),
    needsNoToken: (request) => runtime()?.member.needsNoToken(request) ?? false,
    taskLogs: async (of, call) => (await startAdmittedMember(options)).taskLogs(of, call),
    logs: (request, call) =>
      inner() !== undefined && isLogsRequest(request.method, request.path)
        ? startAdmittedMember(options).then((member) => member.logs(request, call))
        : undefined,
  };
}

const JOINED_MEANWHILE = {
  status: 503,
  body: { message: "The agent joined a cluster during the request; try again" },
};

/** Makes the agent a node if necessary, and waits until the cluster has admitted it. */
async function startAdmittedMember({
  runtime,
  inner,
  startNode,
}: OnDemandMemberOptions): Promise<NodeRuntime["member"]> {
  const isStarted = runtime() !== undefined;
  const { node, member } = await startNode();
  if (!isStarted && inner()?.joined === true) await node.admitted();
  return member;
}

/**
 * Handles `GET /info` on an agent that is not a node yet. The route is public, so the agent becomes
 * a node only if the leader lets the caller activate workloads.
 */
async function describeNode(
  { agent, joined }: RestartableAgent,
  startNode: OnDemandMemberOptions["startNode"],
  { request, token }: { readonly request: EngineRequest; readonly token: string },
): Promise<EngineResponse> {
  let reason = "";
  try {
    if (joined) {
      const backend = withDefaultToken(agent.ownBackend, () => token || agent.tokens.forRequests);
      await backend.call("Swarm.Request", { request, options: { datacenter: "", token: "" } });
      const { node, member } = await startNode();
      if (node.state().error === "") await node.admitted();
      return (await member.response(request, token)) ?? JOINED_MEANWHILE;
    }
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    reason = error.message;
  }
  const Swarm = {
    NodeID: "",
    NodeAddr: joined ? agent.config.advertiseAddr : "",
    LocalNodeState: joined ? "pending" : "inactive",
    ControlAvailable: "raft" in agent,
    Error: reason,
    RemoteManagers: null,
  };
  return { status: 200, body: { Swarm } };
}
