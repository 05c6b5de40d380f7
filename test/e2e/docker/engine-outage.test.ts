import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it, type TestContext } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { Network } from "../../support/network.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";
import { buildBusyboxArchive, missingForEngine } from "./daemon.ts";
import { Host } from "./host.ts";

const missing = missingForEngine();
const IDLE = ["busybox:1", "sh", "-c", "trap 'exit 0' TERM; sleep 1000 & wait"];

describe("a worker with a real engine", { timeout: 400_000 }, () => {
  const directory = createTempDirectory("o");
  let network: Network | undefined;
  let isFrozen = false;
  let hosts: readonly Host[] = [];
  let [manager, worker] = hosts as [Host, Host];

  const kvorum = (...args: readonly string[]): Promise<string> =>
    manager.command("env", `KVORUM_HTTP_ADDR=${manager.address}:8500`, PROGRAM, ...args);
  const containers = async (host: Host, service: string): Promise<readonly string[]> =>
    (await host.engine("ps", "-q", "--filter", `label=com.docker.swarm.service.name=${service}`))
      .split("\n")
      .filter((id) => id !== "");
  const createService = (name: string, ...flags: readonly string[]): Promise<string> =>
    manager.docker(
      "service",
      "create",
      "-d",
      "--no-resolve-image",
      "--name",
      name,
      ...flags,
      ...IDLE,
    );
  const catalogNodes = async (service: string): Promise<string> =>
    (await kvorum("catalog", "nodes", `-service=${service}`)).match(/^h\d/gm)?.join() ?? "";

  async function joinWorker(): Promise<void> {
    const token = await manager.docker("swarm", "join-token", "-q", "worker");
    await worker.docker(
      "swarm",
      "join",
      "--listen-addr",
      worker.address,
      "--token",
      token,
      `${manager.address}:2377`,
    );
  }

  function engineTest(title: string, run: () => Promise<void>): void {
    it(title, async (t: TestContext) =>
      missing === undefined ? run() : cannotRun(t, `${missing} (engine outages)`),
    );
  }

  before(async () => {
    if (missing !== undefined) return;
    network = new Network(2);
    hosts = network.hosts.map(
      (host, at) =>
        new Host({ ...host, name: `h${at + 1}`, directory: join(directory, String(at + 1)) }),
    );
    [manager, worker] = hosts as [Host, Host];
    const image = join(directory, "busybox.tar");
    await buildBusyboxArchive(image);
    await Promise.all(
      hosts.map((host) => host.start().then(() => host.engine("import", image, "busybox:1"))),
    );
    await manager.docker("swarm", "init", "--listen-addr", manager.address);
    await joinWorker();
    await createService("all", "--mode", "global");
    await until(
      "the global service is registered",
      async () => (await catalogNodes("all")) === "h1,h2",
    );
  });
  after(async () => {
    if (isFrozen) worker.signalEngine("SIGCONT");
    await Promise.all(hosts.map((host) => host[Symbol.asyncDispose]()));
    network?.[Symbol.dispose]();
    removeDirectory(directory);
  });

  engineTest(
    "gets no new tasks and leaves the catalog while the engine hangs, then recovers",
    async () => {
      const survivors = await containers(worker, "all");
      worker.signalEngine("SIGSTOP");
      isFrozen = true;
      await createService("web", "--replicas", "2");
      await until(
        "both replicas run on the manager",
        async () => (await containers(manager, "web")).length === 2,
      );
      await until("node ls shows the reason", async () =>
        /h2 +Ready .*is not responding/.test(await kvorum("node", "ls")),
      );
      await until(
        "the worker's task has left the catalog",
        async () => (await catalogNodes("all")) === "h1",
      );
      assert.equal(await worker.docker("info", "--format", "{{.Swarm.LocalNodeState}}"), "active");

      worker.signalEngine("SIGCONT");
      isFrozen = false;
      await until(
        "the worker's task is back in the catalog",
        async () => (await catalogNodes("all")) === "h1,h2",
      );
      assert.deepEqual(
        [await containers(worker, "all"), await containers(worker, "web")],
        [survivors, []],
      );
    },
  );

  engineTest("stops cleanly while the engine hangs, and adopts its containers again", async () => {
    const survivors = await containers(worker, "all");
    worker.signalEngine("SIGSTOP");
    isFrozen = true;
    assert.equal(await worker.stopAgentWithStatus(), 0);
    worker.signalEngine("SIGCONT");
    isFrozen = false;
    await worker.startAgent();
    await until(
      "the worker's task is in the catalog",
      async () => (await catalogNodes("all")) === "h1,h2",
    );
    assert.deepEqual(await containers(worker, "all"), survivors);
  });

  engineTest("removes its former containers after its data directory was emptied", async () => {
    const [former = ""] = await containers(worker, "all");
    await worker.stopAgent();
    rmSync(join(directory, "2", "k"), { recursive: true });
    await manager.docker("node", "rm", "--force", "h2");
    await worker.startAgent();
    await joinWorker();
    await until("only the new task runs", async () => {
      const running = await containers(worker, "all");
      return running.length === 1 && !running.includes(former);
    });
  });
});
