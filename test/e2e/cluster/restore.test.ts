import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { freeLoopback } from "../../support/addresses.ts";
import { verifyReplicas } from "../../support/final-verification.ts";
import { findUnlockKey, Machine } from "../../support/machine.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { until } from "../../support/until.ts";

describe("restoring a backup of a secure cluster onto new machines", { timeout: 340_000 }, () => {
  const directory = createTempDirectory("restore");
  const backup = join(directory, "backup.snap");
  const oldKeyFile = join(directory, "old.key");
  const machines: Machine[] = [];
  let network = "";
  let oldToken = "";
  let unlockKey = "";
  let [h1, h2, h3, worker] = machines as [Machine, Machine, Machine, Machine];

  async function startMachine(name: string): Promise<Machine> {
    const number = machines.length + 1;
    const machine = new Machine({
      name,
      address: `${network}.${number}`,
      directory: join(directory, String(number)),
    });
    machines.push(machine);
    await machine.start();
    return machine;
  }

  async function untilLines(argv: readonly string[], expected: readonly string[]): Promise<void> {
    await until(argv.join(" "), async () => {
      assert.deepEqual(await h1.lines(argv), expected);
      return true;
    });
  }

  const untilNodesReady = (): Promise<void> =>
    untilLines(
      ["node", "ls", "--format", "{{.Hostname}} {{.Status}}"],
      ["h1 Ready", "h2 Ready", "h3 Ready", "w1 Ready"],
    );

  async function untilTasksRunOn(service: string, nodes: readonly string[]): Promise<void> {
    const argv = [
      "service",
      "ps",
      service,
      "--filter",
      "desired-state=running",
      "--format",
      "{{.Node}} {{.CurrentState}}",
    ];
    await until(`${service} runs on ${nodes.join(", ")}`, async () => {
      const running = (await h1.lines(argv)).map((line) => line.replace(/ Running .*/, ""));
      assert.deepEqual(running, nodes);
      return true;
    });
  }

  before(async () => {
    network = await freeLoopback();
    const [old, oldWorker] = await Promise.all([startMachine("h1"), startMachine("w1")]);
    await old.init();
    const locked = await old.run(["swarm", "update", "--autolock", "--task-history-limit", "3"]);
    writeFileSync(oldKeyFile, findUnlockKey(locked));
    await oldWorker.join(old, "worker");
    oldToken = old.token;
    await old.run(["kv", "put", "greeting", "hello"]);
    await old.run(["secret", "create", "password", "-"], "hunter2");
    await old.run(["node", "update", "--label-add", "disk=ssd", "w1"]);
    await old.run([
      "service",
      "create",
      "--name",
      "web",
      "--replicas",
      "4",
      "process",
      "sleep",
      "600",
    ]);
    await old.run([
      "service",
      "create",
      "--name",
      "db",
      "--constraint",
      "node.labels.disk==ssd",
      "process",
      "sleep",
      "600",
    ]);
    await old.run(["snapshot", "save", backup]);
    await old.run(["service", "rm", "web", "db"]);
    for (const machine of [oldWorker, old]) await machine.run(["swarm", "leave", "--force"]);
    await Promise.all([old.kill(), oldWorker.kill()]);

    [h1, h2, h3, worker] = await Promise.all([
      startMachine("h1"),
      startMachine("h2"),
      startMachine("h3"),
      startMachine("w1"),
    ]);
    await h1.init();
    unlockKey = findUnlockKey(await h1.run(["swarm", "update", "--autolock"]));
    await h2.join(h1, "manager");
    await h3.join(h1, "manager");
    await worker.join(h1, "worker");
    await untilNodesReady();
  });

  after(async () => {
    try {
      await verifyReplicas(machines);
    } finally {
      // Make each agent leave the swarm, because its process tasks would otherwise keep running after
      // it is killed.
      await h1?.try(["service", "rm", "web", "db"]);
      for (const machine of machines.toReversed())
        if (machine.program.running) await machine.try(["swarm", "leave", "--force"]);
      await Promise.all(machines.map((machine) => machine.kill()));
      removeDirectory(directory);
    }
  });

  it("restores the data and the old tokens, and keeps the token used for the restore valid", async () => {
    await h2.run(["snapshot", "restore", `-key-file=${oldKeyFile}`, backup]);
    assert.equal(await worker.run(["kv", "get", "greeting"]), "hello");
    for (const machine of machines) machine.token = oldToken;
    assert.equal(await worker.run(["kv", "get", "greeting"]), "hello");
    assert.equal(await h1.run(["secret", "ls", "--format", "{{.Name}}"]), "password");
    assert.equal(await h1.run(["swarm", "unlock-key", "-q"]), unlockKey);
  });

  it("lists only the new nodes, and spreads the tasks over them", async () => {
    await untilNodesReady();
    await untilTasksRunOn("web", ["h1", "h2", "h3", "w1"]);
    await untilTasksRunOn("db", ["w1"]);
    await untilLines(
      ["service", "ls", "--format", "{{.Name}} {{.Replicas}}"],
      ["db 1/1", "web 4/4"],
    );
  });

  it("keeps working after all agents restart", async () => {
    const all = [h1, h2, h3, worker];
    await Promise.all(all.map((machine) => machine.kill()));
    await Promise.all(all.map((machine) => machine.start()));
    for (const manager of [h1, h2, h3]) await manager.run(["swarm", "unlock"], unlockKey);
    await until("the worker can write", () => worker.run(["kv", "put", "after", "restart"]));
    await untilNodesReady();
    await h1.run(["service", "scale", "--detach", "db=2"]);
    await untilTasksRunOn("db", ["w1", "w1"]);
    // This checks that node tokens still work, because each agent registers tasks with its own
    // token.
    await untilLines(["catalog", "services", "-node=w1"], ["db", "web"]);
  });
});
