import assert from "node:assert/strict";
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import type { ContainerSpec } from "../../../src/model/workload/index.ts";
import { TaskRecordStore } from "../../../src/workloads/agent/tasks/supervisor/record.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { sleep, until } from "../../support/until.ts";
import { TestNode } from "../../unit/workloads/agent/tasks/node.ts";
import { FakeServers } from "../../unit/workloads/agent/tasks/servers.ts";
import {
  dataRow,
  IDLE_SCRIPT,
  quickProbe,
  readLogs,
  supervisedTask,
  untilContainer,
  untilStatus,
} from "../../unit/workloads/agent/tasks/supervised.ts";

/** A node that runs process tasks in a temporary directory. */
class Fixture implements AsyncDisposable {
  readonly directory = createTempDirectory("supervised");
  readonly servers = new FakeServers();
  node = this.#start();

  script(Name: string, script: string, more: ContainerSpec = {}): ContainerSpec {
    return { Name, Image: "process", Args: ["sh", "-c", script], Dir: this.directory, ...more };
  }

  path(name: string): string {
    return join(this.directory, name);
  }

  async restartAgent(): Promise<void> {
    await this.node[Symbol.asyncDispose]();
    this.node = this.#start();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.node.runner.removeAll();
    await this.node[Symbol.asyncDispose]();
    removeDirectory(this.directory);
  }

  #start(): TestNode {
    return new TestNode(this.servers, {
      engine: undefined,
      directory: this.directory,
      processes: true,
    });
  }
}

const exists = (name: string) => quickProbe({ Exec: { Command: ["test", "-e", name] } });

describe("supervised process tasks", { timeout: 300_000 }, () => {
  it("start init containers in order, and stop background containers last", async () => {
    await using fixture = new Fixture();
    const { servers } = fixture;
    const helper =
      "trap 'echo helper-stop >>order; exit' TERM; echo helper >>order; : >up; sleep 1000 & wait";
    const task = supervisedTask({
      ContainerRestart: "never",
      InitContainers: [
        fixture.script("first", "echo first >>order"),
        {
          ...fixture.script("helper", helper, { Probes: { Startup: exists("up") } }),
          Background: true,
        },
      ],
      ContainerSpec: fixture.script("main", "echo main >>order; : >done"),
      Sidecars: [
        fixture.script("side", "until [ -e done ]; do sleep 0.1; done; echo side >>order"),
      ],
    });
    servers.assign(task);
    const { state, containers = [] } = await servers.ended(task.id);
    assert.equal(state, "complete");
    assert.deepEqual(
      containers.map((container) => container.state),
      Array(4).fill("exited"),
    );
    assert.equal(
      readFileSync(fixture.path("order"), "utf8"),
      "first\nhelper\nmain\nside\nhelper-stop\n",
    );
  });

  it("fail without starting the main container if an init container fails permanently", async () => {
    await using fixture = new Fixture();
    const task = supervisedTask({
      ContainerRestart: "never",
      InitContainers: [fixture.script("first", "exit 3")],
      ContainerSpec: fixture.script("main", IDLE_SCRIPT),
    });
    fixture.servers.assign(task);
    const { state, exitCode, containers } = await fixture.servers.ended(task.id);
    assert.deepEqual([state, exitCode, containers?.[1]?.state], ["failed", 3, "waiting"]);
  });

  it("fail at their deadline, although they would restart", async () => {
    await using fixture = new Fixture();
    const ContainerSpec = fixture.script("main", IDLE_SCRIPT);
    const task = supervisedTask({ ActiveDeadline: 1e9, ContainerSpec });
    fixture.servers.assign(task);
    const { state, error } = await fixture.servers.ended(task.id);
    assert.equal(state, "failed");
    assert.match(error, /longer than its deadline/);
  });

  it("are killed sooner if their grace period is shortened while they stop", async () => {
    await using fixture = new Fixture();
    const { servers } = fixture;
    const script = "trap ': >stopping' TERM; : >up; while :; do sleep 1 & wait; done";
    const task = supervisedTask({
      ContainerSpec: fixture.script("main", script, { StopGracePeriod: 3600e9 }),
    });
    servers.assign(task);
    await until("the process has started", () => existsSync(fixture.path("up")));
    servers.setDesiredState(task.id, "shutdown");
    await until("the process has its signal", () => existsSync(fixture.path("stopping")));
    servers.assign({ ...(servers.tasks.get(task.id) ?? task), stopGraceMs: 1000 });
    assert.equal((await servers.ended(task.id)).state, "shutdown");
  });

  it("restart in place with backoff, and keep their restart count and logs across an agent restart", async () => {
    await using fixture = new Fixture();
    const { servers } = fixture;
    const task = supervisedTask({
      ContainerSpec: fixture.script("main", "echo >>runs; wc -l <runs; exit 7"),
    });
    servers.assign(task);
    const waiting = await untilContainer(servers, task, ({ reason }) => reason === "backoff");
    assert.deepEqual([waiting?.restarts, waiting?.lastExit?.code], [1, 7]);
    assert.deepEqual(await readLogs(fixture.node, task, { previous: true }), ["2"]);
    await fixture.restartAgent();
    await untilContainer(
      servers,
      task,
      ({ restarts, reason }) => restarts === 2 && reason === "backoff",
    );
    assert.deepEqual(await readLogs(fixture.node, task), ["3"]);
    assert.equal(servers.tasks.get(task.id)?.status.state, "running");
  });

  it("report readiness in the task status and the catalog, and stay ready across an agent restart", async (t) => {
    // With a slow disk, the agent stops while it is still saving the readiness.
    const { write } = TaskRecordStore.prototype;
    async function writeSlowly(this: TaskRecordStore, ...args: Parameters<typeof write>) {
      if (args[1].containers.some(({ status }) => status.ready)) await sleep(2_000);
      return write.apply(this, args);
    }
    t.mock.method(TaskRecordStore.prototype, "write", writeSlowly);
    await using fixture = new Fixture();
    const { servers } = fixture;
    // The server is slow too, so that the first probe after the restart cannot hide a wrong status.
    const server = `require("http").createServer((_, response) => {
      response.writeHead(require("fs").existsSync("ok") ? 200 : 503);
      setTimeout(() => response.end(), 500);
    }).listen(process.argv[1])`;
    const task = supervisedTask({
      ContainerSpec: fixture.script("main", "", {
        Args: [process.execPath, "-e", server, "$(PORT)"],
        Expansion: "variables",
        Ports: [{ Name: "http", Port: 80, Protocol: "tcp" }],
        Probes: {
          Startup: { ...quickProbe({ Tcp: { Port: 80 } }), FailureThreshold: 1000 },
          Readiness: quickProbe({ Http: { Port: "http", Path: "/" } }),
        },
      }),
    });
    servers.assign(task);
    await untilContainer(
      servers,
      task,
      ({ message }) => message === "readiness probe failed: HTTP status 503",
    );
    assert.equal(fixture.node.registered.get(task.id)?.isReady, false);
    writeFileSync(fixture.path("ok"), "");
    const { pid, ports } = await untilStatus(servers, task, ({ ready }) => ready === true);
    assert.equal(fixture.node.registered.get(task.id)?.port, ports[0]?.PublishedPort);
    await fixture.restartAgent();
    const adopted = await until("the task is registered", () =>
      fixture.node.registered.get(task.id),
    );
    assert.equal(adopted.isReady, true);
    rmSync(fixture.path("ok"));
    const after = await untilStatus(servers, task, ({ ready }) => ready === false);
    assert.deepEqual([after.pid, after.containers?.[0]?.restarts], [pid, 0]);
  });

  it("run hooks, and restart a process whose liveness probe fails", async () => {
    await using fixture = new Fixture();
    const { servers } = fixture;
    const hook = (script: string) => [{ Exec: { Command: ["sh", "-c", script] } }];
    const task = supervisedTask({
      ContainerSpec: fixture.script("main", IDLE_SCRIPT, {
        Hooks: { PostStart: hook(": >alive"), PreStop: hook("echo stop >>stops") },
        Probes: { Liveness: exists("alive") },
      }),
    });
    servers.assign(task);
    await untilStatus(servers, task, ({ ready }) => ready === true);
    rmSync(fixture.path("alive"));
    const again = await untilContainer(
      servers,
      task,
      ({ restarts, ready }) => restarts === 1 && ready,
    );
    assert.equal(again?.lastExit?.message, "liveness probe failed: exit code 1");
    servers.setDesiredState(task.id, "shutdown");
    await servers.reached(task.id, "shutdown");
    assert.equal(readFileSync(fixture.path("stops"), "utf8"), "stop\nstop\n");
  });

  it("wait for a missing secret, then resolve variables in order", async () => {
    await using fixture = new Fixture();
    const { servers } = fixture;
    const task = supervisedTask({
      ContainerRestart: "on-failure",
      Instance: { Prefix: "db", Suffix: "ordinal" },
      ContainerSpec: fixture.script("main", "echo $URL $HOSTNAME '$$(NODE) $(OTHER)'", {
        Expansion: "variables",
        EnvSources: [
          { Name: "DB_", Data: { Kind: "secret", Name: "login" } },
          { Name: "NONE", Data: { Kind: "config", Name: "absent", Optional: true }, Key: "a" },
          { Name: "NODE", Field: "node-name" },
          { Name: "URL", Value: "$(DB_word)@$(NODE)" },
        ],
      }),
    });
    servers.assign(task);
    const waiting = await untilContainer(
      servers,
      task,
      ({ reason }) => reason === "invalid-config",
    );
    assert.equal(waiting?.message, 'secret "login" not found');
    servers.provide({ secrets: [dataRow("login", { word: "open" })] });
    await servers.reached(task.id, "complete");
    assert.deepEqual(await readLogs(fixture.node, task), ["open@node-1 db-0 $(NODE) $(OTHER)"]);
  });

  it("are rejected with an error that names the option that processes do not support", async () => {
    await using fixture = new Fixture();
    const task = supervisedTask({
      ContainerSpec: fixture.script("main", IDLE_SCRIPT),
      Sidecars: [fixture.script("side", IDLE_SCRIPT, { ReadOnly: true })],
    });
    fixture.servers.assign(task);
    const { error } = await fixture.servers.reached(task.id, "rejected");
    assert.equal(error, "a process does not support --read-only");
  });
});
