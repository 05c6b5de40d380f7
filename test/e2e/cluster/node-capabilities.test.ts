import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { freeLoopback } from "../../support/addresses.ts";
import { verifyReplicas } from "../../support/final-verification.ts";
import { Machine } from "../../support/machine.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { until } from "../../support/until.ts";
import { MockEngine } from "../../unit/workloads/agent/tasks/mock-engine.ts";

describe("agents without a usable engine", { timeout: 300_000 }, () => {
  const directory = createTempDirectory("caps");
  const machines: Machine[] = [];
  let network = "";
  let manager: Machine;

  async function startMachine(
    name: string,
    settings: Machine["settings"],
    env: Readonly<Record<string, string>> = {},
  ): Promise<Machine> {
    const machine = new Machine({
      name,
      address: `${network}.${machines.length + 1}`,
      directory: join(directory, name),
      env,
    });
    machines.push(machine);
    machine.settings = settings;
    await machine.start();
    return machine;
  }

  /** Creates a single-process service on a node and returns the PID. */
  async function runProcess(name: string, { name: node }: Machine): Promise<number> {
    const pidFile = join(directory, `${name}.pid`);
    const command = ["process", "sh", "-c", `echo $$ > ${pidFile}; exec sleep 600`];
    await manager.run([
      "service",
      "create",
      "-d",
      "--name",
      name,
      "--constraint",
      `node.hostname==${node}`,
      ...command,
    ]);
    await until(`${name} runs`, async () =>
      (await manager.run(["service", "ps", name])).includes("Running "),
    );
    return until(
      `${name} has written its PID`,
      () => Number(readFileSync(pidFile, "utf8")) || undefined,
    );
  }

  async function callAgent(method: string, path: string, body?: object): Promise<string> {
    const headers = { Connection: "close", "X-Consul-Token": manager.token };
    const response = await fetch(`http://${manager.address}:8500/v1/${path}`, {
      method,
      headers,
      body: body === undefined ? null : JSON.stringify(body),
    });
    assert.equal(response.status, 200);
    return response.text();
  }
  const localServices = async (): Promise<readonly string[]> =>
    Object.keys(JSON.parse(await callAgent("GET", "agent/services"))).sort();

  before(async () => {
    network = await freeLoopback();
    manager = await startMachine("h1", { engine: `unix://${directory}/engine.sock` });
    await manager.init();
  });
  after(async () => {
    try {
      await verifyReplicas(machines);
    } finally {
      await Promise.all(
        machines.map((machine) =>
          machine.try(["swarm", "leave", "--force"]).catch(() => undefined),
        ),
      );
      await Promise.all(machines.map((machine) => machine.kill()));
      removeDirectory(directory);
    }
  });

  it("reports why container tasks are pending and starts them once the engine is available", async () => {
    const common = ["service", "create", "--update-monitor", "1ms"];
    const service = manager.run([...common, "--name", "web", "--replicas", "5", "app"]);
    const job = manager.run([
      "service",
      "create",
      "--name",
      "job",
      "--mode",
      "replicated-job",
      "app",
    ]);
    const reason = /There is no Docker Engine at \S+engine\.sock/;
    await until("service ps shows the reason", async () =>
      reason.test(await manager.run(["service", "ps", "--no-trunc", "web"])),
    );
    assert.match(
      await manager.run(["node", "ls"]),
      /UNAVAILABLE\n.*h1 +Ready .*containers \(There is no Docker Engine/,
    );
    assert.match(
      await manager.run(["node", "ls", "--format", "json"]),
      /"Unavailable":"containers \(There is no Docker Engine/,
    );
    const [, state, merged, remedy, ...rest] = (await manager.run(["why", "web"])).split("\n");
    assert.equal(state, "  State: failing");
    assert.match(merged ?? "", /^ {2}web\.1, web\.2, web\.3, … \(5 tasks\) {2}Waits for a node/);
    assert.match(remedy ?? "", /Enable containers on h1: There is no Docker Engine/);
    assert.deepEqual(rest, []);
    await runProcess("plain", manager);

    await using engine = await MockEngine.start(directory);
    assert.match(await service, reason);
    const name = await until(
      "the job runs",
      () =>
        [...engine.containers].find(
          ([one, { state }]) => one.startsWith("job.") && state === "running",
        )?.[0],
    );
    engine.exit(name, 0);
    assert.match(await job, reason);
    await manager.run(["service", "rm", "web", "job", "plain"]);
    await until("the containers are removed", () => engine.containers.size === 0);
  });

  for (const isLegacy of [false, true]) {
    it(`deregisters dead tasks but keeps user-registered services after ${isLegacy ? "an upgrade" : "a restart"}`, async () => {
      await until("earlier tasks are gone", async () => (await localServices()).length === 0);
      const pid = await runProcess(`db-${isLegacy}`, manager);
      const [taskId] = await localServices();
      const users = [{ ID: "billing", Meta: { "service-id": "42", slot: "1" } }];
      if (!isLegacy)
        users.push({ ID: "a".repeat(25), Meta: { "service-id": "b".repeat(25), slot: "1" } });
      for (const user of users)
        await callAgent("PUT", "agent/service/register", { Name: "billing", ...user });
      await manager.stop();
      process.kill(pid, "SIGKILL");
      if (isLegacy) dropRegistrationOwners(manager);
      await manager.start();
      await until("only the replacement task is registered", async () => {
        const ids = await localServices();
        return !ids.includes(taskId ?? "") && ids.length === users.length + 1;
      });

      for (const { ID } of users) {
        assert.ok((await localServices()).includes(ID));
        await callAgent("PUT", `agent/service/deregister/${ID}`);
      }
      await manager.run(["service", "rm", `db-${isLegacy}`]);
    });
  }

  for (const isStopped of [false, true]) {
    it(`stops the tasks of a node that is removed while its agent is ${isStopped ? "stopped" : "running"}`, async () => {
      const name = isStopped ? "w2" : "w1";
      const worker = await startMachine(
        name,
        { engine_api: `unix://${directory}/${name}.sock` },
        { DOCKER_HOST: "ssh://user@host.invalid" },
      );
      await worker.join(manager, "worker");
      const pid = await runProcess(`on-${name}`, worker);
      if (isStopped) await worker.kill();
      await manager.run(["node", "rm", "--force", name]);
      if (isStopped) await worker.start();
      await until("the process has ended", () => !isAlive(pid));
    });
  }
});

/** Rewrites the stored registrations in the legacy format, which has no owner field. */
function dropRegistrationOwners({ dataDir }: Machine): void {
  for (const name of readdirSync(join(dataDir, "services"))) {
    const path = join(dataDir, "services", name);
    const { Task, ...legacy } = JSON.parse(readFileSync(path, "utf8")) as Record<string, unknown>;
    assert.equal(typeof Task, "boolean");
    writeFileSync(path, JSON.stringify(legacy));
  }
}

function isAlive(pid: number): boolean {
  try {
    return !/^State:\s+Z/m.test(readFileSync(`/proc/${pid}/status`, "utf8"));
  } catch {
    return false;
  }
}
