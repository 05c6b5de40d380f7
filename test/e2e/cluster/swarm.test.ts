import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { get } from "node:http";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { freeLoopback } from "../../support/addresses.ts";
import { createTempDirectory, RunningProgram, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { sleep, until, untilSucceeds } from "../../support/until.ts";

interface CliResult {
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
}

interface AccessToken {
  readonly AccessorID: string;
  readonly NodeIdentities?: readonly { readonly NodeName: string }[];
}

/**
 * Three standalone agents, each with its own address, that form a swarm with ACLs through the CLI.
 */
describe("a swarm of three agents", { timeout: 400_000 }, () => {
  let directory = "";
  let net = "";
  let accessToken = "";
  const agents: RunningProgram[] = [];

  before(async () => {
    directory = createTempDirectory("swarm");
    net = await freeLoopback();
    for (const number of [1, 2, 3]) agents.push(start(number));
    for (const number of [1, 2, 3])
      await until(`agent ${number}`, async () =>
        (await tryCommand(number, "node", "ls")).err.includes("not a swarm manager"),
      );
  });

  after(async () => {
    // Leave the swarm first. Otherwise the task processes would keep running after their agents are
    // killed.
    for (const number of [1, 2, 3]) await tryCommand(number, "swarm", "leave", "--force");
    for (const agent of agents) await agent.kill();
    removeDirectory(directory);
  });

  function start(number: number): RunningProgram {
    const address = `${net}.${number}`;
    const args = [
      "agent",
      `-node=n${number}`,
      `-data-dir=${join(directory, String(number))}`,
      `-bind=${address}`,
      `-client=${address}`,
      "-dns-port=-1",
    ];
    return new RunningProgram({
      command: PROGRAM,
      args: [...args, "-engine=none", "-enable-process-tasks"],
      logFile: join(directory, `log${number}`),
    });
  }

  /** Runs a CLI command against the given agent. */
  function tryCommand(number: number, ...argv: readonly string[]): Promise<CliResult> {
    return new Promise((resolve) => {
      const child = spawn(PROGRAM, argv, {
        env: {
          ...process.env,
          KVORUM_HTTP_ADDR: `${net}.${number}:8500`,
          KVORUM_HTTP_TOKEN: accessToken,
        },
      });
      const texts = { out: "", err: "" };
      child.stdout.on("data", (text: Buffer) => {
        texts.out += text.toString();
      });
      child.stderr.on("data", (text: Buffer) => {
        texts.err += text.toString();
      });
      child.on("close", (code) => resolve({ code, ...texts }));
    });
  }

  const read = async (path: string): Promise<unknown> =>
    (
      await fetch(`http://${net}.1:8500${path}`, { headers: { "X-Consul-Token": accessToken } })
    ).json();

  async function runCommand(number: number, ...argv: readonly string[]): Promise<string> {
    const { code, out, err } = await tryCommand(number, ...argv);
    assert.equal(code, 0, `${argv.join(" ")}: ${err}`);
    return out;
  }

  const nodes = async (format: string): Promise<readonly string[]> =>
    (await runCommand(1, "node", "ls", "--format", format)).trim().split("\n");
  const running = async (): Promise<readonly string[]> =>
    (
      await runCommand(
        1,
        "service",
        "ps",
        "web",
        "--filter",
        "desired-state=running",
        "--format",
        "{{.Name}} {{.Node}} {{.CurrentState}}",
      )
    )
      .trim()
      .split("\n");

  it("is initialized on one node and joined by two others with join tokens", async () => {
    const begun = await runCommand(1, "init", "--listen-addr", `${net}.1`);
    accessToken = /KVORUM_HTTP_TOKEN=(\S+)/.exec(begun)?.[1] ?? "";
    assert.deepEqual(await nodes("{{.Hostname}} {{.Status}}"), ["n1 Ready"]);
    const again = await tryCommand(1, "swarm", "init", "--listen-addr", `${net}.1`);
    assert.match(again.err, /This node is already part of a swarm/);

    const token = async (role: string): Promise<string> =>
      (await runCommand(1, "swarm", "join-token", "-q", role)).trim();
    assert.deepEqual(begun.match(/SWMTKN-\S+/g), [await token("manager"), await token("worker")]);
    const refused = await tryCommand(
      2,
      "swarm",
      "join",
      "--listen-addr",
      `${net}.2`,
      "--token",
      `${(await token("worker")).slice(0, -25)}${"0".repeat(25)}`,
      `${net}.1:2377`,
    );
    assert.match(refused.err, /A valid join token is necessary to join this cluster/);
    assert.equal(
      await runCommand(
        2,
        "swarm",
        "join",
        "--listen-addr",
        `${net}.2`,
        "--token",
        await token("worker"),
        `${net}.1:2377`,
      ),
      "This node joined a swarm as a worker.\n",
    );
    assert.equal(
      await runCommand(
        3,
        "swarm",
        "join",
        "--listen-addr",
        `${net}.3`,
        "--token",
        await token("manager"),
        `${net}.1:2377`,
      ),
      "This node joined a swarm as a manager.\n",
    );
    assert.deepEqual(await nodes("{{.Hostname}} {{.Status}}"), [
      "n1 Ready",
      "n2 Ready",
      "n3 Ready",
    ]);

    await until(
      "the third node is reachable",
      async () =>
        (await nodes("{{.Hostname}} {{.Status}} [{{.ManagerStatus}}]")).join() ===
        "n1 Ready [Leader],n2 Ready [],n3 Ready [Reachable]",
    );
  });

  it("issues each node an ACL token and replaces it when its role's join token is rotated", async () => {
    const tokens = async (): Promise<ReadonlyMap<string, string>> => {
      const all = (await read("/v1/acl/tokens")) as readonly AccessToken[];
      return new Map(
        all.flatMap(({ AccessorID: id, NodeIdentities: nodes = [] }) =>
          nodes.map(({ NodeName }) => [NodeName, id] as const),
        ),
      );
    };
    await until("three tokens", async () => (await tokens()).size === 3);
    const before = await tokens();
    await runCommand(1, "swarm", "join-token", "--rotate", "worker");
    await until(
      "the worker has a new token",
      async () => ![undefined, before.get("n2")].includes((await tokens()).get("n2")),
    );
    assert.deepEqual(
      [(await tokens()).get("n1"), (await tokens()).get("n3")],
      [before.get("n1"), before.get("n3")],
    );
  });

  it("renews all node certificates on CA rotation without losing writes", async () => {
    const rotates = async (): Promise<boolean> =>
      ((await read("/v1/engine/swarm")) as { readonly RootRotationInProgress: boolean })
        .RootRotationInProgress;
    const renewals = (): readonly number[] =>
      agents.map((agent) => agent.log().split("after a CA rotation").length - 1);
    const before = await runCommand(1, "swarm", "ca");
    let isOver = false;
    const writing = (async () => {
      const statuses = new Set<number>();
      const write = { method: "PUT", body: "x", headers: { "X-Consul-Token": accessToken } };
      while (!isOver) statuses.add((await fetch(`http://${net}.2:8500/v1/kv/a`, write)).status);
      return [...statuses];
    })();
    assert.notEqual(await runCommand(1, "swarm", "ca", "--rotate"), before);
    // Each node renews twice: once to get a certificate from the new CA, and once to stop trusting
    // the old CA.
    await until(
      "all nodes have renewed their certificates twice",
      async () => renewals().every((count) => count === 2) && !(await rotates()),
    );
    isOver = true;
    assert.deepEqual(await writing, [200]);
  });

  it("spreads a service created through a worker and reschedules the tasks of a killed node", async () => {
    await runCommand(
      2,
      "service",
      "create",
      "-d",
      "--name",
      "web",
      "--replicas",
      "3",
      "process",
      "sleep",
      "1000",
    );
    const allRun = async (): Promise<boolean> =>
      (await running()).length === 3 && (await running()).every((line) => / Running /.test(line));
    await until("three tasks", allRun);
    assert.deepEqual((await running()).map((line) => line.split(" ")[1]).sort(), [
      "n1",
      "n2",
      "n3",
    ]);

    await agents[1]?.kill();
    await until(
      "no task runs on the killed node",
      async () => (await running()).every((line) => !line.includes(" n2 ")) && (await allRun()),
    );
    agents[1] = start(2);
    await until("the node is ready again", async () =>
      (await nodes("{{.Hostname}} {{.Status}}")).includes("n2 Ready"),
    );
  });

  it("keeps node IDs across demotion and promotion", async () => {
    const before = await nodes("{{.ID}} {{.Hostname}}");
    assert.equal(await runCommand(1, "node", "demote", "n3"), "Manager n3 demoted in the swarm.\n");
    await until("n3 is a worker", async () =>
      (await nodes("{{.Hostname}} {{.Status}} [{{.ManagerStatus}}]")).includes("n3 Ready []"),
    );
    assert.equal(
      await runCommand(1, "node", "promote", "n2"),
      "Node n2 promoted to a manager in the swarm.\n",
    );
    await until("n2 is a manager", async () =>
      (await nodes("{{.Hostname}} {{.Status}} [{{.ManagerStatus}}]")).includes(
        "n2 Ready [Reachable]",
      ),
    );
    assert.deepEqual(await nodes("{{.ID}} {{.Hostname}}"), before);
  });

  it("serves the published port on every node while tasks are scaled, updated, moved and killed", async () => {
    await runCommand(
      1,
      "service",
      "create",
      "-d",
      "--name",
      "shop",
      "--publish",
      "8080:80",
      "--replicas",
      "3",
      "process",
      "node",
      "examples/hello-server.js",
    );
    const shown = async (format: string): Promise<readonly string[]> =>
      (
        await runCommand(
          1,
          "service",
          "ps",
          "shop",
          "--filter",
          "desired-state=running",
          "--format",
          format,
        )
      )
        .trim()
        .split("\n");
    const allRun = async (count: number): Promise<boolean> => {
      const states = await shown("{{.CurrentState}}");
      return states.length === count && states.every((state) => state.startsWith("Running "));
    };
    await until("three tasks", () => allRun(3));
    for (const number of [1, 2, 3])
      await untilSucceeds(`port of n${number}`, () => fetchPublishedPort(`${net}.${number}`));

    using requests = new RequestLoop([1, 2, 3].map((number) => `${net}.${number}`));
    await runCommand(1, "service", "scale", "-d", "shop=5");
    await until("five tasks", () => allRun(5));
    await runCommand(1, "service", "scale", "-d", "shop=2");
    await until("two tasks", () => allRun(2));
    const before = await shown("{{.ID}}");
    await runCommand(1, "service", "update", "-d", "--env-add", "COLOR=blue", "shop");
    await until(
      "new tasks",
      async () => (await allRun(2)) && (await shown("{{.ID}}")).every((id) => !before.includes(id)),
    );
    const [nodeName = ""] = await shown("{{.Node}}");
    await runCommand(1, "node", "update", "--availability", "drain", nodeName);
    await until(
      "no task runs on the drained node",
      async () => (await allRun(2)) && !(await shown("{{.Node}}")).includes(nodeName),
    );
    await runCommand(1, "node", "update", "--availability", "active", nodeName);
    assert.deepEqual(await requests.end(), []);

    const [victim = ""] = await shown("{{.ID}}");
    using later = new RequestLoop([`${net}.1`, `${net}.2`]);
    const task = (await read(`/v1/engine/tasks/${victim}`)) as {
      readonly Status: { readonly ContainerStatus: { readonly PID: number } };
    };
    process.kill(task.Status.ContainerStatus.PID, "SIGKILL");
    await until(
      "the killed task is replaced",
      async () => (await allRun(2)) && !(await shown("{{.ID}}")).includes(victim),
    );
    const lost = await later.end();
    assert(lost.length <= 2, `only in-flight requests may fail: ${lost.join("; ")}`);
    await runCommand(1, "service", "rm", "shop");
  });

  it("reschedules the tasks of a node that leaves", async () => {
    assert.equal(await runCommand(3, "swarm", "leave"), "Node left the swarm.\n");
    await until("n3 is down", async () =>
      (await nodes("{{.Hostname}} {{.Status}}")).includes("n3 Down"),
    );
    await until(
      "all tasks run on other nodes",
      async () =>
        (await running()).length === 3 &&
        (await running()).every((line) => / n[12] Running /.test(line)),
    );
  });

  it("exits promptly on a signal received while the agent changes roles", async () => {
    const agent = agents[2];
    assert(agent !== undefined);
    const countRestarts = (): number => agent.log().split("gossip.lan: Stopped").length;
    const before = countRestarts();
    const body = JSON.stringify({ ListenAddr: `${net}.3` });
    // the agent exits before responding
    const initRequest = fetch(`http://${net}.3:8500/v1/engine/swarm/init`, {
      method: "POST",
      body,
    }).catch(() => undefined);
    await until("the agent is restarting", () => countRestarts() > before, undefined, 5);
    assert.equal(await agent.terminate(10_000), 0);
    await initRequest;
  });
});

/** Sends one request on a new connection. */
function fetchPublishedPort(host: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const request = get({ host, port: 8080, agent: false, timeout: 20_000 }, (response) => {
      response.setEncoding("utf8").on("error", reject).on("data", resolve);
    });
    request
      .on("error", reject)
      .on("timeout", () => request.destroy(new Error("request timed out")));
  });
}

/** Sends continuous requests to the published port of each host until stopped. */
class RequestLoop implements Disposable {
  readonly #failures: string[] = [];
  readonly #running: Promise<unknown>;
  #ended = false;

  constructor(hosts: readonly string[]) {
    this.#running = Promise.all(hosts.map((host) => this.#run(host)));
  }

  [Symbol.dispose](): void {
    this.#ended = true;
  }

  /** Stops sending and returns the failures. */
  async end(): Promise<readonly string[]> {
    this.#ended = true;
    await this.#running;
    return this.#failures;
  }

  async #run(host: string): Promise<void> {
    while (!this.#ended) {
      await fetchPublishedPort(host).catch((error: unknown) =>
        this.#failures.push(`${host}: ${String(error)}`),
      );
      await sleep(5);
    }
  }
}
