import { setMaxListeners } from "node:events";
import { resolve } from "node:path";
import { Engine, engineOf, validateDockerHost } from "../../lib/docker-client/index.ts";
import type { Logger, RealPlatform } from "../../lib/platform/index.ts";
import type { Scope } from "../../lib/util/scope.ts";
import { isProcessImage, type LogLine, type MissingCapabilities, type NodeDescription, type TaskLogOptions, type TaskRow } from "../../model/index.ts";
import { Description } from "./description.ts";
import { EngineDriver } from "./docker/driver.ts";
import { FormerNodes } from "./docker/former-nodes.ts";
import { EngineMonitor } from "./docker/monitor.ts";
import { TaskFault } from "./fault.ts";
import { TaskFiles } from "./payloads.ts";
import type { Driver, Registrations, RunnerPort, SharedNetworks } from "./ports.ts";
import { ProcessDriver } from "./process/driver.ts";
import { Reporter } from "./reporter.ts";
import { Tasks } from "./tasks.ts";

export interface RunnerOptions {
  /** Of the swarm. */
  readonly nodeId: string;
  readonly platform: Pick<
    RealPlatform,
    "clock" | "random" | "files" | "network" | "machine" | "detached" | "processes" | "privateFiles" | "accounts" | "limitedGroups" | "growingFiles"
  >;
  readonly logger: Logger;
  readonly port: RunnerPort;
  readonly registrations: Registrations;
  /** What the node's certificate says, for its description; `undefined` while it has none. */
  readonly tls?: () => NodeDescription["TLSInfo"];
  /** The engine that runs containers, as `DOCKER_HOST` has it; `undefined`: this node has none. */
  readonly engine: string | undefined;
  /** Missing: containers on an overlay network reach those of their own node alone. */
  readonly sharedNetworks?: SharedNetworks | undefined;
  /** Returns what the node lacks outside the drivers, such as overlays. Polled periodically. */
  readonly missingCapabilities?: () => MissingCapabilities | Promise<MissingCapabilities>;
  /** Of this agent alone: what its tasks need on this machine. Secrets are not among it where the machine can keep files in memory. */
  readonly folder: string;
  /** Containers to keep ready, each with a network for a task. None when not given. */
  readonly spareSandboxes?: number;
  /** Plain processes; `undefined`: this node runs none. */
  readonly processes:
    | {
        /** Where a process runs that does not say where. */
        readonly workingFolder: string;
        /** The agent's own environment. */
        readonly env: Readonly<Record<string, string | undefined>>;
      }
    | undefined;
}

export interface TaskOutput {
  readonly taskId: string;
  /** Some at a time, the oldest first. */
  readonly lines: AsyncIterable<readonly LogLine[]>;
}

export interface Runner {
  /** Whether no task runs here or is about to. */
  readonly idle: boolean;
  /** Ends all tasks and takes away what is left of them: for a node that leaves its cluster. */
  removeAll(): Promise<void>;
  /** What tasks of this node have written: those of a service, or one of them. */
  logs(of: { readonly serviceId: string } | { readonly taskId: string }, wish: TaskLogOptions, signal: AbortSignal): readonly TaskOutput[];
}

const PROCESSES_OFF = "Process tasks are disabled; start the agent with -enable-process-tasks, or set enable_process_tasks";
const NO_ENGINE = "The agent is configured without a container engine; set engine to the address of one";

/** Runs the tasks that the servers give this node, until the scope closes: then they run on, and the next runner takes them over. */
export function startRunner(scope: Scope, options: RunnerOptions): Runner {
  const { platform, logger, nodeId, port, registrations, spareSandboxes = 0, tls = () => undefined } = options;
  const { clock } = platform;
  // Every task that waits for a retry listens to this signal.
  setMaxListeners(0, scope.signal);
  const reporter = new Reporter({ nodeId, port, clock, logger, signal: scope.signal });
  const engineError = options.engine === undefined ? NO_ENGINE : validateDockerHost(options.engine);
  if (options.engine !== undefined && engineError !== undefined) logger.warn("Cannot run containers", { reason: engineError });
  const engine = options.engine === undefined || engineError !== undefined ? undefined : scope.use(new Engine(engineOf(options.engine), clock));
  const monitor = engine && new EngineMonitor(scope, { engine, clock, logger });
  const node = (): Promise<NodeDescription> => description.current();
  const taskFiles = new TaskFiles(platform.privateFiles, { nodeId, onDisk: `${options.folder}/files` });
  const formerNodes = engine && new FormerNodes({ engine, logger, nodeId, owner: resolve(options.folder), platform });
  const containers =
    engine === undefined || monitor === undefined || formerNodes === undefined
      ? undefined
      : new EngineDriver(scope, {
          engine,
          monitor,
          formerNodes,
          nodeId,
          clock,
          logger,
          files: taskFiles,
          node,
          spareSandboxes,
          sharedNetworks: options.sharedNetworks,
        });
  const processes =
    options.processes === undefined
      ? undefined
      : new ProcessDriver({ ...platform, ...options.processes, logger, taskFiles, node, folder: `${options.folder}/processes` });
  const processDriver: Driver = processes ?? unavailableDriver("processes", PROCESSES_OFF);
  const containerDriver: Driver = containers ?? unavailableDriver("containers", engineError ?? NO_ENGINE);
  const driverOf = (task: TaskRow): Driver => (isProcess(task) ? processDriver : containerDriver);
  const description: Description = new Description(scope, {
    clock,
    logger,
    machine: platform.machine,
    monitor,
    processes: processes !== undefined,
    tls,
    missingCapabilities: async () => ({
      ...(await options.missingCapabilities?.()),
      ...(await processDriver.missingCapabilities?.()),
      ...(await containerDriver.missingCapabilities?.()),
    }),
    onChange: (current) => reporter.description(current),
  });
  const tasks = new Tasks(scope, {
    clock,
    logger,
    port,
    registrations,
    reporter,
    drivers: [containers, processes].filter((driver) => driver !== undefined),
    driverOf,
  });
  monitor?.onChange(() => tasks.reconcile());
  return {
    get idle() {
      return tasks.idle;
    },
    logs: (of, wish, signal) =>
      tasks
        .all()
        .filter((task) => ("taskId" in of ? task.id === of.taskId : task.serviceId === of.serviceId))
        .map((task) => ({ taskId: task.id, lines: driverOf(task).logs(task, wish, signal) })),
    removeAll: async () => {
      const hadContainers = tasks.all().some((task) => !isProcess(task));
      const isComplete = await tasks.removeAll();
      if (isComplete) await containers?.removeSandboxes();
      await taskFiles.removeAll();
      if (isComplete || !hadContainers) return;
      logger.warn("Cannot remove the containers of this node while its engine is unavailable");
      await formerNodes?.recordOwner();
    },
  };
}

function isProcess({ spec }: TaskRow): boolean {
  return isProcessImage(spec.ContainerSpec?.Image ?? "");
}

/** Returns a driver that reports its absence, and rejects tasks that an older leader assigns. */
function unavailableDriver(capability: "containers" | "processes", reason: string): Driver {
  const refuse = (): Promise<never> => Promise.reject(new TaskFault(reason));
  const nothing = (): Promise<undefined> => Promise.resolve(undefined);
  const logs = async function* (): AsyncGenerator<readonly LogLine[]> {
    // it has written nothing
  };
  return {
    logs,
    prepare: refuse,
    start: refuse,
    ended: refuse,
    stop: nothing,
    remove: nothing,
    existing: () => Promise.resolve([]),
    keepNetworks: nothing,
    missingCapabilities: async () => ({ [capability]: { reason } }),
  };
}
