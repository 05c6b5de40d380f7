import { type ChildProcess, fork } from "node:child_process";
import { fileURLToPath } from "node:url";
import { Cluster } from "../../../test/support/cluster.ts";
import type { ServerProcess } from "../../../test/support/server-process.ts";
import { until } from "../../../test/support/until.ts";
import type { CrowdAnswer, CrowdCommand } from "./main.ts";

/** For steps of which nobody knows how long they take. */
const PATIENCE_MS = 1_800_000;
const LOOK_MS = 1_000;
const COUNT_MS = 200;
const SERVERS = 3;

export interface ServiceJson {
  readonly ID: string;
  readonly Version: { readonly Index: number };
  readonly Spec: { readonly Name: string; readonly Mode: { readonly Replicated: { readonly Replicas: number } } };
  readonly ServiceStatus: { readonly RunningTasks: number; readonly DesiredTasks: number };
  readonly UpdateStatus?: { readonly State: string };
}
interface NodeJson {
  readonly ID: string;
  readonly Version: { readonly Index: number };
  readonly Spec: { readonly Availability: string };
  readonly Status: { readonly State: string };
}

export interface Spent {
  readonly seconds: number;
  /** Of all servers. */
  readonly processorMs: number;
}

/** Three servers and a process full of agents, by way of the Engine API. */
export class SwarmRun implements AsyncDisposable {
  readonly #cluster: Cluster;
  readonly #crowd: ChildProcess;
  #leader: ServerProcess | undefined;

  private constructor(cluster: Cluster) {
    this.#cluster = cluster;
    const execArgv = ["--max-old-space-size=8192", "--min-semi-space-size=128", "--max-semi-space-size=128"];
    this.#crowd = fork(fileURLToPath(new URL("./start.mjs", import.meta.url)), [], { execArgv });
  }

  static async start(): Promise<SwarmRun> {
    const limits = { rpc_max_conns_per_client: 10_000, http_max_conns_per_client: 1_000 };
    const run = new SwarmRun(
      await Cluster.form({ servers: SERVERS, config: { performance: { raft_multiplier: 5 }, log_level: "err", enable_debug: true, limits } }),
    );
    await until("the swarm has begun", () => run.get("swarm"));
    // The servers are nodes too, and run no containers.
    await until("no server takes tasks", async () => {
      const nodes = await run.nodes();
      for (const { ID, Version, Spec } of nodes.filter((node) => node.Spec.Availability !== "drain"))
        await run.ask("POST", `nodes/${ID}/update?version=${Version.Index}`, { ...Spec, Availability: "drain" });
      return nodes.length === SERVERS && nodes.every(({ Spec }) => Spec.Availability === "drain");
    });
    return run;
  }

  async measure(work: () => Promise<unknown>): Promise<Spent> {
    const [begun, used] = [performance.now(), this.#processorMs()];
    await work();
    return { seconds: (performance.now() - begun) / 1000, processorMs: this.#processorMs() - used };
  }

  /** Resolves when all agents are nodes that are ready. */
  async join(agents: number): Promise<void> {
    const { JoinTokens } = (await this.get("swarm")) as { readonly JoinTokens: { readonly Worker: string } };
    const servers = this.#cluster.servers.map(({ name, address }) => ({ name, host: address }));
    const network = servers[0]?.host.split(".").slice(0, 3).join(".") ?? "";
    await this.command({ kind: "join", agents, servers, network, secret: JoinTokens.Worker.split("-").at(-1) ?? "" });
    await this.eventually("all nodes are ready", async () => (await this.readyNodes()) >= agents);
  }

  async readyNodes(): Promise<number> {
    return (await this.nodes()).filter(({ Status, Spec }) => Status.State === "ready" && Spec.Availability === "active").length;
  }

  async nodes(): Promise<readonly NodeJson[]> {
    return (await this.get("nodes")) as readonly NodeJson[];
  }

  async services(): Promise<readonly ServiceJson[]> {
    return (await this.get("services?status=true")) as readonly ServiceJson[];
  }

  /** Until the servers say that everything runs that is to. */
  async allRun(): Promise<void> {
    await this.eventually("all tasks run", async () =>
      (await this.services()).every(({ ServiceStatus: { RunningTasks, DesiredTasks } }) => RunningTasks === DesiredTasks),
    );
  }

  /** Until the number of tasks that run on the agents is as wanted. Asking them costs the servers nothing. */
  async agentsRun(isWanted: (tasks: number) => boolean): Promise<void> {
    await until("the agents run their tasks", async () => isWanted((await this.command({ kind: "count" })).running), PATIENCE_MS, COUNT_MS);
  }

  async scale(service: ServiceJson, replicas: number): Promise<void> {
    await this.eventually(`${service.Spec.Name} is scaled`, async () => {
      // An answer that was lost with its leader may have been yes.
      const { Spec, Version } = (await this.get(`services/${service.ID}`)) as ServiceJson;
      if (Spec.Mode.Replicated.Replicas === replicas) return true;
      await this.ask("POST", `services/${service.ID}/update?version=${Version.Index}`, { ...Spec, Mode: { Replicated: { Replicas: replicas } } });
      return true;
    });
  }

  /** `kill -9` of the leader. Gives what starts it again. */
  async killLeader(): Promise<() => void> {
    const leader = await this.#cluster.leader();
    await leader.kill();
    this.#leader = undefined;
    return () => leader.start();
  }

  /** Memory of the largest server, in bytes. */
  memory(): number {
    return Math.max(...this.#cluster.running.map(({ process }) => process.memory()));
  }

  command(command: CrowdCommand): Promise<CrowdAnswer> {
    return new Promise((resolve, reject) => {
      this.#crowd.once("message", (answer: CrowdAnswer) => {
        if (answer.failed === undefined) resolve(answer);
        else reject(new Error(`The agents failed: ${answer.failed}`));
      });
      this.#crowd.send(command);
    });
  }

  async eventually(what: string, condition: () => Promise<boolean>): Promise<void> {
    await until(what, condition, PATIENCE_MS, LOOK_MS);
  }

  get(path: string): Promise<unknown> {
    return this.ask("GET", path);
  }

  /** Asks the leader. Rejects on any other status than success. */
  async ask(method: string, path: string, body?: unknown): Promise<unknown> {
    const answer = await this.bytes(method, path, body);
    return answer.length === 0 ? true : JSON.parse(answer.toString());
  }

  /** The same without parsing the answer. */
  async bytes(method: string, path: string, body?: unknown): Promise<Buffer> {
    this.#leader ??= await this.#cluster.leader();
    // A connection that is kept may be closed by the server just when the next request is sent.
    const options = { timeoutMs: 60_000, headers: { connection: "close" }, ...(body === undefined ? {} : { body: JSON.stringify(body) }) };
    const answer = await this.#leader.api.ask(method, `/v1/engine/${path}`, options).catch((error: unknown) => {
      this.#leader = undefined;
      throw error;
    });
    if (answer.status >= 300) throw new Error(`${method} ${path}: ${answer.status} ${answer.body.toString()}`);
    return answer.body;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#crowd.kill("SIGKILL");
    await this.#cluster[Symbol.asyncDispose]();
  }

  #processorMs(): number {
    return this.#cluster.running.reduce((sum, { process }) => sum + process.processorMs(), 0);
  }
}
