import assert from "node:assert/strict";
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { buffer, text } from "node:stream/consumers";
import { after, before, describe, it } from "node:test";
import { Client } from "../../../src/api/client/index.ts";
import type { StreamRequest } from "../../../src/model/workload/index.ts";
import { openHttpStream } from "../../../src/workloads/cli/docker/stream-api.ts";
import { Cluster } from "../../support/cluster.ts";
import { PROGRAM } from "../../support/programs.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";

const ROOT = "0f6f4c3e-6d5b-4a39-9c1e-3b7a52d8e901";
/**
 * A TCP server script that echoes its input in upper case after the client half-closes the
 * connection.
 */
const SERVER = `require("node:net").createServer({ allowHalfOpen: true }, (socket) => {
  let input = "";
  socket.on("data", (data) => (input += data)).on("end", () => socket.end(input.toUpperCase()));
}).listen(process.env.PORT, "127.0.0.1", () => console.log(process.pid))`;
const LOG_OPTIONS = { stdout: true, stderr: true, tail: -1, sinceMs: 0, untilMs: 0, follow: false };
const LOGS = { kind: "logs", options: LOG_OPTIONS, timestamps: false } as const;
const EXEC = { kind: "exec", command: ["true"], stdin: false, tty: false } as const;

describe("streams to a task on another node", { timeout: 300_000 }, () => {
  let cluster: Cluster;
  /** The follower that clients use. The task runs on the other follower. */
  let entry: ServerProcess;
  let taskId = "";
  let taskPid = 0;

  async function manage<T>(method: "GET" | "PUT" | "POST", path: string, body?: object) {
    const options = body === undefined ? {} : { body: JSON.stringify(body) };
    const response = await entry.api.request(method, `/v1/${path}`, options);
    assert(response.status < 300, response.body.toString());
    return JSON.parse(response.body.toString()) as T;
  }

  function startExec(...args: string[]): ChildProcessWithoutNullStreams {
    const env = { CONSUL_HTTP_ADDR: `${entry.address}:8500`, CONSUL_HTTP_TOKEN: ROOT };
    return spawn(PROGRAM, ["service", "exec", ...args], {
      env: { ...process.env, NODE_OPTIONS: "", ...env },
    });
  }

  async function exec(args: readonly string[], input = Buffer.alloc(0)) {
    const child = startExec(...args);
    child.stdin.end(input);
    const [stdout, stderr] = [buffer(child.stdout), text(child.stderr)];
    const [code] = await once(child, "close");
    return { code, stdout: await stdout, stderr: await stderr };
  }

  async function run(request: Omit<StreamRequest, "taskId">, token = ROOT): Promise<string> {
    using client = new Client({ address: `${entry.address}:8500`, token });
    const stream = await openHttpStream(client, { taskId, ...request });
    await stream.send([{ kind: "data", data: Buffer.from("ping") }, { kind: "end" }]);
    let output = "";
    await stream.readOutput(async (frame) => {
      if (frame.kind === "data") output += Buffer.from(frame.data).toString();
    });
    await stream.close();
    return output;
  }

  before(async () => {
    const acl = { enabled: true, default_policy: "deny", tokens: { master: ROOT, agent: ROOT } };
    const config = { acl, bootstrap_expect: 3, enable_process_tasks: true, engine: "none" };
    cluster = await Cluster.plan({ servers: 3, config });
    for (const server of cluster.servers) {
      server.api.token = ROOT;
      server.start(cluster.servers.map(({ address }) => `-retry-join=${address}`));
    }
    const [first, second] = await cluster.followers();
    assert(first !== undefined && second !== undefined);
    entry = first;
    const TaskTemplate = {
      Namespace: "shop",
      Instance: { Prefix: "web", Suffix: "none" },
      Placement: { Constraints: [`node.hostname==${second.name}`] },
      ContainerSpec: {
        Image: "process",
        Args: [process.execPath, "-e", SERVER],
        Env: ["COLOR=red"],
        Ports: [{ Port: 80, Protocol: "tcp" }],
      },
    };
    const services = [{ Name: "web", TaskTemplate }];
    await until("the service is created", () => manage("POST", "workload/apply", { services }));
    taskId = await until("the task runs", async () => {
      const tasks = await manage<{ ID: string; Status: { State: string } }[]>(
        "GET",
        "engine/tasks",
      );
      return tasks.find(({ Status }) => Status.State === "running")?.ID;
    });
    await until("the task listens", async () => {
      taskPid = Number(await run({ action: LOGS }));
      return taskPid > 0;
    });
  });
  after(async () => {
    await cluster[Symbol.asyncDispose]();
    // Kill the task explicitly, because a process task keeps running after its agent stops.
    if (taskPid > 0) process.kill(taskPid);
  });

  it("runs a command with the task's environment and returns its output and exit code", async () => {
    const script = 'echo "$COLOR $SIZE $PWD"; echo trouble >&2; exit 7';
    const result = await exec(["-e", "SIZE=a=b", "-w", "/usr", "web", "sh", "-c", script]);
    assert.deepEqual(result, {
      code: 7,
      stdout: Buffer.from("red a=b /usr\n"),
      stderr: "trouble\n",
    });
  });

  it("copies binary data in both directions", async () => {
    const input = randomBytes(3_000_000);
    const { code, stdout } = await exec(["-i", "web.1", "cat"], input);
    assert.equal(code, 0);
    assert(stdout.equals(input));
  });

  it("reports why a command cannot run", async () => {
    for (const [args, message] of [
      [["-t", taskId, "true"], /no TTY/],
      [["web", "no-such-program"], /no-such-program/],
      [["--container", "db", "web", "true"], /no container db/],
      [["web.2", "true"], /web\.2 has no running task/],
      [["no-such-db", "true"], /no such task or service: no-such-db/],
    ] as const) {
      const { code, stderr } = await exec(args);
      assert.match(stderr, message);
      assert.equal(code, 1);
    }
  });

  it("stops the command when the client is interrupted", async () => {
    const child = startExec("web", "sh", "-c", "echo $$; exec sleep 600");
    const [line] = await once(child.stdout, "data");
    const path = `/proc/${Number(String(line))}`;
    assert(existsSync(path));
    child.kill("SIGINT");
    assert.deepEqual(await once(child, "exit"), [130, null]);
    await until("the command has stopped", async () => !existsSync(path));
  });

  it("returns the service logs of the selected container, and reports an unknown container", async () => {
    const read = async (container: string): Promise<string> => {
      const path = `/v1/engine/services/web/logs?stdout=1&container=${container}`;
      return (await entry.api.request("GET", path)).body.toString();
    };
    assert.match(await read("main"), new RegExp(`${taskPid}\n`));
    assert.match(await read("db"), /no container db/);
  });

  it("connects to a task's port and propagates a half-close", async () => {
    assert.equal(await run({ action: { kind: "connect", port: 80 } }), "PING");
  });

  it("rejects a request whose namespace or instance name does not match the task", async () => {
    await run({ action: EXEC, instance: { namespace: "shop", name: "web" } });
    for (const instance of [
      { namespace: "other", name: "web" },
      { namespace: "shop", name: "other" },
    ])
      await assert.rejects(run({ action: EXEC, instance }), { status: 404 });
  });

  it("requires read access for logs, and both write and host access for exec", async () => {
    const cases = [
      ['operator = "read"', "logs"],
      ['operator = "write" host = "deny"', "logs"],
      ['operator = "write" host = "write"', "logs exec"],
      // A Kubernetes namespace rule grants no access here, because the task is not a pod.
      ['kubernetes_namespace "shop" { policy = "write" } host = "write"', ""],
    ] as const;
    for (const [index, [Rules, allowed]] of cases.entries()) {
      const Name = `policy-${index}`;
      await manage("PUT", "acl/policy", { Name, Rules });
      const token = await manage<{ SecretID: string }>("PUT", "acl/token", {
        Policies: [{ Name }],
      });
      for (const action of [LOGS, EXEC]) {
        const attempt = (): Promise<string> => run({ action }, token.SecretID);
        if (allowed.includes(action.kind)) await until(Rules, () => attempt().then(() => true));
        else await assert.rejects(attempt, { status: 403 }, Rules);
      }
    }
  });
});
