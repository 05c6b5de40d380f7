import type { SwarmPort } from "../../api/docker/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { Backend, EngineRequest, EngineResponse } from "../../model/index.ts";
import { listNetworks } from "../../orchestrator/index.ts";
import { withToken } from "../roles/index.ts";
import { init } from "./init.ts";
import { join } from "./join.ts";
import { leave } from "./leave.ts";
import { answered } from "./refusal.ts";
import type { SwarmNode } from "./swarm-node.ts";
import { tableIndex } from "./table-index.ts";
import { unlock } from "./unlock.ts";

const WRITE = { datacenter: "", token: "" } as const;

/** Answers what the Engine API asks of a node about itself and its swarm. `token`: for what it asks the cluster; empty: the agent's own. */
export function swarmPort(node: SwarmNode, token = ""): SwarmPort {
  const backend = (): Backend => withToken(node.agent.ownBackend, () => token || node.agent.tokens.forRequests);
  const oneByOne = (run: () => Promise<EngineResponse>): Promise<EngineResponse> => answered(() => node.exclusively(run));
  return {
    state: () => node.state(),
    callers: () => node.agent.callers,
    withToken: (other) => swarmPort(node, other),
    checkHost: async (access) => node.agent.access?.checkHost(token, access),
    checkSwarm: async (action) => node.agent.access?.checkSwarm(token, action),
    accessorId: async () => (await node.agent.access?.accessorId(token)) ?? "",
    request: async (request) => {
      const response = await askLeader(node.agent, { backend: backend(), request, token });
      if (concernsUnlockKey(request)) await node.syncUnlockKey();
      return response;
    },
    init: (request) => oneByOne(() => init(node, request)),
    join: (request) => oneByOne(() => join(node, request)),
    leave: (options) => oneByOne(() => leave(node, options)),
    unlock: (request) => oneByOne(() => unlock(node, request)),
    index: (table, wait) => tableIndex(backend(), table, wait),
    logs: (of, options) => node.logs(of, { ...options, backend: backend() }),
    programmed: async (networkId) => node.overlay?.programmed(networkId),
    onEvent: (listener) => node.onEvent(listener),
  };
}

/** Reports whether a request can change or show the unlock key. */
export function concernsUnlockKey({ path }: EngineRequest): boolean {
  return path === "/swarm/update" || path === "/swarm/unlockkey";
}

/** Without a leader a manager lists the networks that it knows of: those of its engine, which stand in the same list, are there all the same. */
async function askLeader(
  agent: SwarmNode["agent"],
  { backend, request, token }: { readonly backend: Backend; readonly request: EngineRequest; readonly token: string },
): Promise<EngineResponse> {
  try {
    return await backend.call("Swarm.Request", { request, options: WRITE });
  } catch (error) {
    const isList = request.method === "GET" && request.path === "/networks";
    if (!isList || !("raft" in agent) || !(error instanceof KvorumError) || error.code !== "no-leader") throw error;
    await agent.access?.checkSwarm(token, "events"); // the same permission as for any look at the swarm
    return listNetworks({ view: agent.state.swarm.view(), query: new URLSearchParams(request.query) });
  }
}
