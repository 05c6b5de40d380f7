import { RpcTransport } from "../../../src/cluster/rpc/index.ts";
import { RemoteBackend } from "../../../src/daemon/roles/remote-backend.ts";
import { type KnownServer, ServerList } from "../../../src/daemon/roles/server-list.ts";
import type { Platform } from "../../../src/lib/platform/index.ts";
import { asNodeId } from "../../../src/lib/util/ids.ts";
import { Scope } from "../../../src/lib/util/scope.ts";
import type { NodeDescription } from "../../../src/model/workload/index.ts";
import type {
  TaskDriver,
  TaskRegistrar,
  TaskRuntimeInfo,
} from "../../../src/workloads/agent/tasks/interfaces.ts";
import { RemovalTracker } from "../../../src/workloads/agent/tasks/removal-tracker.ts";
import { TaskStatusReporter } from "../../../src/workloads/agent/tasks/reporter.ts";
import { TaskManager } from "../../../src/workloads/agent/tasks/tasks.ts";
import { AssignmentWatcher } from "../../../src/workloads/daemon/node/assignment-watcher.ts";
import { sendNodeReport } from "../../../src/workloads/daemon/node/node-calls.ts";
import { retryRequest } from "./retry.ts";

export interface AgentOptions {
  readonly name: string;
  /** UUID. */
  readonly id: string;
  readonly host: string;
  /** Engine label used by placement constraints. */
  readonly zone: string;
  readonly servers: readonly KnownServer[];
  /** Secret part of the join token. */
  readonly secret: string;
  readonly platform: Platform;
}

const WRITE = { datacenter: "", token: "" } as const;
const CONTAINER_STATUS: TaskRuntimeInfo = {
  containerId: "",
  pid: 0,
  exitCode: undefined,
  ports: [],
  address: "",
  hasHealthCheck: false,
};
/** One in this many tasks takes an extra second to start. */
const SLOW_TASK_RATIO = 100;
const LAG_MS = 1_000;

/**
 * A real agent with a fake container driver: tasks start immediately, never exit and are not
 * registered in the catalog.
 */
export class SimulatedAgent {
  readonly #scope = new Scope(() => undefined);
  readonly #running = new Set<string>();

  /** Number of running tasks. */
  get running(): number {
    return this.#running.size;
  }

  /** Connects to a server, joins the swarm and starts running assigned tasks. */
  async start({ name, id, host, zone, servers, secret, platform }: AgentOptions): Promise<void> {
    const rpc = this.#scope.use(
      await RpcTransport.start({
        platform,
        id: asNodeId(id),
        name,
        datacenter: "dc1",
        bind: "",
        advertise: "",
      }),
    );
    const list = new ServerList(platform);
    list.update(servers);
    const noServersError = (): Error & never => {
      throw new Error("there is always a server");
    };
    const backend = new RemoteBackend({
      rpc,
      servers: list,
      platform,
      datacenter: "dc1",
      holdMs: 60_000,
      defaultWaitMs: 300_000,
      noServersError,
    });
    const admission = {
      secret,
      agentName: name,
      agentId: id,
      address: host,
      managerAddress: "",
      availability: "active",
    } as const;
    const { nodeId } = await retryRequest(() =>
      backend.call("Swarm.Admit", { admission, options: WRITE }),
    );
    const work = new AssignmentWatcher({
      backend,
      clock: platform.clock,
      nodeId,
      signal: this.#scope.signal,
    });
    const port = {
      assignments: (minIndex: number, signal: AbortSignal) => work.read(minIndex, signal),
      report: (reported: Parameters<typeof sendNodeReport>[1]) => sendNodeReport(backend, reported),
    };
    const common = {
      clock: platform.clock,
      jobs: platform.jobs,
      logger: platform.log.logger,
      port,
    };
    const reporter = new TaskStatusReporter({ ...common, nodeId, signal: this.#scope.signal });
    reporter.description(describe(name, zone));
    const driver = this.#driver();
    new TaskManager(this.#scope, {
      ...common,
      registrations: NOOP_REGISTRATIONS,
      reporter,
      drivers: [driver],
      getDriver: () => driver,
      createLifecycle: () => driver,
      records: { prune: async () => undefined },
      outcomes: {
        load: async () => undefined,
        flush: async () => undefined,
        get: () => undefined,
        record: () => undefined,
        recordRemoval: () => undefined,
        forget: () => undefined,
      },
      host: {
        load: async () => undefined,
        assertRunning: () => undefined,
        explain: async (exit) => exit,
      },
      removals: new RemovalTracker(common.clock),
      volumeRemover: { sweep: () => undefined },
    });
  }

  /** Simulates a crash: stops without notifying the servers. */
  async kill(): Promise<void> {
    this.#running.clear();
    await this.#scope[Symbol.asyncDispose]();
  }

  #driver(): TaskDriver {
    const unsupported = (): Promise<never> =>
      Promise.reject(new Error("a simulated task is a single container"));
    return {
      sandboxes: { find: unsupported, start: unsupported, stop: unsupported },
      validate: unsupported,
      exec: unsupported,
      removeRun: unsupported,
      prepare: async () => undefined,
      start: async ({ task }) => {
        if (Number.parseInt(task.id.slice(0, 6), 36) % SLOW_TASK_RATIO === 0)
          await new Promise((resolve) => setTimeout(resolve, LAG_MS));
        this.#running.add(task.id);
        return CONTAINER_STATUS;
      },
      ended: (_work, signal) =>
        new Promise((_resolve, reject) =>
          signal.addEventListener("abort", () => reject(signal.reason), { once: true }),
        ),
      stop: async ({ task }) => {
        this.#running.delete(task.id);
        return CONTAINER_STATUS;
      },
      logs: async function* () {},
      remove: async (taskId) => void this.#running.delete(taskId),
      listTaskIds: async () => [],
      keepNetworks: async () => undefined,
    };
  }
}

const NOOP_REGISTRATIONS: TaskRegistrar = {
  register: () => undefined,
  deregister: async () => undefined,
  retire: async () => undefined,
};

function describe(name: string, zone: string): NodeDescription {
  return {
    Hostname: name,
    Platform: { Architecture: "x86_64", OS: "linux" },
    Resources: { NanoCPUs: 4e9, MemoryBytes: 8 * 2 ** 30 },
    Engine: { EngineVersion: "20.10.24", Labels: { zone } },
  };
}
