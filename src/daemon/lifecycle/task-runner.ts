import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Overlay } from "../../agent/network/overlay/index.ts";
import type { Traffic, TrafficPath } from "../../agent/network/proxy/index.ts";
import { startRunner } from "../../agent/tasks/index.ts";
import { DEFAULT_DOCKER_HOST } from "../../lib/docker-client/index.ts";
import { type Logger, pause, type RealPlatform } from "../../lib/platform/index.ts";
import { passBugs } from "../../lib/util/assert.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { Scope } from "../../lib/util/scope.ts";
import type { NodeDescription, TaskRow } from "../../model/index.ts";
import type { RuntimeConfig } from "../config/index.ts";
import type { RunningClient, RunningNode } from "../roles/index.ts";
import type { AssignedWork } from "./assigned-work.ts";
import { HAND_OVER_LOOK_MS, HAND_OVER_MS } from "./limits.ts";
import { LogSender } from "./log-sender.ts";
import { networks, report } from "./node-calls.ts";
import { TaskRegistrations } from "./registrations.ts";

export interface TaskRunnerOptions {
  readonly agent: RunningNode | RunningClient;
  /** Of the swarm. */
  readonly nodeId: string;
  readonly work: Pick<AssignedWork, "read">;
  readonly platform: Omit<RealPlatform, "signals">;
  readonly logger: Logger;
  readonly environment: AgentEnvironment;
  /** The container engine of this machine; `undefined`: there is none. */
  readonly engine: string | undefined;
  readonly overlay: Overlay | undefined;
  /** Why `overlay` is undefined. */
  readonly overlayError: string | undefined;
  readonly traffic: Traffic;
  /** Resolves when containers are answered, with the servers for names outside the cluster; with `undefined` when they cannot be answered. */
  readonly nameServers: Promise<readonly string[] | undefined>;
}

/** Where the agent was started. */
export interface AgentEnvironment {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly workingFolder: string;
  /** Of a user who may have no entry in the system's list. */
  readonly userId: number;
  /** Of the agent. */
  readonly processId: number;
}

export interface TaskRunner {
  /** Resolves when the cluster knows what this node is and what it has. */
  readonly described: Promise<void>;
  /** Reports whether no task runs here or is about to. */
  isIdle(): boolean;
  /** Tells the cluster that this node leaves, and waits until its tasks have been moved; after ten seconds no longer. Rejects when nobody hears it. */
  handOver(): Promise<void>;
  /** Ends all tasks of this node, takes away what is left of them, and begins no other. */
  end(): Promise<void>;
}

/** The assignments of a node that is not in the cluster: they never arrive. */
export const NO_WORK: TaskRunnerOptions["work"] = { read: (_index, signal) => never(signal) };

const WRITE = { datacenter: "", token: "" } as const;

/** Runs what the cluster gives this node, until the scope closes. Tasks live on then. */
export async function runTasks(scope: Scope, options: TaskRunnerOptions): Promise<TaskRunner> {
  const { agent, nodeId, work, platform, logger, environment, engine, overlay, traffic } = options;
  const { config, ownBackend: backend } = agent;
  const folder = folderOf(config, environment.userId);
  await platform.files.makeFolder(folder, { private: true });
  // Removing the package finds this node's containers and secrets by this ID.
  await platform.privateFiles.write(join(folder, "swarm-node-id"), Buffer.from(nodeId), { mode: 0o600, uid: -1, gid: -1 }).catch(passBugs);
  const registrations = new TaskRegistrations(agent, { clock: platform.clock, logger });
  overlay?.follow(scope, {
    nodeId,
    address: config.advertiseAddr,
    networks: async (minIndex, signal) => {
      const said = await networks(backend, { nodeId, minIndex, signal });
      traffic.names.networks = said.value.networks.map(({ network }) => network);
      return said;
    },
    attach: async (networkId, address) => (await backend.call("Swarm.Attach", { nodeId, networkId, address, options: WRITE })).address,
    detach: async (networkId, address) => backend.call("Swarm.Detach", { nodeId, networkId, address, options: WRITE }),
    publish: (tunnelKey) => report(backend, { nodeId, statuses: [], tunnelKey }),
  });
  const nameServers = await options.nameServers;
  let compared = false;
  let ending = false;
  let isDescribed = (): void => undefined;
  const described = new Promise<void>((resolve) => (isDescribed = resolve));
  const runner = startRunner(scope, {
    nodeId,
    platform,
    logger: logger.named("runner"),
    port: {
      assignments: async (minIndex, signal) => {
        const answer = await work.read(minIndex, signal);
        if (!compared && answer.value.node !== undefined) {
          await registrations.keepOnly(runningIn(answer.value.tasks));
          compared = true;
        }
        // A removed node gets no more routes, so it must not keep serving the old ones.
        if (answer.value.node === undefined) traffic.forget();
        else traffic.setLocalTasks(answer.value.tasks);
        return ending ? never(signal) : answer;
      },
      // The agent's name is that of its machine unless it was given another one: then several share a machine.
      report: async ({ description, ...told }) => {
        const whole = description && { ...withPaths(description, await traffic.path(), overlay), Hostname: agent.name };
        const outcome = await report(backend, { ...told, description: whole });
        if (outcome.known && whole !== undefined) isDescribed();
        return outcome;
      },
    },
    registrations,
    tls: () => undefined,
    // Docker may be installed or started later, so its default socket is probed even if it is absent.
    engine: engine ?? (config.engine.host === "none" ? undefined : DEFAULT_DOCKER_HOST),
    missingCapabilities: () => overlay?.missingCapabilities() ?? { overlay: { reason: options.overlayError ?? "" } },
    sharedNetworks: overlay && {
      nameServers,
      getDriverSettings: (network) => overlay.settingsOf(network),
      adopt: (listed) => overlay.adopt(listed),
      expect: (networkId, address) => overlay.expect(networkId, address),
      keepAddresses: (networkId, addresses) => overlay.keepAddresses(networkId, addresses),
      nameAttached: async (networkId, address, names) => backend.call("Swarm.NameAttached", { nodeId, networkId, address, names, options: WRITE }),
      onAttachable: (listener) => overlay.onAttachable(listener),
    },
    folder,
    spareSandboxes: config.engine.spareSandboxes,
    processes: config.engine.processes ? environment : undefined,
  });
  const teller = new LogSender({ nodeId, backend, runner, logger, clock: platform.clock, signal: scope.signal });
  if (agent.pools !== undefined) scope.use(agent.pools.lan.onEvent((event) => teller.receive(event)));
  const { clock } = platform;
  return {
    described,
    isIdle: () => runner.idle,
    async handOver() {
      const until = clock.now() + HAND_OVER_MS;
      await report(backend, { nodeId, leaving: true, statuses: [] });
      while (!runner.idle && clock.now() < until && !scope.closed) await pause(clock, HAND_OVER_LOOK_MS, scope.signal);
    },
    async end() {
      ending = true;
      overlay?.stopOffering();
      await runner.removeAll();
      await registrations.keepOnly(new Set());
      await platform.files.remove(folder);
    },
  };
}

/** Shows in the node's description where the kernel does more for services than usual, or less: by default it balances their addresses, and the agent their ports. */
function withPaths(description: NodeDescription, published: TrafficPath, overlay: Overlay | undefined): NodeDescription {
  const { Engine } = description;
  const paths = [
    ...(published === "agent" ? [] : [{ Type: "Publish", Name: published }]),
    ...(overlay?.virtualAddresses.path === "none" ? [{ Type: "VirtualIP", Name: "none" }] : []),
  ];
  return paths.length === 0 ? description : { ...description, Engine: { ...Engine, Plugins: [...(Engine.Plugins ?? []), ...paths] } };
}

/** Those that are to run on. Others may have ended, or be about to, with nobody there to take them out of the catalog. */
function runningIn(tasks: readonly TaskRow[]): ReadonlySet<string> {
  const running = tasks.filter(({ status, desiredState }) => status.state === "running" && (desiredState === "running" || desiredState === "complete"));
  return new Set(running.map(({ id }) => id));
}

/** Without a data directory it is one that the next agent at the same address finds: there it takes away what a killed one has left. */
function folderOf({ dataDir, bindAddr, ports }: RuntimeConfig, userId: number): string {
  return dataDir === "" ? join(tmpdir(), `kvorum-${userId}-${bindAddr}-${ports.serfLan}`) : join(dataDir, "tasks");
}

/** Says nothing before the signal is given. */
function never(signal: AbortSignal): Promise<never> {
  return new Promise((_, reject) => {
    const end = (): void => reject(new KvorumError("unavailable", "The tasks of this node have been stopped"));
    if (signal.aborted) end();
    else signal.addEventListener("abort", end, { once: true });
  });
}
