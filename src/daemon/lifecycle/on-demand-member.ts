import { Readable } from "node:stream";
import type { SwarmMember } from "../../api/consul/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { EngineNode, EngineRequest, EngineResponse } from "../../model/workload/index.ts";
import { createStoreOnlyError, deriveNodeId } from "../../server/index.ts";
import { isLogsRequest } from "../../workloads/api/docker/index.ts";
import { isLocalSwarmRoute } from "../../workloads/daemon/node/local-routes.ts";
import { checkWorkloadsActive } from "../../workloads/daemon/node/node-calls.ts";
import type { NodeRuntime } from "../../workloads/daemon/node/node-runtime.ts";
import { withDefaultToken } from "../roles/index.ts";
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
 * writes that it must handle itself make it one. A read does so only if workloads are active.
 */
export function createOnDemandMember(options: OnDemandMemberOptions): SwarmMember {
  const { inner, runtime, startNode } = options;
  return {
    get nodeId(): string {
      const current = inner();
      return (
        runtime()?.node.state().nodeId ?? (current?.joined ? deriveNodeId(current.agent.id) : "")
      );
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
      if (request.method === "GET") {
        const isManager = agent.joined && "raft" in agent.agent;
        return isManager ? undefined : refuseAsNonManager(agent);
      }
      if (agent.agent.config.engine.isStoreOnly) return Promise.reject(createStoreOnlyError());
      return startNode().then(
        async ({ member }) => (await member.response(request, token)) ?? JOINED_MEANWHILE,
      );
    },
    refine: async (request, response) =>
      (await runtime()?.member.refine(request, response)) ?? response,
    storeFiles: async (name, archive) => (await startNode()).member.storeFiles(name, archive),
    needsNoToken: (request) => runtime()?.member.needsNoToken(request) ?? false,
    async taskLogs(of, call) {
      const member = await startMemberIfActive(options, call.signal);
      return member?.taskLogs(of, call) ?? Readable.from([]);
    },
    logs(request, call) {
      const agent = inner();
      if (agent === undefined || !isLogsRequest(request.method, request.path)) return undefined;
      return startMemberIfActive(options, call.signal).then((member) => {
        if (member !== undefined) return member.logs(request, call);
        if (!agent.joined) return refuseAsNonManager(agent);
        // There is no service or task, so inspecting it gives the usual error.
        const path = request.path.replace(/\/logs$/, "");
        return askLeader(agent, { ...request, path, query: "" }, call.token);
      });
    },
  };
}

const JOINED_MEANWHILE = {
  status: 503,
  body: { message: "The agent joined a cluster during the request; try again" },
};

/** Makes the agent an admitted node if necessary. Returns `undefined` in a store-only cluster. */
async function startMemberIfActive(
  { runtime, inner, startNode }: OnDemandMemberOptions,
  signal: AbortSignal,
): Promise<NodeRuntime["member"] | undefined> {
  const current = inner();
  if (runtime() !== undefined || current?.joined !== true) return runtime()?.member;
  if (!(await checkWorkloadsActive(current.agent.ownBackend, signal))) return undefined;
  const { node, member } = await startNode();
  await node.admitted();
  return member;
}

async function refuseAsNonManager({ joined }: RestartableAgent): Promise<EngineResponse> {
  return (await import("../../workloads/daemon/local-requests.ts")).buildNotManagerResponse(joined);
}

async function askLeader(
  { agent }: RestartableAgent,
  request: EngineRequest,
  token: string,
): Promise<EngineResponse> {
  const backend = withDefaultToken(agent.ownBackend, () => token || agent.tokens.forRequests);
  return backend.call("Swarm.Request", {
    request: { ...request, acceptsBytes: false },
    options: { datacenter: "", token: "" },
  });
}

/** Handles `GET /info` on an agent that is not a node yet. */
async function describeNode(
  inner: RestartableAgent,
  startNode: OnDemandMemberOptions["startNode"],
  { request, token }: { readonly request: EngineRequest; readonly token: string },
): Promise<EngineResponse> {
  const { agent, joined } = inner;
  const local = {
    NodeID: "",
    NodeAddr: joined ? agent.config.advertiseAddr : "",
    LocalNodeState: joined ? "pending" : "inactive",
    ControlAvailable: "raft" in agent,
    Error: "",
    RemoteManagers: null,
  };
  const respond = (fields: object): EngineResponse => ({
    status: 200,
    body: { Swarm: { ...local, ...fields } },
  });
  if (!joined) return respond({});
  try {
    const cluster = await askLeader(inner, request, token);
    if (await checkWorkloadsActive(agent.ownBackend, new AbortController().signal)) {
      const { node, member } = await startNode();
      if (node.state().error === "") await node.admitted();
      return (await member.response(request, token)) ?? JOINED_MEANWHILE;
    }
    // Without `describe=0`, every agent would query its engine.
    const query = new URLSearchParams({
      filters: '{"role":["manager"]}',
      describe: "0",
    }).toString();
    const { body } = await askLeader(inner, { ...request, path: "/nodes", query }, token);
    const managers: readonly EngineNode[] = Array.isArray(body) ? body : [];
    return respond({
      NodeID: deriveNodeId(agent.id),
      LocalNodeState: "active",
      RemoteManagers: managers.map(({ ID, ManagerStatus }) => ({
        NodeID: ID,
        Addr: ManagerStatus?.Addr ?? "",
      })),
      ...(local.ControlAvailable && (cluster.body as object)),
    });
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    return respond({ Error: error.message });
  }
}
