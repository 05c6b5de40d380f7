import type { DataEncryption } from "../../cluster/storage/index.ts";
import { withDefaultToken } from "../../daemon/roles/index.ts";
import { onAbort } from "../../lib/util/async/abort.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import {
  DEFAULT_READ_OPTIONS,
  interceptCalls,
  LOCAL_WRITE,
  type RpcBackend,
} from "../../model/index.ts";
import type { EngineRequest, EngineResponse } from "../../model/workload/index.ts";
import type { SwarmNodeApi } from "../api/docker/index.ts";
import { listNetworks, sendSwarmRequest } from "../api/docker/swarm/index.ts";
import { listRows } from "../orchestrator/index.ts";
import { convertSwarmErrorsToResponse, SwarmRequestError } from "./errors.ts";
import { initSwarm } from "./joining/init.ts";
import { joinSwarm } from "./joining/join.ts";
import { EngineRequestBody } from "./request-body.ts";
import { countManagers } from "./servers.ts";
import type { SwarmNode } from "./swarm-node.ts";

const METHODS = { services: "Swarm.Services", tasks: "Swarm.Tasks", nodes: "Swarm.Nodes" } as const;

/**
 * Creates the swarm service behind the Engine API. `token` authorizes its cluster requests; if it
 * is empty, the agent's own is used.
 */
export function createSwarmService(node: SwarmNode, token = ""): SwarmNodeApi {
  const backend = (): RpcBackend =>
    withDefaultToken(node.agent.ownBackend, () => token || node.agent.tokens.forRequests);
  const serialized = (run: () => Promise<EngineResponse>): Promise<EngineResponse> =>
    convertSwarmErrorsToResponse(() => node.exclusively(run));
  return {
    state: () => node.state(),
    callers: () => node.agent.callers,
    withToken: (other) => createSwarmService(node, other),
    checkHost: async (access) => node.agent.access?.checkHost(token, access),
    checkSwarm: async (action) => node.agent.access?.checkSwarm(token, action),
    identify: async () => node.agent.access?.identify(token),
    request: async (request, onCancel) => {
      const base = backend();
      const cancellable = interceptCalls(base, (method, body, own) =>
        base.call(method, body, own ?? onCancel),
      );
      const response = await forwardToLeader(node, { backend: cancellable, request, token });
      // A malformed request is rejected before it reaches the leader, which normally checks
      // permissions. Check them here so that an unauthorized caller gets a permission error rather
      // than a validation error.
      if (request.method !== "GET" && response.status >= 400)
        await node.agent.access?.checkSwarm(token, "change");
      else if (response.status === 400) await node.agent.access?.checkSwarm(token, "events");
      if (isUnlockKeyRequest(request)) await node.syncUnlockKey();
      return response;
    },
    init: (request) => serialized(() => initSwarm(node, request)),
    join: (request) => serialized(() => joinSwarm(node, request)),
    leave: (options) => serialized(() => leaveSwarm(node, options)),
    unlock: (request) => serialized(() => unlockSwarm(node, request)),
    index: (table, wait) => waitForTableIndex(backend(), table, wait),
    logs: (of, options) => node.logs(of, { ...options, backend: backend() }),
    programmed: async (networkId) => node.overlay?.readProgrammedNetwork(networkId),
    onEvent: (listener) => node.onEvent(listener),
  };
}

/** Reports whether a request can change or show the unlock key. */
export function isUnlockKeyRequest({ path }: EngineRequest): boolean {
  return path === "/swarm/update" || path === "/swarm/unlockkey";
}

/**
 * Forwards a request to the leader. If there is no leader, a manager lists networks from its local
 * state, so that listing Docker Engine's local networks still works.
 */
async function forwardToLeader(
  { agent, clock }: SwarmNode,
  {
    backend,
    request,
    token,
  }: { readonly backend: RpcBackend; readonly request: EngineRequest; readonly token: string },
): Promise<EngineResponse> {
  try {
    return await sendSwarmRequest(backend, request, LOCAL_WRITE, clock);
  } catch (error) {
    const isList = request.method === "GET" && request.path === "/networks";
    if (
      !isList ||
      !("raft" in agent) ||
      !(error instanceof KvorumError) ||
      error.code !== "no-leader"
    )
      throw error;
    // Require the same permission as for any other swarm read.
    await agent.access?.checkSwarm(token, "events");
    const query = new URLSearchParams(request.query);
    const networks = listRows(agent.state.workloads.view().networks);
    return listNetworks({ context: { platform: { clock } }, request, query }, networks);
  }
}

/**
 * Handles `POST /swarm/leave`: leaves the cluster and deletes its local state. Throws
 * `SwarmRequestError` for a manager or a locked node unless `force` is set.
 */
async function leaveSwarm(
  node: SwarmNode,
  { force }: { readonly force: boolean },
): Promise<EngineResponse> {
  const { state, manager } = node.state();
  if (state === "inactive") throw new SwarmRequestError(503, "This node is not part of a swarm");
  if (state === "locked" && !force)
    throw new SwarmRequestError(
      503,
      "Swarm is encrypted and locked. Please unlock it first or use `--force` to ignore this message.",
    );
  if (manager && !force)
    throw new SwarmRequestError(
      503,
      `You are attempting to leave the swarm on a node that is participating as a manager. ${describeConsequence(node)}`,
    );
  await node.leaveCluster();
  return { status: 200, body: undefined };
}

function describeConsequence(node: SwarmNode): string {
  const { reachable, unreachable, leader } = countManagers(node.agent);
  const all = reachable + unreachable;
  if (leader && all === 1)
    return "Removing the last manager erases all current state of the swarm. Use `--force` to ignore this message.";
  const quorum = Math.floor(all / 2) + 1;
  const lost = leader && reachable - 1 < quorum;
  return `${
    lost
      ? `Removing this node leaves ${reachable - 1} managers out of ${all}. Without a Raft quorum your swarm will be inaccessible. `
      : ""
  }The only way to restore a swarm that has lost consensus is to reinitialize it with \`--force-new-cluster\`. Use \`--force\` to suppress this message.`;
}

/**
 * Handles `POST /swarm/unlock`: unlocks a manager's data directory and rejoins its cluster. Throws
 * `SwarmRequestError` with Docker's message.
 */
async function unlockSwarm(node: SwarmNode, request: EngineRequest): Promise<EngineResponse> {
  const { encryption } = node;
  if (node.state().state !== "locked" || encryption === undefined)
    throw new SwarmRequestError(409, "swarm is not locked");
  if (!tryUnlock(encryption, new EngineRequestBody(request.body).text("UnlockKey")))
    throw new SwarmRequestError(400, "swarm could not be unlocked: invalid key provided");
  await node.resumeAfterUnlock();
  return { status: 200, body: undefined };
}

function tryUnlock(encryption: DataEncryption, key: string): boolean {
  try {
    return encryption.unlock(key.trim());
  } catch (error) {
    if (error instanceof KvorumError && error.code === "bad-request")
      throw new SwarmRequestError(400, error.message);
    throw error;
  }
}

interface IndexWaitOptions {
  readonly minIndex: number;
  readonly maxWaitMs: number;
  readonly signal: AbortSignal;
}

/**
 * Returns a swarm table's index once it exceeds `minIndex` or `maxWaitMs` has passed. Returns
 * immediately if `minIndex` is 0.
 */
async function waitForTableIndex(
  backend: RpcBackend,
  table: keyof typeof METHODS,
  { minIndex, maxWaitMs, signal }: IndexWaitOptions,
): Promise<number> {
  const options = { ...DEFAULT_READ_OPTIONS, minIndex, maxWaitMs } as const;
  const { meta } = await backend.call(METHODS[table], { indexOnly: true, options }, (cancel) =>
    onAbort(signal, cancel),
  );
  return meta.index;
}
