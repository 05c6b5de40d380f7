import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { assertCanListen } from "../../../src/workloads/daemon/addresses.ts";
import { freeLoopback } from "../../support/addresses.ts";
import { verifyReplicas } from "../../support/final-verification.ts";
import { Machine } from "../../support/machine.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { until } from "../../support/until.ts";

describe("stopping the agent of a node that runs a task", { timeout: 240_000 }, () => {
  const directory = createTempDirectory("agent-restart");
  let manager: Machine;
  let worker: Machine;

  async function untilOutput(argv: readonly string[], expected: RegExp): Promise<void> {
    await until(`${argv.join(" ")} matches ${expected}`, async () =>
      expected.test(await manager.run(argv)),
    );
  }

  const untilWorkerIs = (state: string): Promise<void> =>
    untilOutput(["node", "ls", "--format", "{{.Hostname}} {{.Status}}"], new RegExp(`w1 ${state}`));
  const untilReplicas = (count: string): Promise<void> =>
    untilOutput(["service", "ls", "--format", "{{.Replicas}}"], new RegExp(`^${count}$`));
  const listTasks = (): Promise<string> =>
    manager.run(["service", "ps", "app", "--format", "{{.ID}} {{.Node}} {{.DesiredState}}"]);

  before(async () => {
    const network = await freeLoopback();
    manager = new Machine({
      name: "m1",
      address: `${network}.1`,
      directory: join(directory, "m1"),
    });
    worker = new Machine({ name: "w1", address: `${network}.2`, directory: join(directory, "w1") });
    await Promise.all([manager.start(), worker.start()]);
    await manager.run(["swarm", "init", "--restart-grace", "10m"]);
    await worker.join(manager, "worker");
    // The manager listens only on its `bind_addr`, so the port is free on other addresses.
    await assertCanListen(`${network}.9:2377`);
    await manager.run([
      "service",
      "create",
      "-d",
      "--name",
      "app",
      "--constraint",
      "node.role==worker",
      "process",
      "sleep",
      "300",
    ]);
    await untilReplicas("1/1");
  });

  after(async () => {
    try {
      await verifyReplicas([manager]);
    } finally {
      if (!worker.program.running) await worker.start();
      await worker.try(["swarm", "leave", "--force"]);
      await Promise.all([manager.kill(), worker.kill()]);
      removeDirectory(directory);
    }
  });

  it("keeps the task after SIGTERM even though gossip marks the node as failed", async () => {
    const tasks = await listTasks();
    await worker.stop();
    await untilWorkerIs("Unknown");
    await untilOutput(["members"], /w1 .* failed/);
    assert.match(await manager.run(["why", "w1"]), /restart grace period/);
    await worker.start();
    await untilWorkerIs("Ready");
    assert.equal(await listTasks(), tasks);
  });

  it("marks the node down without a grace period if it leaves just after a restart", async () => {
    assert.match(
      await (await fetch(`http://${manager.address}:8500/v1/engine/swarm`)).text(),
      /"kvorum.restart-grace":\s*"10m0s"/,
    );
    await worker.stop();
    await untilWorkerIs("Unknown");
    // The paused manager cannot admit the node before the request to leave arrives.
    manager.program.signal("SIGSTOP");
    await worker.start();
    const leaving = fetch(`http://${worker.address}:8500/v1/agent/leave`, { method: "PUT" });
    await worker.run(["members"]);
    manager.program.signal("SIGCONT");
    assert.equal((await leaving).status, 200);
    await untilWorkerIs("Down");
    await until("the agent has exited", () => !worker.program.running);
  });
});
