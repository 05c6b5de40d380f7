import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { get } from "node:http";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { freeLoopback } from "../../support/addresses.ts";
import { RunningProgram, removeFolder, scratchFolder } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { sleep, until } from "../../support/until.ts";

interface Ended {
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
}

interface AccessToken {
  readonly AccessorID: string;
  readonly NodeIdentities?: readonly { readonly NodeName: string }[];
}

/** Three agents that begin alone, each on an address of its own, and become a swarm with access control by commands. */
describe("a swarm of three agents", { timeout: 400_000 }, () => {
  let folder = "";
  let net = "";
  let accessToken = "";
  const agents: RunningProgram[] = [];

  before(async () => {
    folder = scratchFolder("swarm");
    net = await freeLoopback();
    for (const number of [1, 2, 3]) agents.push(start(number));
    for (const number of [1, 2, 3]) await until(`agent ${number}`, async () => (await on(number, "node", "ls")).err.includes("not a swarm manager"));
  });

  after(async () => {
    for (const number of [1, 2, 3]) await on(number, "swarm", "leave", "--force"); // their processes would live on
    for (const agent of agents) await agent.kill();
    removeFolder(folder);
  });

  function start(number: number): RunningProgram {
    const address = `${net}.${number}`;
    const args = ["agent", `-node=n${number}`, `-data-dir=${join(folder, String(number))}`, `-bind=${address}`, `-client=${address}`, "-dns-port=-1"];
    return new RunningProgram({ command: PROGRAM, args: [...args, "-engine=none", "-enable-process-tasks"], logFile: join(folder, `log${number}`) });
  }

  /** Runs a command that asks this agent. */
  function on(number: number, ...argv: readonly string[]): Promise<Ended> {
    return new Promise((resolve) => {
      const child = spawn(PROGRAM, argv, { env: { ...process.env, KVORUM_HTTP_ADDR: `${net}.${number}:8500`, KVORUM_HTTP_TOKEN: accessToken } });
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

  const read = async (path: string): Promise<unknown> => (await fetch(`http://${net}.1:8500${path}`, { headers: { "X-Consul-Token": accessToken } })).json();

  async function good(number: number, ...argv: readonly string[]): Promise<string> {
    const { code, out, err } = await on(number, ...argv);
    assert.equal(code, 0, `${argv.join(" ")}: ${err}`);
    return out;
  }

  const nodes = async (format: string): Promise<readonly string[]> => (await good(1, "node", "ls", "--format", format)).trim().split("\n");
  const running = async (): Promise<readonly string[]> =>
    (await good(1, "service", "ps", "web", "--filter", "desired-state=running", "--format", "{{.Name}} {{.Node}} {{.CurrentState}}")).trim().split("\n");

  it("is founded by one and joined by two with their tokens", async () => {
    const begun = await good(1, "init", "--listen-addr", `${net}.1`);
    accessToken = /KVORUM_HTTP_TOKEN=(\S+)/.exec(begun)?.[1] ?? "";
    assert.deepEqual(await nodes("{{.Hostname}} {{.Status}}"), ["n1 Ready"]);
    const again = await on(1, "swarm", "init", "--listen-addr", `${net}.1`);
    assert.match(again.err, /This node is already part of a swarm/);

    const token = async (role: string): Promise<string> => (await good(1, "swarm", "join-token", "-q", role)).trim();
    assert.deepEqual(begun.match(/SWMTKN-\S+/g), [await token("manager"), await token("worker")]);
    const refused = await on(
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
      await good(2, "swarm", "join", "--listen-addr", `${net}.2`, "--token", await token("worker"), `${net}.1:2377`),
      "This node joined a swarm as a worker.\n",
    );
    assert.equal(
      await good(3, "swarm", "join", "--listen-addr", `${net}.3`, "--token", await token("manager"), `${net}.1:2377`),
      "This node joined a swarm as a manager.\n",
    );
    assert.deepEqual(await nodes("{{.Hostname}} {{.Status}}"), ["n1 Ready", "n2 Ready", "n3 Ready"]);

    await until(
      "the third one is reachable",
      async () => (await nodes("{{.Hostname}} {{.Status}} [{{.ManagerStatus}}]")).join() === "n1 Ready [Leader],n2 Ready [],n3 Ready [Reachable]",
    );
  });

  it("gives each node an access token of its own, and another one when the join token of its role is rotated", async () => {
    const tokens = async (): Promise<ReadonlyMap<string, string>> => {
      const all = (await read("/v1/acl/tokens")) as readonly AccessToken[];
      return new Map(all.flatMap(({ AccessorID: id, NodeIdentities: nodes = [] }) => nodes.map(({ NodeName }) => [NodeName, id] as const)));
    };
    await until("three tokens", async () => (await tokens()).size === 3);
    const before = await tokens();
    await good(1, "swarm", "join-token", "--rotate", "worker");
    await until("the worker has another one", async () => ![undefined, before.get("n2")].includes((await tokens()).get("n2")));
    assert.deepEqual([(await tokens()).get("n1"), (await tokens()).get("n3")], [before.get("n1"), before.get("n3")]);
  });

  it("gives each node a certificate of another authority, and loses no write meanwhile", async () => {
    const rotates = async (): Promise<boolean> => ((await read("/v1/engine/swarm")) as { readonly RootRotationInProgress: boolean }).RootRotationInProgress;
    const renewals = (): readonly number[] => agents.map((agent) => agent.log().split("after a CA rotation").length - 1);
    const before = await good(1, "swarm", "ca");
    let isOver = false;
    const writing = (async () => {
      const statuses = new Set<number>();
      const write = { method: "PUT", body: "x", headers: { "X-Consul-Token": accessToken } };
      while (!isOver) statuses.add((await fetch(`http://${net}.2:8500/v1/kv/a`, write)).status);
      return [...statuses];
    })();
    assert.notEqual(await good(1, "swarm", "ca", "--rotate"), before);
    // Once for the new authority, and once more to forget the old one.
    await until("all nodes have renewed theirs twice", async () => renewals().every((count) => count === 2) && !(await rotates()));
    isOver = true;
    assert.deepEqual(await writing, [200]);
  });

  it("spreads the tasks of a service, also when a worker is asked, and moves those of a node that was killed", async () => {
    await good(2, "service", "create", "-d", "--name", "web", "--replicas", "3", "process", "sleep", "1000");
    const allRun = async (): Promise<boolean> => (await running()).length === 3 && (await running()).every((line) => / Running /.test(line));
    await until("three tasks", allRun);
    assert.deepEqual((await running()).map((line) => line.split(" ")[1]).sort(), ["n1", "n2", "n3"]);

    await agents[1]?.kill();
    await until("none on the dead node", async () => (await running()).every((line) => !line.includes(" n2 ")) && (await allRun()));
    agents[1] = start(2);
    await until("it is back", async () => (await nodes("{{.Hostname}} {{.Status}}")).includes("n2 Ready"));
  });

  it("makes a manager a worker and a worker a manager, which stay the nodes that they are", async () => {
    const before = await nodes("{{.ID}} {{.Hostname}}");
    assert.equal(await good(1, "node", "demote", "n3"), "Manager n3 demoted in the swarm.\n");
    await until("n3 is a worker", async () => (await nodes("{{.Hostname}} {{.Status}} [{{.ManagerStatus}}]")).includes("n3 Ready []"));
    assert.equal(await good(1, "node", "promote", "n2"), "Node n2 promoted to a manager in the swarm.\n");
    await until("n2 is a manager", async () => (await nodes("{{.Hostname}} {{.Status}} [{{.ManagerStatus}}]")).includes("n2 Ready [Reachable]"));
    assert.deepEqual(await nodes("{{.ID}} {{.Hostname}}"), before);
  });

  it("answers on the published port of every node while tasks are scaled, updated, moved and killed", async () => {
    await good(1, "service", "create", "-d", "--name", "shop", "--publish", "8080:80", "--replicas", "3", "process", "node", "examples/hello-server.js");
    const shown = async (format: string): Promise<readonly string[]> =>
      (await good(1, "service", "ps", "shop", "--filter", "desired-state=running", "--format", format)).trim().split("\n");
    const allRun = async (count: number): Promise<boolean> => {
      const states = await shown("{{.CurrentState}}");
      return states.length === count && states.every((state) => state.startsWith("Running "));
    };
    await until("three tasks", () => allRun(3));
    for (const number of [1, 2, 3]) await until(`port of n${number}`, () => ask(`${net}.${number}`));

    using requests = new Requests([1, 2, 3].map((number) => `${net}.${number}`));
    await good(1, "service", "scale", "-d", "shop=5");
    await until("five tasks", () => allRun(5));
    await good(1, "service", "scale", "-d", "shop=2");
    await until("two tasks", () => allRun(2));
    const before = await shown("{{.ID}}");
    await good(1, "service", "update", "-d", "--env-add", "COLOR=blue", "shop");
    await until("new tasks", async () => (await allRun(2)) && (await shown("{{.ID}}")).every((id) => !before.includes(id)));
    const [place = ""] = await shown("{{.Node}}");
    await good(1, "node", "update", "--availability", "drain", place);
    await until("none on the drained node", async () => (await allRun(2)) && !(await shown("{{.Node}}")).includes(place));
    await good(1, "node", "update", "--availability", "active", place);
    assert.deepEqual(await requests.end(), []);

    const [victim = ""] = await shown("{{.ID}}");
    using later = new Requests([`${net}.1`, `${net}.2`]);
    const task = (await read(`/v1/engine/tasks/${victim}`)) as { readonly Status: { readonly ContainerStatus: { readonly PID: number } } };
    process.kill(task.Status.ContainerStatus.PID, "SIGKILL");
    await until("another task", async () => (await allRun(2)) && !(await shown("{{.ID}}")).includes(victim));
    const lost = await later.end();
    assert(lost.length <= 2, `only what was in flight may be lost: ${lost.join("; ")}`);
    await good(1, "service", "rm", "shop");
  });

  it("is left by a node, whose tasks move to the others", async () => {
    assert.equal(await good(3, "swarm", "leave"), "Node left the swarm.\n");
    await until("n3 is down", async () => (await nodes("{{.Hostname}} {{.Status}}")).includes("n3 Down"));
    await until("all tasks are elsewhere", async () => (await running()).length === 3 && (await running()).every((line) => / n[12] Running /.test(line)));
  });

  it("ends at once on a signal that comes while an agent changes its place", async () => {
    const agent = agents[2];
    assert(agent !== undefined);
    const lives = (): number => agent.log().split("gossip.lan: Stopped").length;
    const before = lives();
    const body = JSON.stringify({ ListenAddr: `${net}.3` });
    const founding = fetch(`http://${net}.3:8500/v1/engine/swarm/init`, { method: "POST", body }).catch(() => undefined); // it cannot be answered
    await until("it is between two lives", () => lives() > before, undefined, 5);
    assert.equal(await agent.terminate(10_000), 0);
    await founding;
  });
});

/** One request on a connection of its own. */
function ask(host: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const request = get({ host, port: 8080, agent: false, timeout: 20_000 }, (response) => {
      response.setEncoding("utf8").on("error", reject).on("data", resolve);
    });
    request.on("error", reject).on("timeout", () => request.destroy(new Error("no answer")));
  });
}

/** Requests to the published port of each host, one after the other, until they are ended. */
class Requests implements Disposable {
  readonly #failures: string[] = [];
  readonly #running: Promise<unknown>;
  #ended = false;

  constructor(hosts: readonly string[]) {
    this.#running = Promise.all(hosts.map((host) => this.#go(host)));
  }

  [Symbol.dispose](): void {
    this.#ended = true;
  }

  /** Those that failed. */
  async end(): Promise<readonly string[]> {
    this.#ended = true;
    await this.#running;
    return this.#failures;
  }

  async #go(host: string): Promise<void> {
    while (!this.#ended) {
      await ask(host).catch((error: unknown) => this.#failures.push(`${host}: ${String(error)}`));
      await sleep(5);
    }
  }
}
