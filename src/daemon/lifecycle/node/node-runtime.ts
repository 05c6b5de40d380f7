import { stat } from "node:fs/promises";
import { DeliveredFileStore } from "../../../agent/delivery/index.ts";
import type { SwarmMember } from "../../../api/consul/index.ts";
import { addLocalNetworkState, readLogs, startEngineApiServer } from "../../../api/docker/index.ts";
import type { Scope } from "../../../lib/util/scope.ts";
import { getTaskDirectory } from "../activation.ts";
import {
  getInitialAccessToken,
  handleLocalSwarmRequest,
  isAllowedWhileLocked,
} from "../local-requests.ts";
import type { RestartableAgent } from "../restartable-agent.ts";
import { SwarmNode, type SwarmNodeDeps } from "../swarm-node.ts";
import { createSwarmService, isUnlockKeyRequest } from "../swarm-service.ts";
import { openLocalOverlay } from "./local-overlay.ts";

const DEFAULT_SOCKET = "/var/run/docker.sock";

export interface NodeRuntimeOptions
  extends Pick<SwarmNodeDeps, "file" | "platform" | "interfaces" | "environment" | "encryption"> {
  readonly dataDir: string;
  readonly engine: { readonly host: string; readonly api: string };
}

/** The parts of an agent process that exist only while workloads are active. */
export interface NodeRuntime {
  readonly node: SwarmNode;
  /** Handles the HTTP API's requests about this node. */
  readonly member: Required<
    Pick<SwarmMember, "response" | "refine" | "needsNoToken" | "storeFiles" | "taskLogs">
  > & {
    readonly logs: (
      ...args: Parameters<SwarmMember["logs"]>
    ) => NonNullable<ReturnType<SwarmMember["logs"]>>;
  };
  /** Starts the Engine API, or resolves with `undefined` if `engine_api` is not set. */
  serveEngineApi(): Promise<AsyncDisposable | undefined>;
}

/**
 * Finds the container engine and opens the overlay networks, which `scope` then owns. Returns a
 * function that makes an agent a node. The caller must dispose of that node.
 */
export async function prepareNodeRuntime(
  scope: Scope,
  options: NodeRuntimeOptions,
): Promise<(inner: RestartableAgent) => NodeRuntime> {
  const { platform, environment } = options;
  const { api } = options.engine;
  const engine = await findLocalEngine(options.engine.host, environment.env["DOCKER_HOST"]);
  const overlay = await openLocalOverlay(scope, { ...options, engine });
  return (inner) => {
    const createApi = createSwarmService;
    const node = new SwarmNode({ ...options, ...overlay, inner, engine, createApi });
    return {
      node,
      member: {
        response: (request, token) =>
          handleLocalSwarmRequest(
            createApi(node, getInitialAccessToken(request) || token),
            request,
          ),
        refine: async (request, response) => {
          if (isUnlockKeyRequest(request)) await node.syncUnlockKey();
          return addLocalNetworkState(createApi(node), request, response);
        },
        storeFiles(name, archive) {
          const directory = getTaskDirectory(inner.agent.config, environment.userId);
          return new DeliveredFileStore(platform.files, directory).write(name, archive);
        },
        needsNoToken: (request) => isAllowedWhileLocked(createApi(node), request),
        taskLogs: async (of, { token, ...call }) => createApi(node, token).logs(of, call),
        logs: (request, { token, signal }) =>
          readLogs(createApi(node, token), request, { signal, clock: platform.clock }),
      },
      serveEngineApi: async () =>
        api === ""
          ? undefined
          : startEngineApiServer({ api, engine: engine ?? "", port: createApi(node), platform }),
    };
  };
}

/**
 * Returns the local container engine's address: the configured one, else `DOCKER_HOST`, else the
 * default socket. Returns `undefined` if there is none.
 */
async function findLocalEngine(
  configured: string,
  dockerHost: string | undefined,
): Promise<string | undefined> {
  if (configured === "none") return undefined;
  if (configured !== "") return configured;
  if (dockerHost !== undefined && dockerHost !== "") return dockerHost;
  try {
    return (await stat(DEFAULT_SOCKET)).isSocket() ? `unix://${DEFAULT_SOCKET}` : undefined;
  } catch {
    // A socket that is missing or inaccessible cannot be used.
    return undefined;
  }
}
