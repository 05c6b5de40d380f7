import { join } from "node:path";
import { asSeenBy, isOfLogs, openEngineApi, readLogs } from "../../api/docker/index.ts";
import { DataEncryption } from "../../cluster/storage/index.ts";
import type { RealPlatform } from "../../lib/platform/index.ts";
import { Scope } from "../../lib/util/scope.ts";
import type { NetInterface } from "../config/index.ts";
import type { RunningAgent, StopReason } from "../roles/index.ts";
import { engineHere } from "./engine-here.ts";
import { InnerAgent, type InnerOptions } from "./inner-agent.ts";
import { MembershipFile } from "./membership.ts";
import { overlayHere } from "./overlay-here.ts";
import { firstTokenOf, isOpenWhileLocked, ownRequest } from "./own-requests.ts";
import { concernsUnlockKey, swarmPort } from "./port.ts";
import { SwarmNode } from "./swarm-node.ts";
import type { AgentEnvironment } from "./task-runner.ts";

export interface AgentProcessOptions extends InnerOptions {
  readonly platform: Omit<RealPlatform, "signals"> & Partial<Pick<RealPlatform, "signals">>;
  readonly environment: AgentEnvironment;
  readonly dataDir: string;
  readonly dataKeyFile: string;
  readonly engine: { readonly host: string; readonly api: string };
  readonly interfaces: () => readonly NetInterface[];
}

/** An agent that can change its place: it goes on when it joins a swarm or leaves it. */
export interface AgentProcess extends AsyncDisposable {
  /** As it is now. */
  readonly agent: RunningAgent;
  /** Resolves when it has stopped for good. */
  readonly stopped: Promise<StopReason>;
}

/** Starts an agent as commands have left it, or else as it is configured. Rejects as `startAgent` does. */
export async function startAgentProcess(options: AgentProcessOptions): Promise<AgentProcess> {
  const { dataDir, dataKeyFile: keyFile, interfaces, engine, environment } = options;
  const encryption = dataDir === "" ? undefined : await DataEncryption.open({ platform: options.platform, folder: dataDir, keyFile });
  const platform = { ...options.platform, files: encryption?.files ?? options.platform.files };
  const host = await engineHere(engine.host, environment.env["DOCKER_HOST"]);
  const file = new MembershipFile(platform.files, dataDir);
  let member: SwarmNode | undefined;
  const swarm: NonNullable<InnerOptions["swarm"]> = {
    get nodeId(): string {
      return member?.state().nodeId ?? "";
    },
    answer: (request, token) => (member === undefined ? undefined : ownRequest(swarmPort(member, firstTokenOf(request) || token), request)),
    refine: async (request, response) => {
      if (concernsUnlockKey(request)) await member?.syncUnlockKey();
      return member === undefined ? response : asSeenBy(swarmPort(member), request, response);
    },
    needsNoToken: (request) => member !== undefined && isOpenWhileLocked(swarmPort(member), request),
    logs: (request, { token, signal }) =>
      member !== undefined && isOfLogs(request.method, request.path)
        ? readLogs(swarmPort(member, token), request, { signal, clock: options.platform.clock })
        : undefined,
  };
  const beforeStop = async (cause: "signal" | "leave"): Promise<void> => member?.announceStop(cause);
  const scope = new Scope();
  // The engine asks for its networks when it starts, whether there is a cluster by then or not.
  const { overlay, overlayError } = await overlayHere(scope, { platform, environment, dataDir, engine: host });
  const locked = encryption?.locked === true;
  const state = locked ? "locked" : ((await file.read()) ?? "configured");
  const id = locked ? ((await platform.files.read(join(dataDir, "node-id")))?.toString("utf8").trim() ?? "") : "";
  const inner = await InnerAgent.start({ ...options, platform, encryption, swarm, beforeStop }, state, id).catch(async (error: unknown) => {
    await scope[Symbol.asyncDispose]();
    throw error;
  });
  scope.use(inner);
  try {
    const node = scope.use(new SwarmNode({ inner, file, platform, interfaces, environment, engine: host, overlay, overlayError, encryption }));
    member = node;
    const engineApi = engine.api === "" ? undefined : await openEngineApi({ api: engine.api, engine: host ?? "", port: swarmPort(node), platform });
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
        // Nobody would know them again.
        if (dataDir === "") await node.endTasks();
        await scope[Symbol.asyncDispose]();
      },
    };
  } catch (error) {
    await scope[Symbol.asyncDispose]();
    throw error;
  }
}
