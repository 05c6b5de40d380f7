import { join } from "node:path";
import {
  addLocalNetworkState,
  isLogsRequest,
  readLogs,
  startEngineApiServer,
} from "../../api/docker/index.ts";
import { DataEncryption } from "../../cluster/storage/index.ts";
import type { RealPlatform } from "../../lib/platform/index.ts";
import { Scope } from "../../lib/util/scope.ts";
import type { NetInterface } from "../config/index.ts";
import type { RunningAgent, StopReason } from "../roles/index.ts";
import { findLocalEngine } from "./local-engine.ts";
import { openLocalOverlay } from "./local-overlay.ts";
import {
  getInitialAccessToken,
  handleLocalSwarmRequest,
  isAllowedWhileLocked,
} from "./local-requests.ts";
import { MembershipFile } from "./membership.ts";
import { RestartableAgent, type RestartableAgentOptions } from "./restartable-agent.ts";
import { SwarmNode } from "./swarm-node.ts";
import { createSwarmService, isUnlockKeyRequest } from "./swarm-service.ts";
import type { AgentEnvironment } from "./task-runner.ts";

export interface AgentProcessOptions extends RestartableAgentOptions {
  readonly platform: Omit<RealPlatform, "signals"> & Partial<Pick<RealPlatform, "signals">>;
  readonly environment: AgentEnvironment;
  readonly dataDir: string;
  readonly dataKeyFile: string;
  readonly engine: { readonly host: string; readonly api: string };
  readonly interfaces: () => readonly NetInterface[];
}

/** An agent process, which keeps running when the agent joins or leaves a swarm. */
export interface AgentProcess extends AsyncDisposable {
  /** The current agent. */
  readonly agent: RunningAgent;
  /** Resolves when the agent has stopped permanently. */
  readonly stopped: Promise<StopReason>;
}

/**
 * Starts an agent with its persisted swarm membership, or with only its configuration if no
 * membership is stored. Rejects with the same errors as `startAgent`.
 */
export async function startAgentProcess(options: AgentProcessOptions): Promise<AgentProcess> {
  const { dataDir, dataKeyFile: keyFile, interfaces, engine, environment } = options;
  const encryption =
    dataDir === ""
      ? undefined
      : await DataEncryption.open({ platform: options.platform, directory: dataDir, keyFile });
  const platform = { ...options.platform, files: encryption?.files ?? options.platform.files };
  const host = await findLocalEngine(engine.host, environment.env["DOCKER_HOST"]);
  const file = new MembershipFile(platform.files, dataDir);
  let member: SwarmNode | undefined;
  const swarm: NonNullable<RestartableAgentOptions["swarm"]> = {
    get nodeId(): string {
      return member?.state().nodeId ?? "";
    },
    get kubernetes() {
      return member?.kubernetes;
    },
    response: (request, token) =>
      member === undefined
        ? undefined
        : handleLocalSwarmRequest(
            createSwarmService(member, getInitialAccessToken(request) || token),
            request,
          ),
    refine: async (request, response) => {
      if (isUnlockKeyRequest(request)) await member?.syncUnlockKey();
      return member === undefined
        ? response
        : addLocalNetworkState(createSwarmService(member), request, response);
    },
    needsNoToken: (request) =>
      member !== undefined && isAllowedWhileLocked(createSwarmService(member), request),
    logs: (request, { token, signal }) =>
      member !== undefined && isLogsRequest(request.method, request.path)
        ? readLogs(createSwarmService(member, token), request, {
            signal,
            clock: options.platform.clock,
          })
        : undefined,
  };
  const beforeStop = async (cause: "signal" | "leave"): Promise<void> =>
    member?.announceStop(cause);
  const scope = new Scope();
  // Docker Engine queries its network plugins at startup, even if there is no cluster yet.
  const { overlay, overlayError } = await openLocalOverlay(scope, {
    platform,
    environment,
    dataDir,
    engine: host,
  });
  const locked = encryption?.locked === true;
  const state = locked ? "locked" : ((await file.read()) ?? "configured");
  const id = locked
    ? ((await platform.files.read(join(dataDir, "node-id")))?.toString("utf8").trim() ?? "")
    : "";
  const inner = await RestartableAgent.start(
    { ...options, platform, encryption, swarm, beforeStop },
    state,
    id,
  ).catch(async (error: unknown) => {
    await scope[Symbol.asyncDispose]();
    throw error;
  });
  scope.use(inner);
  try {
    const node = scope.use(
      new SwarmNode({
        inner,
        file,
        platform,
        interfaces,
        environment,
        engine: host,
        overlay,
        overlayError,
        encryption,
        createApi: createSwarmService,
      }),
    );
    member = node;
    const engineApi =
      engine.api === ""
        ? undefined
        : await startEngineApiServer({
            api: engine.api,
            engine: host ?? "",
            port: createSwarmService(node),
            platform,
          });
    return {
      get agent() {
        return inner.agent;
      },
      stopped: inner.stopped.then(async (reason) => {
        await Promise.all([node[Symbol.asyncDispose](), engineApi?.[Symbol.asyncDispose]()]);
        return reason;
      }),
      async [Symbol.asyncDispose]() {
        await engineApi?.[Symbol.asyncDispose]();
        // Stop the tasks if there is no data directory, because the agent could not adopt them
        // after a restart.
        if (dataDir === "") await node.endTasks();
        await scope[Symbol.asyncDispose]();
      },
    };
  } catch (error) {
    await scope[Symbol.asyncDispose]();
    throw error;
  }
}
