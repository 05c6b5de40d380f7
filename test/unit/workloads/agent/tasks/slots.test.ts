import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import type { TaskRow } from "../../../../../src/model/workload/index.ts";
import { createTempDirectory, removeDirectory } from "../../../../support/processes.ts";
import { until } from "../../../../support/until.ts";
import { TestNode } from "./node.ts";
import { FakeServers, task } from "./servers.ts";

const SUCCESSIONS: Readonly<
  Record<string, (servers: FakeServers, old: TaskRow, next: TaskRow) => void>
> = {
  "a restore has erased": (servers, old, next) => {
    servers.forget(old.id);
    servers.assign(next);
  },
  "has ended according to a restore": (servers, old, next) => {
    servers.restore([
      { ...old, desiredState: "shutdown", status: { ...old.status, state: "shutdown" } },
      next,
    ]);
  },
  "has yet to start according to a restore": (servers, old, next) => {
    servers.restore([{ ...old, desiredState: "ready" }, next]);
  },
  "belongs to a removed service of the same name": (servers, old, next) => {
    servers.setDesiredState(old.id, "remove");
    servers.assign({ ...next, serviceId: "recreated" });
  },
};

describe("the task runner", () => {
  const directory = createTempDirectory("slots");
  after(() => removeDirectory(directory));

  for (const [number, [name, replace]] of Object.entries(SUCCESSIONS).entries()) {
    it(`waits for the previous task to exit when that task ${name} [slow]`, async () => {
      const log = join(directory, `log${number}`);
      const readLog = (): string[] =>
        existsSync(log) ? readFileSync(log, "utf8").trim().split("\n") : [];
      const script = (line: string): TaskRow =>
        task({ Image: "process", Args: ["sh", "-c", line], Env: [`LOG=${log}`] });
      const servers = new FakeServers();
      await using node = new TestNode(servers, {
        engine: undefined,
        directory: join(directory, String(number)),
        processes: true,
      });
      try {
        const old = script(
          'trap \'trap "" TERM; sleep 0.5; echo end >>"$LOG"; exit\' TERM; echo old >>"$LOG"; sleep 1000 & wait',
        );
        servers.assign(old);
        await servers.reached(old.id, "running");
        await until("the old task has started", () => readLog().includes("old"));
        replace(servers, old, script('echo new >>"$LOG"; exec sleep 1000'));
        await until("both tasks have written", () => readLog().length === 3);
        assert.deepEqual(readLog(), ["old", "end", "new"]);
      } finally {
        await node.runner.removeAll();
      }
    });
  }

  it("leaves its tasks to the next runner as soon as it begins to close [slow]", async () => {
    const options = { engine: undefined, directory: join(directory, "closing"), processes: true };
    const [oldServers, servers] = [new FakeServers(), new FakeServers()];
    await using old = new TestNode(oldServers, options);
    const web = task({ Image: "process", Args: ["sleep", "1000"] });
    oldServers.assign(web);
    const status = await oldServers.reached(web.id, "running");
    let finishClosing = (): void => undefined;
    old.scope.defer(() => new Promise<void>((resolve) => (finishClosing = resolve)));
    void old[Symbol.asyncDispose]();
    servers.assign({ ...web, status });
    await using next = new TestNode(servers, options);
    try {
      await until("the next runner has the task", () => next.registered.has(web.id));
      process.kill(status.pid);
      await servers.reached(web.id, "failed");
      assert.ok(old.registered.has(web.id), "the old runner has acted on the exit");
    } finally {
      finishClosing();
      await next.runner.removeAll();
    }
  });

  it("announces a task's ports from its start until its end, without new assignments [slow]", async () => {
    const servers = new FakeServers();
    await using node = new TestNode(servers, {
      engine: undefined,
      directory: join(directory, "ports"),
      processes: true,
    });
    const ports = [{ Protocol: "tcp", TargetPort: 80, PublishedPort: 8080 }] as const;
    try {
      for (const ending of ["exit", "removal"]) {
        const web = task({ Image: "process", Args: ["sleep", "1000"] }, { ports });
        servers.assign(web);
        const status = await servers.reached(web.id, "running");
        assert.deepEqual(node.openPorts, [status.ports[0]?.PublishedPort]);
        if (ending === "exit") process.kill(status.pid);
        else servers.forget(web.id);
        await until(`the ${ending} releases the port`, () => node.openPorts.length === 0);
      }
    } finally {
      await node.runner.removeAll();
    }
  });
});
