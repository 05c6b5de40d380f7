import { stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { SwarmMember } from "../../../api/consul/index.ts";
import { getTaskDirectory } from "../../../daemon/lifecycle/activation.ts";
import type { RestartableAgent } from "../../../daemon/lifecycle/restartable-agent.ts";
import type { RealPlatform } from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { getErrorMessage } from "../../../lib/util/errors.ts";
import { Scope } from "../../../lib/util/scope.ts";
import { DeliveredFileStore } from "../../agent/delivery/index.ts";
import { OverlayNetworkManager } from "../../agent/network/overlay/index.ts";
import { addLocalNetworkState, readLogs, startEngineApiServer } from "../../api/docker/index.ts";
import {
  getInitialAccessToken,
  handleLocalSwarmRequest,
  isAllowedWhileLocked,
} from "../local-requests.ts";
import { SwarmNode, type SwarmNodeDeps } from "../swarm-node.ts";
import { createSwarmService, isUnlockKeyRequest } from "../swarm-service.ts";
import type { AgentEnvironment } from "./task-runner.ts";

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

interface LocalOverlayOptions {
  readonly platform: Omit<RealPlatform, "signals">;
  readonly environment: AgentEnvironment;
  readonly dataDir: string;
  /** The local container engine's address, if there is one. */
  readonly engine: string | undefined;
}

/** The node's overlay networks, or the reason why they are unavailable. Neither, if simulated. */
type OverlayStatus =
  | { readonly overlay: OverlayNetworkManager; readonly overlayError: undefined }
  | { readonly overlay: undefined; readonly overlayError: string | undefined };

/** Sets up overlay networks if the agent's privileges, tools and kernel allow it. */
export async function openLocalOverlay(
  scope: Scope,
  { platform, environment, dataDir, engine }: LocalOverlayOptions,
): Promise<OverlayStatus> {
  if (platform.engineTransport !== undefined)
    return { overlay: undefined, overlayError: undefined };
  if (engine === undefined || !engine.startsWith("unix:"))
    return {
      overlay: undefined,
      overlayError:
        "Overlay networks need a local engine; set engine to its unix socket and restart the agent",
    };
  const logger = platform.log.logger.named("overlay");
  const overlayScope = scope.use(new Scope());
  try {
    const directory = dataDir === "" ? join(tmpdir(), "kvorum-overlay") : dataDir;
    // A non-root agent cannot access Docker's plugin directory, so the agent creates the plugin
    // socket in its runtime directory. The packaged systemd unit creates a link so that Docker
    // finds the socket.
    const runtimeDir = environment.userId === 0 ? undefined : environment.env["KVORUM_RUNTIME_DIR"];
    const socketDirectory = runtimeDir ? join(runtimeDir, "plugins") : undefined;
    const overlay = await OverlayNetworkManager.open(overlayScope, {
      platform,
      logger,
      directory,
      socketDirectory,
      processId: environment.processId,
      userId: environment.userId,
    });
    return { overlay, overlayError: undefined };
  } catch (error) {
    // Continue without overlay networks, so that the key-value store and the tasks that do not need
    // them can still run.
    crashOnBug(error);
    await overlayScope[Symbol.asyncDispose]();
    const remedy =
      "install iproute2, and restart the agent as root or with CAP_NET_ADMIN and CAP_SYS_ADMIN";
    const overlayError = `Overlay networks are unavailable (${getErrorMessage(error)}); ${remedy}`;
    logger.warn(overlayError);
    return { overlay: undefined, overlayError };
  }
}
