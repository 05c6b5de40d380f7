import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it, type TestContext } from "node:test";
import {
  buildTaskName,
  type ConfigRow,
  type ContainerSpec,
  type LogLine,
  type NetworkRow,
  type SecretRow,
  type TaskRow,
} from "../../../src/model/workload/index.ts";
import { cannotRun } from "../../support/missing.ts";
import { Network } from "../../support/network.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { until } from "../../support/until.ts";
import { TestNode } from "../../unit/workloads/agent/tasks/node.ts";
import { FakeServers, NODE, task } from "../../unit/workloads/agent/tasks/servers.ts";
import { buildBusyboxArchive, Daemon, missingForEngine } from "./daemon.ts";
import { Registry } from "./registry.ts";

const missing = missingForEngine();
const IDLE = ["sh", "-c", "trap 'exit 0' TERM; sleep 1000 & wait"];
const ROW = { createIndex: 1, modifyIndex: 1, createdAt: 0, updatedAt: 0 } as const;

describe("container tasks on a real Docker Engine", { timeout: 300_000 }, () => {
  const directory = createTempDirectory("engine");
  let network: Network | undefined;
  let daemon: Daemon | undefined;
  let shared = "";

  before(async () => {
    if (missing !== undefined) return;
    // The engine has a private /run in this test, so share in-memory files with it through
    // /dev/shm.
    shared = mkdtempSync("/dev/shm/kv-test-");
    process.env["XDG_RUNTIME_DIR"] = shared;
    network = new Network(1);
    const [host] = network.hosts;
    assert(host !== undefined);
    daemon = new Daemon({
      name: "engine",
      ...host,
      directory: join(directory, "d"),
      plainRegistries: `${network.outside}/32`,
    });
    await daemon.start();
    const image = join(directory, "busybox.tar");
    await buildBusyboxArchive(image);
    await daemon.docker("import", "-c", 'CMD ["sh"]', image, "busybox:latest");
  });
  after(async () => {
    await daemon?.[Symbol.asyncDispose]();
    network?.[Symbol.dispose]();
    if (shared !== "") rmSync(shared, { recursive: true, force: true });
    removeDirectory(directory);
  });

  const engineTest = (
    name: string,
    run: (servers: FakeServers, on: Daemon, start: () => TestNode) => Promise<void>,
  ): void => {
    it(name, async (t: TestContext) => {
      if (daemon === undefined) {
        cannotRun(t, `${missing ?? "an engine"} (tasks as containers)`);
        return;
      }
      const engine = daemon.host;
      const servers = new FakeServers();
      const nodes: TestNode[] = [];
      const start = (): TestNode => {
        const node = new TestNode(servers, { engine, directory });
        nodes.push(node);
        return node;
      };
      try {
        await run(servers, daemon, start);
      } finally {
        for (const node of nodes) {
          if (!node.scope.closed) await node.runner.removeAll();
          await node[Symbol.asyncDispose]();
        }
      }
    });
  };
  const idle = (more: ContainerSpec = {}, row: Partial<TaskRow> = {}): TaskRow =>
    task({ Image: "busybox:latest", Args: IDLE, ...more }, row);

  const sandboxes = async (
    engine: Daemon,
    ...flags: readonly string[]
  ): Promise<readonly string[]> =>
    (await engine.docker("ps", "-q", "--no-trunc", "--filter", "label=io.kvorum.sandbox", ...flags))
      .split("\n")
      .filter((id) => id !== "");
  const inspectField = async (engine: Daemon, id: string, field: string): Promise<string> =>
    (await engine.docker("inspect", "-f", `{{.${field}}}`, id)).trim();

  engineTest(
    "keep a sandbox from the pool of version 0.1 until they end, while spare ones are removed",
    async (servers, engine, start) => {
      const run = async (...flags: readonly string[]): Promise<string> => {
        const ofNode = ["-l", `com.docker.swarm.node.id=${NODE}`];
        return (
          await engine.docker("run", "-d", ...ofNode, ...flags, "busybox:latest", ...IDLE)
        ).trim();
      };
      const used = await run("-l", "io.kvorum.sandbox");
      await run("-l", "io.kvorum.sandbox");
      const one = idle();
      const name = buildTaskName(one);
      const containerId = await run(
        ...["--name", name, "--network", `container:${used}`],
        ...["-l", `com.docker.swarm.task.id=${one.id}`, "-l", `com.docker.swarm.task.name=${name}`],
      );
      servers.assign(one);
      const node = start();
      assert.equal((await servers.reached(one.id, "running")).containerId, containerId);
      await until(
        "only the sandbox in use remains",
        async () => (await sandboxes(engine, "-a")).join() === used,
        60_000,
      );
      assert.equal(
        node.registered.get(one.id)?.address,
        await inspectField(engine, used, "NetworkSettings.Networks.bridge.IPAddress"),
      );
      await engine.docker("kill", used);
      assert.match(
        (await servers.reached(one.id, "failed")).error,
        /the sandbox that held its network has ended/,
      );
      await node.runner.removeAll();
      assert.deepEqual(await sandboxes(engine, "-a"), []);
    },
  );

  engineTest(
    "are cleaned up without removing a non-sandbox container whose network they share",
    async (_servers, engine, start) => {
      await engine.docker("run", "-d", "--name", "database", "busybox:latest", ...IDLE);
      const labels = [
        "-l",
        `com.docker.swarm.node.id=${NODE}`,
        "-l",
        "com.docker.swarm.task.id=stray",
      ];
      await engine.docker(
        "create",
        "--name",
        "stray",
        "--network",
        "container:database",
        ...labels,
        "busybox:latest",
      );
      start();
      await until(
        "the stray container is removed",
        async () => (await engine.docker("ps", "-aq", "--filter", "name=stray")).trim() === "",
        60_000,
      );
      assert.equal(await inspectField(engine, "database", "State.Running"), "true");
      await engine.docker("rm", "-f", "database");
    },
  );

  engineTest(
    "start, register and stop, and their containers are removed when the task is deleted",
    async (servers, engine, start) => {
      const node = start();
      const one = idle();
      servers.assign(one);
      const { containerId } = await servers.reached(one.id, "running");
      assert.equal(await engine.docker("ps", "-q", "--no-trunc"), containerId);
      assert.equal(
        await engine.docker("inspect", "-f", "{{.Name}}", containerId),
        `/web.1.${one.id}`,
      );
      assert.equal(node.registered.get(one.id)?.service, "web");
      servers.setDesiredState(one.id, "shutdown");
      assert.equal((await servers.reached(one.id, "shutdown")).exitCode, 0);
      assert.equal(node.registered.size, 0);
      assert.equal(
        await engine.docker("ps", "-aq", "--no-trunc"),
        containerId,
        "the stopped container is kept as task history",
      );
      servers.forget(one.id);
      await until("the container is gone", async () => (await engine.docker("ps", "-aq")) === "");
    },
  );

  engineTest("provide logs with timestamps", async (servers, _, start) => {
    const node = start();
    for (const TTY of [false, true]) {
      const one = idle({ Args: ["sh", "-c", "echo one; echo two >&2"], TTY });
      servers.assign(one);
      await servers.ended(one.id);
      const all: LogLine[] = [];
      const logOptions = {
        stdout: true,
        stderr: true,
        tail: -1,
        sinceMs: 0,
        untilMs: 0,
        follow: false,
      };
      for (const { lines } of node.runner.logs(
        { taskId: one.id },
        logOptions,
        new AbortController().signal,
      ))
        for await (const some of lines) all.push(...some);
      assert.deepEqual(
        all.map(({ stream, text }) => `${stream} ${text.toString().trim()}`).sort(),
        TTY ? ["stdout one", "stdout two"] : ["stderr two", "stdout one"],
      );
      for (const { at } of all) assert(Math.abs(at - Date.now()) < 3_600_000);
    }
  });

  engineTest("fail with the same error messages as Swarm", async (servers, engine, start) => {
    start();
    const runToEnd = async (spec: ContainerSpec): Promise<readonly string[]> => {
      const one = idle(spec);
      servers.assign(one);
      const status = await servers.ended(one.id);
      return [status.state, status.error];
    };
    assert.deepEqual(await runToEnd({ Args: ["sh", "-c", "exit 3"] }), [
      "failed",
      "task: non-zero exit (3)",
    ]);
    assert.deepEqual(await runToEnd({ Args: ["nosuch"] }).then(([state]) => state), "failed");
    assert.deepEqual(await runToEnd({ Args: ["sh", "-c", "exit 0"] }), ["complete", ""]);
    const fromTmpfs = {
      Args: ["sh", "-c", "cp /bin/busybox /t/true && /t/true"],
      Mounts: [{ Type: "tmpfs", Target: "/t" }],
    };
    assert.deepEqual(await runToEnd(fromTmpfs), ["failed", "task: non-zero exit (126)"]);
    const Labels = { "kvorum.tmpfs-options:/t": "exec" };
    assert.deepEqual(await runToEnd({ ...fromTmpfs, Labels }), ["complete", ""]);
    const [state, error = ""] = await runToEnd({ Image: "nosuch:1" });
    assert.equal(state, "rejected");
    assert.match(error, /^No such image: nosuch:1; it cannot be pulled: ./);
    assert.deepEqual(
      await runToEnd({ Mounts: [{ Type: "bind", Source: "/no/such", Target: "/a" }] }),
      [
        "rejected",
        'invalid mount config for type "bind": bind source path does not exist: /no/such',
      ],
    );
    assert.match(
      (await runToEnd({ Args: ["/nosuch"] }))[1] ?? "",
      /^starting container failed: .*nosuch.*no such file or directory/,
    );
    const removed = idle();
    servers.assign(removed);
    await engine.docker("rm", "-f", (await servers.reached(removed.id, "running")).containerId);
    assert.deepEqual((await servers.ended(removed.id)).error, "task: non-zero exit (137)");
  });

  engineTest(
    "start running once healthy and fail when unhealthy",
    async (servers, engine, start) => {
      const node = start();
      const second = 1e9;
      const one = idle({
        Healthcheck: {
          Test: ["CMD", "test", "-e", "/well"],
          Interval: second / 2,
          Timeout: 10 * second,
          Retries: 1,
          StartPeriod: 300 * second,
        },
      });
      servers.assign(one);
      const { containerId } = await servers.reached(one.id, "starting");
      const name = containerId || `web.1.${one.id}`;
      await until("the container is running", async () => (await engine.docker("ps", "-q")) !== "");
      assert.equal(node.registered.size, 0);
      await engine.docker("exec", name, "sh", "-c", "echo > /well");
      await servers.reached(one.id, "running");
      await engine.docker("exec", name, "rm", "/well");
      assert.match((await servers.ended(one.id)).error, /unhealthy container$/);
    },
  );

  engineTest(
    "receive secrets, configs, hostname, environment and networks",
    async (servers, engine, start) => {
      start();
      const secret = (id: string, text: string): SecretRow => ({
        ...ROW,
        id,
        spec: { Name: id, Labels: {}, Data: Buffer.from(text).toString("base64") },
      });
      const config: ConfigRow = { ...secret("tmpl", '{{.Service.Name}}:{{secret "s"}}') };
      const templated = { ...config, spec: { ...config.spec, Templating: { Name: "golang" } } };
      const net: NetworkRow = {
        ...ROW,
        id: "net1",
        spec: {
          Name: "app",
          Labels: {},
          Driver: "overlay",
          Options: {},
          Internal: false,
          Attachable: false,
          Ingress: false,
          EnableIPv6: false,
        },
        ipam: { Driver: "default", Config: [{ Subnet: "10.79.1.0/24", Gateway: "10.79.1.1" }] },
        driverOptions: {},
      };
      servers.assigned = { secrets: [secret("s", "one")], configs: [templated], networks: [net] };
      const file = { UID: "5", GID: "6", Mode: 0o400 };
      const spec: ContainerSpec = {
        Hostname: "{{.Service.Name}}-{{.Task.Slot}}",
        Env: ["SLOT={{.Task.Slot}}"],
        Secrets: [{ File: { Name: "s", ...file }, SecretID: "s", SecretName: "s" }],
        Configs: [
          {
            File: { Name: "/etc/app/conf", ...file, Mode: 0o444 },
            ConfigID: "tmpl",
            ConfigName: "tmpl",
          },
        ],
      };
      const attached = (address: string): Partial<TaskRow> => ({
        networks: [{ networkId: "net1", aliases: ["www"], addresses: [`${address}/24`] }],
      });
      const one = idle(spec, attached("10.79.1.7"));
      const other = idle({}, { serviceName: "other", ...attached("10.79.1.8") });
      servers.assign(one);
      servers.assign(other);
      const { containerId } = await servers.reached(one.id, "running");
      const inside = (line: string): Promise<string> =>
        engine.docker("exec", containerId, "sh", "-c", line);
      assert.equal(
        await inside("hostname; echo $SLOT; cat /run/secrets/s; echo; cat /etc/app/conf"),
        "web-1\n1\none\nweb:one",
      );
      assert.equal(
        await inside("stat -c '%a %u %g' /run/secrets/s /etc/app/conf"),
        "400 5 6\n444 5 6",
      );
      await assert.rejects(inside("echo x > /run/secrets/s"), /Read-only file system/);
      await servers.reached(other.id, "running");
      assert.match(await inside("ping -c 1 -W 5 other"), /10\.79\.1\.8/);
    },
  );

  engineTest(
    "keep running across an agent restart and are adopted",
    async (servers, engine, start) => {
      const node = start();
      const [one, dies, outsider] = [idle(), idle(), idle()];
      for (const each of [one, dies, outsider]) servers.assign(each);
      for (const each of [one, dies, outsider]) await servers.reached(each.id, "running");
      await node[Symbol.asyncDispose]();
      assert.equal((await engine.docker("ps", "-q")).split("\n").length, 3);
      await engine.docker("kill", `web.1.${dies.id}`);
      servers.forget(outsider.id);

      const next = start();
      assert.equal((await servers.ended(dies.id)).error, "task: non-zero exit (137)");
      await until("the surviving task is registered again", () => next.registered.has(one.id));
      await until(
        "the deleted task's container is removed",
        async () =>
          (await engine.docker("ps", "-a", "--format", "{{.Names}}")).includes(outsider.id) ===
          false,
      );
      assert.equal(servers.states.get(one.id)?.at(-1), "running");
    },
  );

  engineTest(
    "pull their image by digest with the service's credentials",
    async (servers, engine, start) => {
      start();
      await using registry = new Registry(join(directory, "busybox.tar"), "me:secret");
      const host = `${network?.outside}:${await registry.listen(network?.outside ?? "")}`;
      const image = `${host}/team/app:1@${registry.digest}`;
      const auth = Buffer.from(
        JSON.stringify({ username: "me", password: "secret", serveraddress: host }),
      ).toString("base64url");
      const outsider = idle({ Image: image });
      servers.assign(outsider);
      assert.match((await servers.ended(outsider.id)).error, /^No such image: /);
      const [one, other] = [1, 2].map(() =>
        idle({ Image: image, PullOptions: { RegistryAuth: auth } }),
      ) as [TaskRow, TaskRow];
      for (const each of [one, other]) servers.assign(each);
      for (const each of [one, other]) await servers.reached(each.id, "running");
      assert.equal(
        await engine.docker("inspect", "-f", "{{.Config.Image}}", `web.1.${one.id}`),
        image,
      );
    },
  );

  engineTest(
    "report port conflicts and missing secrets without affecting other tasks",
    async (servers, _, start) => {
      start();
      const port = {
        Protocol: "tcp",
        TargetPort: 80,
        PublishedPort: 8080,
        PublishMode: "host",
      } as const;
      const first = idle({}, { ports: [port] });
      servers.assign(first);
      assert.deepEqual((await servers.reached(first.id, "running")).ports, [port]);
      const second = idle({}, { ports: [port] });
      const file = { Name: "key", UID: "0", GID: "0", Mode: 0o400 };
      const third = idle({ Secrets: [{ SecretID: "gone", SecretName: "db-key", File: file }] });
      for (const each of [second, third]) servers.assign(each);
      assert.match(
        (await servers.ended(second.id)).error,
        /^starting container failed: .*(port is already allocated|address already in use)/,
      );
      assert.equal(
        (await servers.ended(third.id)).error,
        "starting container failed: unable to get secret from secret store: secret db-key not found",
      );
      assert.equal(servers.states.get(first.id)?.at(-1), "running");
    },
  );

  engineTest(
    "are not blocked by a stuck task or marked failed while the engine is down",
    async (servers, engine, start) => {
      start();
      const [stuck, other] = [
        idle({ Args: ["sh", "-c", "trap '' TERM; sleep 1000"], StopGracePeriod: 600e9 }),
        idle(),
      ];
      for (const each of [stuck, other]) servers.assign(each);
      for (const each of [stuck, other]) await servers.reached(each.id, "running");
      servers.setDesiredState(stuck.id, "shutdown");
      const late = idle();
      servers.assign(late);
      await servers.reached(late.id, "running");
      assert.equal(servers.states.get(stuck.id)?.at(-1), "running");

      await engine.kill();
      const next = idle();
      servers.assign(next);
      await servers.reached(next.id, "preparing");
      assert.deepEqual(
        [servers.states.get(other.id)?.at(-1), servers.states.get(late.id)?.at(-1)],
        ["running", "running"],
      );
      await engine.start();
      await servers.reached(next.id, "running");
      // These containers died with the engine.
      for (const { id } of [other, late])
        assert.match((await servers.ended(id)).error, /^task: non-zero exit \(\d+\)/);
      assert.match((await servers.ended(stuck.id)).state, /shutdown|failed/);
    },
  );
});
