import { join } from "node:path";
import { DataEncryption } from "../../cluster/storage/index.ts";
import type { RealPlatform } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { Scope } from "../../lib/util/scope.ts";
import { toHostGauges } from "../../workloads/agent/usage/index.ts";
import type { NodeRuntime } from "../../workloads/daemon/node/node-runtime.ts";
import type { AgentEnvironment } from "../../workloads/daemon/node/task-runner.ts";
import type { NetInterface } from "../config/index.ts";
import { disposeWithinTimeout, type RunningAgent, type StopReason } from "../roles/index.ts";
import { startsAsNode, waitAcrossRestarts } from "./activation.ts";
import { MembershipFile } from "./membership.ts";
import { createOnDemandMember } from "./on-demand-member.ts";
import { RestartableAgent, type RestartableAgentOptions } from "./restartable-agent.ts";

export interface AgentProcessOptions extends Omit<RestartableAgentOptions, "startNode"> {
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
 * membership is stored. The agent serves only the store until it is needed as a node. Rejects with
 * the same errors as `startAgent`.
 */
export async function startAgentProcess(options: AgentProcessOptions): Promise<AgentProcess> {
  const { dataDir, dataKeyFile: keyFile, interfaces, engine, environment } = options;
  const encryption =
    dataDir === ""
      ? undefined
      : await DataEncryption.open({ platform: options.platform, directory: dataDir, keyFile });
  const platform = { ...options.platform, files: encryption?.files ?? options.platform.files };
  const file = new MembershipFile(platform.files, dataDir);
  const locked = encryption?.locked === true;
  const state = locked ? "locked" : ((await file.read()) ?? "configured");
  const id = locked
    ? ((await platform.files.read(join(dataDir, "node-id")))?.toString("utf8").trim() ?? "")
    : "";
  const scope = new Scope((name, error) =>
    platform.log.logger.error("Task failed", { task: name, error }),
  );
  // The overlay networks close after the agent, whenever they were opened.
  const overlayScope = new Scope();
  const stopPart = (name: string, part: AsyncDisposable | undefined): Promise<void> =>
    disposeWithinTimeout(name, part, { clock: platform.clock, logger: platform.log.logger });
  scope.defer(() => stopPart("overlay networks", overlayScope));
  let preparing: Promise<(agent: RestartableAgent) => NodeRuntime> | undefined;
  const prepare = (): NonNullable<typeof preparing> =>
    (preparing ??= import("../../workloads/daemon/node/node-runtime.ts").then(
      ({ prepareNodeRuntime }) =>
        prepareNodeRuntime(overlayScope, {
          file,
          platform,
          interfaces,
          environment,
          encryption,
          dataDir,
          engine,
        }),
    ));
  let inner: RestartableAgent | undefined;
  let runtime: NodeRuntime | undefined;
  let isStopping = false;
  const asNode = new AbortController();
  let markStarted = (_agent: RestartableAgent | undefined): void => undefined;
  const started = new Promise<RestartableAgent | undefined>((resolve) => (markStarted = resolve));
  const startNode = async (): Promise<NodeRuntime> => {
    if (runtime !== undefined) return runtime;
    const agent = await started;
    const attach = isStopping ? undefined : await prepare();
    if (agent === undefined || attach === undefined || isStopping)
      throw new KvorumError("unavailable", "The agent is stopping");
    if (runtime === undefined) {
      runtime = attach(agent);
      scope.defer(() => stopPart("published ports", runtime?.node));
      asNode.abort();
    }
    return runtime;
  };
  const close = async (): Promise<void> => {
    isStopping = true;
    markStarted(undefined);
    await Promise.allSettled([preparing]);
    await scope[Symbol.asyncDispose]();
  };
  try {
    const isNode =
      state !== "configured" ||
      (await startsAsNode(await options.readConfig(undefined), {
        files: options.platform.files,
        userId: environment.userId,
      }));
    // Docker Engine queries its network plugins at startup, even if there is no cluster yet.
    if (isNode) await prepare();
    const swarm = createOnDemandMember({ inner: () => inner, runtime: () => runtime, startNode });
    const beforeStop = async (cause: "signal" | "leave"): Promise<void> =>
      runtime?.node.announceStop(cause);
    const agentOptions = {
      ...options,
      platform,
      encryption,
      swarm,
      beforeStop,
      startNode,
    };
    const running = scope.use(await RestartableAgent.start(agentOptions, state, id));
    inner = running;
    markStarted(running);
    const engineApi = isNode ? await (await startNode()).serveEngineApi() : undefined;
    // Only nodes sample usage, but the alerts about full disks apply to every agent.
    const hostGauges = platform.metrics.collect?.(async () =>
      runtime === undefined
        ? toHostGauges(running.agent.name, await platform.usageMeter.readHost(dataDir || "/"))
        : [],
    );
    if (hostGauges !== undefined) scope.use(hostGauges);
    if (!isNode)
      scope.spawn("activation", async (signal) => {
        const dockerHost = environment.env["DOCKER_HOST"];
        const deps = { platform, scope, dockerHost };
        await waitAcrossRestarts(running, deps, AbortSignal.any([signal, asNode.signal]));
        if (!isStopping) await startNode();
      });
    return {
      get agent() {
        return running.agent;
      },
      stopped: running.stopped.then(async (reason) => {
        isStopping = true;
        await Promise.all([
          stopPart("published ports", runtime?.node),
          stopPart("Engine API", engineApi),
        ]);
        return reason;
      }),
      async [Symbol.asyncDispose]() {
        isStopping = true;
        await stopPart("Engine API", engineApi);
        // Stop the tasks if there is no data directory, because the agent could not adopt them
        // after a restart.
        if (dataDir === "") await runtime?.node.endTasks();
        await close();
      },
    };
  } catch (error) {
    await close();
    throw error;
  }
}
