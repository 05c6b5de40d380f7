import { appendFileSync, mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { getErrorMessage } from "../../../src/lib/util/errors.ts";
import { Cluster } from "../../../test/support/cluster.ts";
import { removeDirectory } from "../../../test/support/processes.ts";
import type { ServerProcess } from "../../../test/support/server-process.ts";
import { until } from "../../../test/support/until.ts";
import { CrowdProcess } from "../crowd-process.ts";
import type { CrowdCommand, CrowdResponse } from "./main.ts";

/** Timeout for steps of unpredictable duration. */
const TIMEOUT_MS = 1_800_000;
const POLL_INTERVAL_MS = 1_000;
const COUNT_MS = 200;
const SERVERS = 3;
/** The interval between progress messages while the benchmark waits for a condition. */
const PROGRESS_MS = 10_000;

export interface ServiceJson {
  readonly ID: string;
  readonly Version: { readonly Index: number };
  readonly Spec: {
    readonly Name: string;
    readonly Mode: { readonly Replicated: { readonly Replicas: number } };
  };
  readonly ServiceStatus: { readonly RunningTasks: number; readonly DesiredTasks: number };
  readonly UpdateStatus?: { readonly State: string };
}
interface NodeJson {
  readonly ID: string;
  readonly Version: { readonly Index: number };
  readonly Spec: { readonly Availability: string };
  readonly Status: { readonly State: string };
}

export interface MeasuredCost {
  readonly seconds: number;
  /** Total CPU time of all servers. */
  readonly processorMs: number;
}

/**
 * Runs the servers and a process of simulated agents, controlled through the Engine API. Logs are
 * always retained in a temporary directory: `bench.log`, `agents.log`, and `log` in each server's
 * directory.
 */
export class SwarmRun implements AsyncDisposable {
  readonly #cluster: Cluster;
  readonly #crowd: CrowdProcess<CrowdCommand, CrowdResponse>;
  readonly #directory: string;
  #leader: ServerProcess | undefined;

  private constructor(cluster: Cluster, directory: string) {
    this.#cluster = cluster;
    this.#directory = directory;
    process.once("exit", () => {
      for (const { dataDirectory: dataFolder } of cluster.servers) removeDirectory(dataFolder);
    });
    this.#crowd = new CrowdProcess("simulated-agents", join(directory, "agents.log"));
  }

  static async start({
    servers = SERVERS,
    directory = mkdtempSync(join(tmpdir(), "kvorum-bench-scheduling-")),
  }: {
    readonly servers?: number;
    readonly directory?: string;
  } = {}): Promise<SwarmRun> {
    const limits = { rpc_max_conns_per_client: 10_000, http_max_conns_per_client: 1_000 };
    console.error(`logs: ${directory}`);
    // Elections and membership changes are logged at level info.
    const config = {
      performance: { raft_multiplier: 5 },
      log_level: "info",
      enable_debug: true,
      ui: true,
      engine: "none",
      limits,
    };
    const run = new SwarmRun(await Cluster.form({ servers, directory, config }), directory);
    await until("the swarm is initialized", () => run.get("swarm"));
    // The servers are also swarm nodes. Drain them so that no tasks are scheduled on them.
    await until("all servers are drained", async () => {
      const nodes = await run.nodes();
      for (const { ID, Version, Spec } of nodes.filter(
        (node) => node.Spec.Availability !== "drain",
      ))
        await run.request("POST", `nodes/${ID}/update?version=${Version.Index}`, {
          ...Spec,
          Availability: "drain",
        });
      return nodes.length === servers && nodes.every(({ Spec }) => Spec.Availability === "drain");
    });
    return run;
  }

  /** Appends a line to `bench.log`, with a timestamp for correlating it with the other logs. */
  log(line: string): void {
    appendFileSync(join(this.#directory, "bench.log"), `${new Date().toISOString()} ${line}\n`);
  }

  async measure(work: () => Promise<unknown>): Promise<MeasuredCost> {
    const [begun, used] = [performance.now(), this.#processorMs()];
    await work();
    return { seconds: (performance.now() - begun) / 1000, processorMs: this.#processorMs() - used };
  }

  /** Joins the agents and waits until their nodes are ready. */
  async join(agents: number): Promise<void> {
    const { JoinTokens } = (await this.get("swarm")) as {
      readonly JoinTokens: { readonly Worker: string };
    };
    const servers = this.#cluster.servers.map(({ name, address }) => ({ name, host: address }));
    const network = servers[0]?.host.split(".").slice(0, 3).join(".") ?? "";
    await this.command({
      kind: "join",
      agents,
      servers,
      network,
      secret: JoinTokens.Worker.split("-").at(-1) ?? "",
    });
    await this.eventually("all nodes are ready", async () => (await this.readyNodes()) >= agents);
  }

  async readyNodes(): Promise<number> {
    return (await this.nodes()).filter(
      ({ Status, Spec }) => Status.State === "ready" && Spec.Availability === "active",
    ).length;
  }

  async nodes(): Promise<readonly NodeJson[]> {
    return (await this.get("nodes")) as readonly NodeJson[];
  }

  async services(): Promise<readonly ServiceJson[]> {
    return (await this.get("services?status=true")) as readonly ServiceJson[];
  }

  /** Waits until the servers report that all desired tasks are running. */
  async waitForAllTasks(): Promise<void> {
    await this.eventually("all tasks run", async () =>
      (await this.services()).every(
        ({ ServiceStatus: { RunningTasks, DesiredTasks } }) => RunningTasks === DesiredTasks,
      ),
    );
  }

  /**
   * Waits until the number of running tasks satisfies the predicate. Polls the agents to avoid
   * loading the servers.
   */
  async waitForAgentTasks(isWanted: (tasks: number) => boolean): Promise<void> {
    let running = 0;
    const check = async (): Promise<boolean> => {
      ({ running } = await this.command({ kind: "count" }));
      return isWanted(running);
    };
    await this.#waitFor("the agents run their tasks", check, {
      intervalMs: COUNT_MS,
      describe: () => `${running} are running`,
    });
  }

  async scale(service: ServiceJson, replicas: number): Promise<void> {
    await this.eventually(`${service.Spec.Name} is scaled`, async () => {
      // An earlier attempt may have succeeded even if its response was lost in a failover.
      const { Spec, Version } = (await this.get(`services/${service.ID}`)) as ServiceJson;
      if (Spec.Mode.Replicated.Replicas === replicas) return true;
      await this.request("POST", `services/${service.ID}/update?version=${Version.Index}`, {
        ...Spec,
        Mode: { Replicated: { Replicas: replicas } },
      });
      return true;
    });
  }

  leader(): Promise<ServerProcess> {
    return this.#cluster.leader();
  }

  /** Kills the leader with SIGKILL and returns a function that restarts it. */
  async killLeader(): Promise<() => void> {
    const leader = await this.#cluster.leader();
    this.log(`killing the leader, ${leader.name}`);
    await leader.kill();
    this.#leader = undefined;
    return () => leader.start();
  }

  /** Memory usage of the server that uses the most memory, in bytes. */
  memory(): number {
    return Math.max(...this.#cluster.running.map(({ process }) => process.memory()));
  }

  command(command: CrowdCommand): Promise<CrowdResponse> {
    return this.#crowd.send(command);
  }

  async eventually(what: string, condition: () => Promise<boolean>): Promise<void> {
    await this.#waitFor(what, condition, {
      intervalMs: POLL_INTERVAL_MS,
      describe: () => "not yet",
    });
  }

  /** Polls the condition, and logs its errors and the progress of a long wait. */
  async #waitFor(
    what: string,
    condition: () => Promise<boolean>,
    options: { readonly intervalMs: number; describe(): string },
  ): Promise<void> {
    const progress = setInterval(() => {
      const servers = this.#cluster.running.map(({ name }) => name).join(", ");
      this.log(`waiting until ${what}: ${options.describe()}; running servers: ${servers}`);
    }, PROGRESS_MS);
    const check = (): Promise<boolean> =>
      condition().catch((error: unknown) => {
        this.log(`waiting until ${what}: ${getErrorMessage(error)}`);
        throw error;
      });
    await until(what, check, TIMEOUT_MS, options.intervalMs).finally(() => clearInterval(progress));
  }

  get(path: string): Promise<unknown> {
    return this.request("GET", path);
  }

  /**
   * Sends a request to the leader and parses the JSON response. Rejects on a non-success status.
   */
  async request(method: string, path: string, body?: unknown): Promise<unknown> {
    const response = await this.bytes(method, path, body);
    return response.length === 0 ? true : JSON.parse(response.toString());
  }

  /** Sends a request to the leader and returns the raw response body. */
  async bytes(method: string, path: string, body?: unknown): Promise<Buffer> {
    this.#leader ??= await this.#cluster.leader();
    // Avoid keep-alive: the server may close an idle connection just as a request is sent.
    const options = {
      timeoutMs: 60_000,
      headers: { connection: "close" },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    };
    const response = await this.#leader.api
      .request(method, `/v1/engine/${path}`, options)
      .catch((error: unknown) => {
        this.#leader = undefined;
        throw error;
      });
    if (response.status >= 300)
      throw new Error(`${method} ${path}: ${response.status} ${response.body.toString()}`);
    return response.body;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#crowd[Symbol.dispose]();
    await this.#cluster[Symbol.asyncDispose]();
  }

  #processorMs(): number {
    return this.#cluster.running.reduce((sum, { process }) => sum + process.cpuTimeMs(), 0);
  }
}
