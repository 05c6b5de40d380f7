import { spawn } from "node:child_process";
import { once } from "node:events";
import { get } from "node:http";
import type { Api } from "../../test/support/api.ts";
import { Cluster } from "../../test/support/cluster.ts";
import { PROGRAM } from "../../test/support/programs.ts";
import type { ServerProcess } from "../../test/support/server-process.ts";
import { until } from "../../test/support/until.ts";
import type { BenchContext } from "./contestants.ts";

const PORT = 8080;
const CLIENTS = 8;
const REPLICAS = 3;
/** Test server that delays each response, so that some requests are always in flight. */
const SERVER = `require("node:http").createServer((q, a) => setTimeout(() => a.end("x"), 20)).listen(process.env.PORT)`;

/** Uses relaxed Raft timing so that a busy machine does not affect the result. */
const CONFIG = {
  enable_process_tasks: true,
  engine: "none",
  log_level: "err",
  performance: { raft_multiplier: 5 },
};

interface Task {
  readonly ID: string;
  readonly NodeID: string;
  readonly Status: { readonly State: string; readonly ContainerStatus?: { readonly PID?: number } };
}

/**
 * Counts failed requests to a published port during service updates, task failures and node
 * failures. Clients send requests to the surviving nodes, each on a new connection. Only Kvorum is
 * measured, because the alternatives require IPVS.
 */
export async function benchLostRequests({ figures }: BenchContext): Promise<void> {
  await using cluster = await Cluster.form({ servers: 3, config: CONFIG });
  const leader = await cluster.leader();
  const [other, dying] = cluster.servers.filter((server) => server !== leader);
  if (other === undefined || dying === undefined) throw new Error("Expected three servers");
  const run = (...argv: readonly string[]): Promise<void> => kvorum(leader.address, argv);
  const settled = (): Promise<unknown> =>
    until(`${REPLICAS} tasks run`, async () => (await running(leader.api)).length === REPLICAS);

  await until("the cluster has its nodes and networks", async () => {
    const nodes = (await leader.api.json("GET", "/v1/engine/nodes")) as readonly {
      readonly Status: { readonly State: string };
    }[];
    const networks = (await leader.api.json("GET", "/v1/engine/networks")) as readonly {
      readonly Name: string;
    }[];
    return (
      nodes.filter(({ Status }) => Status.State === "ready").length === cluster.servers.length &&
      networks.some(({ Name }) => Name === "ingress")
    );
  });
  await run(
    "service",
    "create",
    "--name",
    "web",
    "--publish",
    `${PORT}:80`,
    "--replicas",
    String(REPLICAS),
    "process",
    "node",
    "-e",
    SERVER,
  );
  await until("the port is open", async () =>
    (await Promise.all([leader, other].map(({ address }) => tryRequest(address)))).every(Boolean),
  );
  const drain = async (): Promise<void> => {
    await run("node", "update", "--availability", "drain", dying.name);
    await settled();
    await run("node", "update", "--availability", "active", dying.name);
    await run("service", "update", "--force", "web"); // Move some tasks back to the node.
  };
  const killTask = async (): Promise<void> => {
    const [first] = await running(leader.api);
    kill(first === undefined ? [] : [first]);
    await until(
      "the killed task is no longer reported as running",
      async () => !(await running(leader.api)).some(({ ID }) => ID === first?.ID),
    );
  };
  const scale = async (): Promise<void> => {
    await run("service", "scale", `web=${2 * REPLICAS}`);
    await run("service", "scale", `web=${REPLICAS}`);
  };
  const steps: readonly (readonly [string, () => Promise<void>])[] = [
    ["scaling", scale],
    ["an update", () => run("service", "update", "--env-add", "COLOR=blue", "web")],
    ["a drain", drain],
    ["a task killed", killTask],
    ["a node killed", () => killNode(leader.api, dying)],
  ];
  for (const [name, step] of steps) {
    const load = new Load([leader.address, other.address]);
    await step();
    await settled();
    const { failed, done } = await load.end();
    figures.add(0, `requests during ${name}`, "total", "more", done);
    figures.add(0, `requests lost by ${name}`, "total", "less", failed);
  }
  // Remove the service. Otherwise its task processes would keep running after the agents stop.
  await run("service", "rm", "web");
  await until("no task runs", async () => (await running(leader.api)).length === 0);
}

/** Kills a node and all its tasks, simulating a power failure. */
async function killNode(api: Api, node: ServerProcess): Promise<void> {
  const nodes = (await api.json("GET", "/v1/engine/nodes")) as readonly {
    readonly ID: string;
    readonly Description: { readonly Hostname: string };
  }[];
  const id = nodes.find(({ Description }) => Description.Hostname === node.name)?.ID;
  const tasks = await running(api);
  node.process.signal("SIGKILL");
  kill(tasks.filter(({ NodeID }) => NodeID === id));
  await until("its tasks run elsewhere", async () => {
    const now = await running(api);
    return now.length === REPLICAS && now.every(({ NodeID }) => NodeID !== id);
  });
}

async function running(api: Api): Promise<readonly Task[]> {
  const tasks = (await api.json(
    "GET",
    "/v1/engine/tasks?filters=%7B%22desired-state%22%3A%5B%22running%22%5D%7D",
  )) as readonly Task[];
  return tasks.filter(({ Status }) => Status.State === "running");
}

function kill(tasks: readonly Task[]): void {
  for (const { Status } of tasks)
    if (Status.ContainerStatus?.PID !== undefined)
      process.kill(Status.ContainerStatus.PID, "SIGKILL");
}

async function kvorum(address: string, argv: readonly string[]): Promise<void> {
  const child = spawn(PROGRAM, argv, {
    env: { ...process.env, KVORUM_HTTP_ADDR: `${address}:8500` },
    stdio: ["ignore", "ignore", "pipe"],
  });
  let stderr = "";
  child.stderr.on("data", (text: Buffer) => {
    stderr += text.toString();
  });
  const [code] = (await once(child, "close")) as [number | null];
  if (code !== 0) throw new Error(`kvorum ${argv.join(" ")}: ${stderr}`);
}

/** Clients that send sequential requests, distributed across the nodes. */
class Load {
  #stopped = false;
  #done = 0;
  #failed = 0;
  readonly #clients: Promise<unknown>;

  constructor(addresses: readonly string[]) {
    this.#clients = Promise.all(
      Array.from({ length: CLIENTS }, (_, at) =>
        this.#runClient(addresses[at % addresses.length] ?? ""),
      ),
    );
  }

  async end(): Promise<{ readonly done: number; readonly failed: number }> {
    this.#stopped = true;
    await this.#clients;
    return { done: this.#done, failed: this.#failed };
  }

  async #runClient(address: string): Promise<void> {
    while (!this.#stopped) {
      this.#done += 1;
      if (!(await tryRequest(address))) this.#failed += 1;
    }
  }
}

/** Sends a request on a new connection and returns whether it completed. */
function tryRequest(host: string): Promise<boolean> {
  return new Promise((resolve) => {
    get({ host, port: PORT, agent: false, timeout: 30_000 }, (response) =>
      response.resume().on("close", () => resolve(response.complete)),
    )
      .on("timeout", () => resolve(false))
      .on("error", () => resolve(false));
  });
}
