import assert from "node:assert/strict";
import { readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { LinuxCgroupManager } from "../../../src/lib/platform/process/cgroups.ts";
import type {
  ContainerSpec,
  LogLine,
  SecretRow,
  TaskLogOptions,
  TaskRow,
  TaskStatus,
} from "../../../src/model/workload/index.ts";
import { cannotRun } from "../../support/missing.ts";
import { createTempDirectory, isAlive, removeDirectory } from "../../support/processes.ts";
import { until } from "../../support/until.ts";
import { TestNode } from "../../unit/workloads/agent/tasks/node.ts";
import { FakeServers, task } from "../../unit/workloads/agent/tasks/servers.ts";

const MS = 1e6;

describe("process tasks", () => {
  const directory = createTempDirectory("tasks");
  after(() => removeDirectory(directory));

  /** Runs a test against a node with process tasks enabled, then removes all tasks. */
  const withNode = async (
    run: (servers: FakeServers, node: TestNode) => Promise<void>,
  ): Promise<void> => {
    const servers = new FakeServers();
    await using node = new TestNode(servers, { engine: undefined, directory, processes: true });
    try {
      await run(servers, node);
    } finally {
      await node.runner.removeAll();
    }
  };
  const script = (line: string, more: ContainerSpec = {}, row: Partial<TaskRow> = {}): TaskRow =>
    task({ Image: "process", Args: ["sh", "-c", line], ...more }, row);
  const getLogSize = ({ id }: TaskRow, name: string): number =>
    statSync(join(directory, "processes", id, name)).size;
  const readOutput = ({ id }: TaskRow): string =>
    readFileSync(join(directory, "processes", id, "output"), "utf8");

  it("starts and stops a process and leaves nothing behind", () =>
    withNode(async (servers, node) => {
      const one = script("echo at $PORT $A; sleep 1000 & sleep 1000", {
        Env: ["A={{.Task.Slot}}"],
      });
      servers.assign(one);
      const { pid, ports } = await servers.reached(one.id, "running");
      assert(isAlive(pid));
      assert.equal(node.registered.get(one.id)?.port, ports[0]?.PublishedPort);
      await until("the process has written output", () => readOutput(one) !== "");

      servers.setDesiredState(one.id, "shutdown");
      const { exitCode } = await servers.reached(one.id, "shutdown");
      assert.equal(exitCode, 143);
      assert(!isAlive(pid));
      assert.equal(node.registered.size, 0);
      assert.equal(readOutput(one), `at ${ports[0]?.PublishedPort} 1\n`);
    }));

  it("reports a specific error for each kind of failure", () =>
    withNode(async (servers) => {
      const runToEnd = async (one: TaskRow): Promise<readonly string[]> => {
        servers.assign(one);
        const { state, error } = await servers.ended(one.id);
        return [state, error];
      };
      const taken = createServer().listen(0);
      const address = taken.address();
      const port = typeof address === "object" && address !== null ? address.port : 0;
      const published = {
        ports: [{ Protocol: "tcp", TargetPort: 80, PublishedPort: port, PublishMode: "host" }],
      } as const;
      const file = { Name: "key", UID: "0", GID: "0", Mode: 0o400 };
      const failed = "starting process failed: ";
      try {
        const all = await Promise.all([
          runToEnd(script("exit 3")),
          runToEnd(script("exit 0")),
          runToEnd(task({ Image: "process" })),
          runToEnd(task({ Image: "process", Args: ["no-such-program"] })),
          runToEnd(task({ Image: "process", Args: ["./no-such-program"] })),
          runToEnd(script("exit 0", { Dir: "/no/such" })),
          runToEnd(script("exit 0", { User: "nobody-here" })),
          runToEnd(script("exit 0", { StopSignal: "SIGNOTHING" })),
          runToEnd(script("exit 0", {}, published)),
          runToEnd(
            script("exit 0", { Secrets: [{ SecretID: "gone", SecretName: "db-key", File: file }] }),
          ),
          runToEnd(task({ Image: "nginx" })),
        ]);
        assert.deepEqual(all, [
          ["failed", "task: non-zero exit (3)"],
          ["complete", ""],
          ["rejected", "No command specified: add one after the image name `process`"],
          ["failed", `${failed}exec: "no-such-program": executable file not found in $PATH`],
          ["failed", `${failed}exec: "./no-such-program": no such file or directory`],
          ["failed", `${failed}chdir /no/such: no such directory`],
          [
            "failed",
            `${failed}unable to find user nobody-here: no matching entries in passwd file`,
          ],
          ["rejected", "Invalid signal: SIGNOTHING"],
          ["failed", `${failed}port ${port} is already in use on this node`],
          ["failed", `${failed}unable to get secret from secret store: secret db-key not found`],
          [
            "rejected",
            "The agent is configured without a container engine; set engine to the address of one",
          ],
        ]);
      } finally {
        taken.close();
      }
    }));

  it("provides secrets as private files and removes them when the task ends", () =>
    withNode(async (servers) => {
      const secret: SecretRow = {
        ...{ id: "s1", createIndex: 1, modifyIndex: 1, createdAt: 0, updatedAt: 0 },
        spec: { Name: "key", Labels: {}, Data: Buffer.from("open sesame").toString("base64") },
      };
      servers.assigned = { ...servers.assigned, secrets: [secret] };
      const owner = String(process.getuid?.() ?? 0);
      const file = {
        Name: "../db/key",
        UID: owner,
        GID: String(process.getgid?.() ?? 0),
        Mode: 0o400,
      };
      const one = script(
        'cat "$SECRETS_DIR/db/key"; echo; echo "$SECRETS_DIR"; stat -c %a "$SECRETS_DIR/db/key"; sleep 1000',
        {
          Secrets: [{ SecretID: "s1", SecretName: "key", File: file }],
        },
      );
      servers.assign(one);
      await servers.reached(one.id, "running");
      const [content, secretsDir = "", mode] = await until(
        "the process has read the secret",
        () => {
          const lines = readOutput(one).split("\n");
          return lines.length === 4 && lines;
        },
      );
      assert.deepEqual([content, mode], ["open sesame", "400"]);
      servers.setDesiredState(one.id, "shutdown");
      await servers.reached(one.id, "shutdown");
      assert.throws(() => readFileSync(join(secretsDir, "db/key")), { code: "ENOENT" });
    }));

  it("reports running once healthy and stops the process when it becomes unhealthy", () =>
    withNode(async (servers, node) => {
      const healthFile = join(directory, "well");
      const check = {
        Test: ["CMD-SHELL", `cat ${healthFile}`],
        Interval: 50 * MS,
        Timeout: 60_000 * MS,
        Retries: 2,
        StartPeriod: 600_000 * MS,
      };
      const one = script("sleep 1000", { Healthcheck: check });
      servers.assign(one);
      await servers.reached(one.id, "starting");
      assert.equal(node.registered.size, 0);
      writeFileSync(healthFile, "");
      await servers.reached(one.id, "running");
      assert.equal(node.registered.size, 1);
      rmSync(healthFile);
      const { error } = await servers.ended(one.id);
      assert.match(
        error,
        /^task: non-zero exit \(143\): unhealthy: cat: .*well.*: No such file or directory$/,
      );
      assert.equal(node.registered.size, 0);

      const never = script("sleep 1000", {
        Healthcheck: { ...check, Test: ["CMD", "false"], StartPeriod: 0 },
      });
      servers.assign(never);
      assert.match((await servers.ended(never.id)).error, /unhealthy: exit code 1$/);
      assert.deepEqual(servers.states.get(never.id)?.includes("running"), false);
    }));

  it("retains process output and keeps the tail of long output", () =>
    withNode(async (servers, node) => {
      const ALL = { stdout: true, stderr: true, tail: -1, sinceMs: 0, untilMs: 0, follow: false };
      const readLines = async (
        { id }: TaskRow,
        options: Partial<TaskLogOptions> = {},
      ): Promise<readonly string[]> => {
        let lines: readonly LogLine[] = [];
        for (const { lines: some } of node.runner.logs(
          { taskId: id },
          { ...ALL, ...options },
          new AbortController().signal,
        ))
          for await (const part of some) lines = lines.concat(part);
        return lines.map(({ stream, text }) => `${stream} ${text.toString()}`);
      };
      const began = Date.now();
      const go = join(directory, "go");
      const talks = script(
        `echo one; until test -e ${go}; do sleep 0.05; done; echo two >&2; printf three`,
      );
      servers.assign(talks);
      await servers.reached(talks.id, "running");
      const followed = readLines(talks, { follow: true });
      await until("the first line is logged", async () => (await readLines(talks)).length === 1);
      const between = await until(
        "the clock has passed the first line's timestamp",
        () => Date.now() > began + 500 && Date.now(),
      );
      writeFileSync(go, "");
      await servers.ended(talks.id);
      const all = ["stdout one", "stderr two", "stdout three"];
      assert.deepEqual([...(await readLines(talks))].sort(), [...all].sort());
      assert.deepEqual([...(await followed)].sort(), [...all].sort());
      assert.deepEqual(await readLines(talks, { stderr: false }), ["stdout one", "stdout three"]);
      assert.deepEqual(await readLines(talks, { sinceMs: between, stdout: false }), ["stderr two"]);
      assert.deepEqual(await readLines(talks, { untilMs: began - 1 }), []);
      assert.equal((await readLines(talks, { tail: 1 })).length, 1);

      const long = script("seq 1000000; exec sleep 1000");
      servers.assign(long);
      await servers.reached(long.id, "running");
      await until("the last line is logged", async () => {
        assert.deepEqual(await readLines(long, { tail: 1 }), ["stdout 1000000"]);
        return true;
      });
      const before = await until("the log is rotated", () => getLogSize(long, "output.1"));
      assert(before <= 4 * 1024 * 1024, `${before} bytes`);
      const retained = (await readLines(long)).map((line) => Number(line.slice("stdout ".length)));
      assert.deepEqual(
        [retained.length, retained.at(-1)],
        [1_000_001 - (retained[0] ?? 0), 1_000_000],
      );
    }));

  it("adopts running processes after an agent restart", async () => {
    const servers = new FakeServers();
    const [one, dies] = [script("sleep 1000"), script("sleep 1000")];
    let running: TaskStatus | undefined;
    {
      await using _ = new TestNode(servers, { engine: undefined, directory, processes: true });
      for (const each of [one, dies]) servers.assign(each);
      running = await servers.reached(one.id, "running");
      await servers.reached(dies.id, "running");
    }
    assert(isAlive(running.pid));
    process.kill(servers.tasks.get(dies.id)?.status.pid ?? 0, "SIGKILL");
    await using node = new TestNode(servers, { engine: undefined, directory, processes: true });
    assert.equal((await servers.ended(dies.id)).error, "task: non-zero exit (137)");
    await until("the task is registered again", () => node.registered.has(one.id));
    assert.deepEqual(node.registered.get(one.id)?.port, running.ports[0]?.PublishedPort);
    assert.equal(servers.states.get(one.id)?.at(-1), "running");
    servers.forget(one.id);
    await until("the process has exited", () => !isAlive(running.pid));
    await node.runner.removeAll();
  });

  it("runs a process as another user and with resource limits", async (t) => {
    if (process.getuid?.() !== 0) {
      cannotRun(t, "root (processes as other users)");
      return;
    }
    if ((await new LinuxCgroupManager().checkLimits()) !== undefined)
      return cannotRun(t, "cgroups (limits of processes)");
    await withNode(async (servers) => {
      const limits = {
        Resources: { Limits: { MemoryBytes: 50 * 1024 * 1024, NanoCPUs: 5e8, Pids: 20 } },
        ForceUpdate: 0,
      };
      const one = script("id -u; id -g; echo $HOME; sleep 1000", { User: "nobody" });
      const big = task({
        Image: "process",
        Args: [process.execPath, "-e", "Buffer.alloc(2e8, 1)"],
        User: "65534",
      });
      for (const each of [one, big]) servers.assign({ ...each, spec: { ...each.spec, ...limits } });
      await until(
        "the process has printed its user",
        () => readOutput(one) === "65534\n65534\n/nonexistent\n",
      );
      const { error } = await servers.ended(big.id);
      assert.equal(error, "task: non-zero exit (137): out of memory");
    });
  });
});
