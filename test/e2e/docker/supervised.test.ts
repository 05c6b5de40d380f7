import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import type { ContainerSpec, Mount, TaskRow } from "../../../src/model/workload/index.ts";
import { cannotRun } from "../../support/missing.ts";
import { Network } from "../../support/network.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { until } from "../../support/until.ts";
import { TestNode } from "../../unit/workloads/agent/tasks/node.ts";
import { FakeServers, NODE, task as swarmTask } from "../../unit/workloads/agent/tasks/servers.ts";
import {
  dataRow,
  IDLE_SCRIPT,
  quickProbe,
  ROW,
  readLogs,
  supervisedTask,
  untilContainer,
  untilStatus,
} from "../../unit/workloads/agent/tasks/supervised.ts";
import { buildBusyboxArchive, Daemon, missingForEngine } from "./daemon.ts";

const missing = missingForEngine();
const WAIT_MS = 90_000;

function script(Name: string, text: string, more: ContainerSpec = {}): ContainerSpec {
  return { Name, Image: "busybox:latest", PullPolicy: "never", Args: ["sh", "-c", text], ...more };
}

function mount(Source: string, Target: string, Subpath?: string): Mount {
  return { Type: "task", Source, Target, ...(Subpath && { VolumeOptions: { Subpath } }) };
}

interface Fixture {
  readonly servers: FakeServers;
  readonly node: TestNode;
  readonly engine: Daemon;
  /** Runs a shell command in one of a task's containers. */
  exec(task: TaskRow, container: string, command: string): Promise<string>;
}

const directory = createTempDirectory("engine");
let network: Network | undefined;
let daemon: Daemon | undefined;
let shared = "";

before(async () => {
  if (missing !== undefined) return;
  // The engine has a private /run in this test, so share in-memory files with it through /dev/shm.
  shared = mkdtempSync("/dev/shm/kv-test-");
  process.env["XDG_RUNTIME_DIR"] = shared;
  network = new Network(1);
  const [host] = network.hosts;
  assert(host !== undefined);
  daemon = new Daemon({ name: "engine", ...host, directory: join(directory, "d") });
  await daemon.start();
  const image = join(directory, "busybox.tar");
  await buildBusyboxArchive(image);
  await daemon.docker("import", image, "busybox:latest");
});

after(async () => {
  await daemon?.[Symbol.asyncDispose]();
  network?.[Symbol.dispose]();
  if (shared !== "") rmSync(shared, { recursive: true, force: true });
  removeDirectory(directory);
});

function engineTest(name: string, run: (fixture: Fixture) => Promise<void>): void {
  it(name, async (t) => {
    const engine = daemon;
    if (engine === undefined) return cannotRun(t, `${missing ?? "an engine"} (supervised tasks)`);
    const servers = new FakeServers();
    await using node = new TestNode(servers, { engine: engine.host, directory });
    const exec: Fixture["exec"] = ({ id }, container, command) =>
      engine.docker(
        "exec",
        node.runner.findContainer(id, container).dockerName ?? "",
        "sh",
        "-c",
        command,
      );
    try {
      await run({ servers, node, engine, exec });
    } finally {
      await node.runner.removeAll();
    }
    assert.equal(await engine.docker("ps", "-aq"), "");
  });
}

describe("supervised tasks on a real Docker Engine", { timeout: 600_000 }, () => {
  engineTest(
    "share a network and volumes, restart in place, and survive a reboot",
    async ({ servers, node, engine, exec }) => {
      const Mounts = [mount("data", "/data"), mount("memory", "/memory")];
      const Liveness = quickProbe({ Exec: { Command: ["test", "!", "-e", "/sick"] } });
      const task = supervisedTask({
        Instance: { Prefix: "pair", Suffix: "none" },
        VolumeGroup: 2000,
        Volumes: [
          { Name: "data", Scratch: {} },
          { Name: "memory", Scratch: { InMemory: true } },
        ],
        InitContainers: [
          script("first", "echo prepared >>/data/index.html; echo kept >/memory/note", {
            Mounts,
            User: "1000",
          }),
        ],
        ContainerSpec: script("main", `echo born; busybox httpd -p 8080 -h /data; ${IDLE_SCRIPT}`, {
          Mounts,
          Probes: { Liveness: { ...Liveness, Interval: 1e9 } },
        }),
        Sidecars: [
          script("side", IDLE_SCRIPT, {
            Mounts,
            User: "1000",
            RunAsNonRoot: true,
            Privileges: { NoNewPrivileges: true },
          }),
        ],
      });
      const fetchPage = (): Promise<string> =>
        until(
          "the page is served",
          () => exec(task, "side", "busybox wget -qO- 127.0.0.1:8080"),
          WAIT_MS,
        );
      servers.assign(task);
      const { address } = await untilStatus(servers, task, ({ ready }) => ready === true);
      assert.equal(await fetchPage(), "prepared");
      const inspect =
        "echo $(hostname; stat -c %g /data/index.html; cat /memory/note; busybox grep NoNewPrivs /proc/self/status)";
      assert.equal(await exec(task, "side", inspect), "pair 2000 kept NoNewPrivs: 1");

      await exec(task, "main", ": >/sick");
      await untilContainer(
        servers,
        task,
        ({ name, restarts, ready }) => name === "main" && restarts === 1 && ready,
      );
      assert.equal(servers.tasks.get(task.id)?.status.address, address);
      assert.deepEqual(await readLogs(node, task, { previous: true }), ["born"]);

      await engine.kill();
      await engine.start();
      const { containers = [] } = await untilStatus(
        servers,
        task,
        ({ ready, containers }) => ready === true && containers?.[2]?.restarts === 1,
      );
      assert.deepEqual(
        containers.map(({ restarts }) => restarts),
        [1, 2, 1],
      );
      assert.equal(await fetchPage(), "prepared\nprepared");
      servers.forget(task.id);
      await until(
        "the scratch volumes are removed",
        async () => (await engine.docker("volume", "ls", "-q")) === "",
        WAIT_MS,
      );
    },
  );

  engineTest("follow changes to files, except through a subpath", async ({ servers, exec }) => {
    const Files = [{ Path: "", Mode: 0o400, Data: { Kind: "config", Name: "settings" } } as const];
    const task = supervisedTask({
      Volumes: [
        { Name: "settings", Files },
        { Name: "cache", Scratch: {} },
      ],
      ContainerSpec: script("main", IDLE_SCRIPT, {
        Mounts: [
          mount("settings", "/settings"),
          mount("settings", "/bin/app.conf", "app.conf"),
          mount("cache", "/settings/cache"),
        ],
      }),
    });
    servers.assign(task);
    await untilContainer(servers, task, ({ reason }) => reason === "invalid-config");
    servers.provide({ configs: [dataRow("settings", { "app.conf": "old", gone: "" })] });
    await untilStatus(servers, task, ({ ready }) => ready === true);
    const read = () =>
      exec(
        task,
        "main",
        "cd /settings; echo * $(cat app.conf /bin/app.conf) $(stat -Lc %a app.conf)",
      );
    assert.equal(await read(), "app.conf cache gone oldold 400");
    servers.provide({ configs: [dataRow("settings", { "app.conf": "new" })] });
    await until(
      "the files have changed",
      async () => (await read()) === "app.conf cache newold 400",
      WAIT_MS,
    );
  });

  engineTest(
    "confine subpaths to a persistent volume, and delete it on request",
    async ({ servers, node, engine }) => {
      const volume = { ...ROW, id: "v1", spec: { Name: "db", Labels: {} } };
      servers.provide({ volumes: [volume] });
      const writer = supervisedTask(
        {
          ContainerRestart: "never",
          Volumes: [{ Name: "data", Persistent: { Name: "db" } }],
          ContainerSpec: script("main", "echo stored >/part/file; busybox ln -s / /all/link", {
            Mounts: [mount("data", "/part", "a/b"), mount("data", "/all")],
          }),
        },
        { volumes: [{ name: "data", volumeId: "v1" }] },
      );
      servers.assign(writer);
      await untilStatus(servers, writer, ({ state }) => state === "complete");
      const read = (Subpath: string): TaskRow => {
        const Mounts = [
          { Type: "volume", Source: "kvorum-v1", Target: "/part", VolumeOptions: { Subpath } },
        ];
        const reader = swarmTask(script("", "cat /part/file", { Mounts }));
        servers.assign(reader);
        return reader;
      };
      const reader = read("a/b");
      const { containers } = await untilStatus(
        servers,
        reader,
        ({ state }) => state === "complete",
      );
      assert.deepEqual([containers, await readLogs(node, reader)], [undefined, ["stored"]]);
      // A current engine confines the path itself, and the agent does it for older ones.
      const { error } = await servers.ended(read("link/etc").id);
      assert.match(error, /contains a symbolic link|escapes the base directory/);
      assert.match((await servers.ended(read("a/../..").id)).error, /stay in its volume/);
      const binding = { nodeId: NODE, agentId: "", hostname: "node", index: 1 };
      servers.provide({ volumes: [{ ...volume, binding, removing: true }] });
      await until(
        "the removal is reported",
        () => servers.reports.some(({ removedVolumes }) => removedVolumes?.includes("v1")),
        WAIT_MS,
      );
      assert.equal(await engine.docker("volume", "ls", "-q"), "");
    },
  );

  engineTest("report why a container cannot be created", async ({ servers }) => {
    const task = supervisedTask({
      ContainerSpec: script("main", "", { Image: "busybox:absent" }),
      Sidecars: [script("side", "", { RunAsNonRoot: true })],
    });
    servers.assign(task);
    await untilContainer(servers, task, ({ reason }) => reason === "image-missing");
    await untilContainer(servers, task, ({ message = "" }) => /must not run as root/.test(message));
    assert.equal(servers.tasks.get(task.id)?.status.state, "starting");
  });

  engineTest("report an out-of-memory kill of a single container", async ({ servers }) => {
    const Limits = { MemoryBytes: 16 * 2 ** 20 };
    const task = swarmTask(script("", "a=x; while :; do a=$a$a; done", { Limits }));
    servers.assign(task);
    const { exitCode, outOfMemory } = await untilStatus(
      servers,
      task,
      ({ state }) => state === "failed",
    );
    assert.deepEqual([exitCode, outOfMemory], [137, true]);
  });
});
