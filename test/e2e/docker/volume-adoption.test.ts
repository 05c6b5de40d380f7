// Takes over data from Docker Compose, and keeps it through updates, restores and lost volumes.
import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it, type TestContext } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { findCurrentProgram, PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";
import { missingForEngine } from "./daemon.ts";
import { ExampleCluster } from "./example-cluster.ts";
import type { Host } from "./host.ts";

const DOCKER_COMPOSE = findCurrentProgram("compose", "docker-compose");
const KUBECTL = findCurrentProgram("kubectl");
const MISSING =
  missingForEngine() ??
  (DOCKER_COMPOSE === undefined ? "docker-compose" : KUBECTL === undefined ? "kubectl" : undefined);
const TIMEOUT_MS = 120_000;

/** Appends `$V` to the log in each directory, prints the logs, and idles. */
const recordStart = (...directories: readonly string[]): readonly string[] => [
  "sh",
  "-c",
  `for d in ${directories.join(" ")}; do printf %s "$V" >> $d/log; printf '%s ' "$(cat $d/log)"; done
  echo; trap 'exit 0' TERM; sleep 1000 & wait`,
];

function buildService(version: string, volumes: readonly string[], image = "base:1"): object {
  const targets = volumes.map((volume) => volume.split(":").at(-1) ?? "");
  const directories = image === "base:1" ? targets : [...targets, "/declared"];
  const command = recordStart(...directories).map((word) => word.replaceAll("$", () => "$$"));
  return {
    image,
    pull_policy: "never",
    network_mode: "none",
    command,
    environment: { V: version },
    volumes,
  };
}

describe("volumes on three hosts", { timeout: 600_000 }, () => {
  const cluster = new ExampleCluster();
  const { directory } = cluster;
  const host = (number: number): Host => cluster.hosts[number - 1] ?? assert.fail();
  const env = (): readonly string[] => [
    "-C",
    directory,
    `KVORUM_HTTP_ADDR=${host(1).address}:8500`,
  ];
  const kvorum = (...args: readonly string[]): Promise<string> =>
    host(1).command("env", ...env(), "sh", "-c", '"$0" "$@" 2>&1', PROGRAM, ...args);
  const kubectl = (...args: readonly string[]): Promise<string> =>
    host(1).command(
      "env",
      ...env(),
      KUBECTL ?? "",
      "--kubeconfig=kubeconfig",
      "--cache-dir=kube",
      ...args,
    );
  const listVolumes = async (name: string): Promise<string> =>
    (await kvorum("volume", "ls", `--filter=name=${name}`, "--format={{.Node}} {{.State}}")).trim();

  function writeProject(name: string, services: object, volumes: object = {}): string {
    const path = join(directory, `${name}.json`);
    writeFileSync(path, JSON.stringify({ name, services, volumes }));
    return path;
  }

  /** Waits until a running container of a host prints `line`. */
  async function waitForOutput(number: number, name: string, line: string): Promise<void> {
    await until(
      `${name} prints "${line}" on h${number}`,
      async () => {
        const ids = await host(number).engine("ps", "-q", `--filter=name=${name}`);
        // Sandboxes have no logs.
        const logs = ids
          .split("\n")
          .filter(Boolean)
          .map((id) =>
            host(number)
              .engine("logs", id)
              .catch(() => ""),
          );
        return (await Promise.all(logs)).includes(line);
      },
      TIMEOUT_MS,
      500,
    );
  }

  const test = (title: string, run: () => Promise<void>): void =>
    void it(title, (t: TestContext) => (MISSING === undefined ? run() : cannotRun(t, MISSING)));

  before(async () => {
    if (MISSING !== undefined) return;
    await cluster.start({});
    const archive = join(directory, "v1.tar");
    const srv = join(directory, "srv");
    mkdirSync(srv);
    for (const each of cluster.hosts) {
      await each.engine("import", "--change=VOLUME /declared", archive, "stateful:1");
      await each.command("mount", "-t", "tmpfs", "tmpfs", srv);
    }
  });
  after(() => cluster[Symbol.asyncDispose]());

  test("takes over a project's volume and directory, and keeps anonymous and image volumes", async () => {
    const volumes = ["data:/data", `${directory}/srv/notes:/notes`];
    mkdirSync(join(directory, "project"));
    const write = (version: string, mounts: readonly string[], image?: string): string =>
      writeProject("shop", { db: buildService(version, mounts, image) }, { data: {} });
    const engine = [
      `DOCKER_HOST=unix://${directory}/3/s`,
      DOCKER_COMPOSE ?? "",
      "-f",
      write("a", volumes),
    ];
    await host(3).command("env", ...engine, "up", "-d");
    await waitForOutput(3, "shop", "a a");
    await host(3).command("env", ...engine, "down");
    assert.equal(await listVolumes("shop_data"), "h3 unmanaged");

    const compose = (file: string, ...args: readonly string[]): Promise<string> =>
      kvorum("compose", "-f", file, "--project-directory=project", ...args);
    await compose(write("b", [...volumes, "/anonymous"], "stateful:1"), "up", "-d");
    await waitForOutput(3, "shop", "ab ab b b");
    const file = write("c", [...volumes, "/anonymous"], "stateful:1");
    await compose(file, "up", "-d");
    await waitForOutput(3, "shop", "abc abc bc bc");
    await until(
      "the volume has a size",
      async () => /"sizeBytes": [1-3],/.test(await kvorum("volume", "inspect", "shop_data")),
      TIMEOUT_MS,
      1_000,
    );

    await compose(file, "down", "-v");
    assert.equal(await host(3).engine("volume", "ls", "-q"), "");
    assert.equal(await host(3).command("cat", `${directory}/srv/notes/log`), "abc");
  });

  test("takes over an image's volume once docker compose has let go of it", async () => {
    const write = (version: string): string =>
      writeProject("blog", { db: buildService(version, [], "stateful:1") });
    const engine = [`DOCKER_HOST=unix://${directory}/2/s`, DOCKER_COMPOSE ?? "", "-f", write("a")];
    await host(2).command("env", ...engine, "up", "-d");
    await waitForOutput(2, "blog", "a");
    await until("the volume is listed", async () =>
      /project blog/.test(await kvorum("volume", "ls")),
    );
    const output = await kvorum("compose", "-f", write("b"), "up", "-d");
    assert.match(output, /container blog-db-1 on h2 is still using/);
    await host(2).command("env", ...engine, "down");
    await waitForOutput(2, "blog", "ab");
    await kvorum("compose", "-f", write("b"), "down", "-v");
  });

  test("asks which of two copies to use, and starts no task once that copy is gone", async () => {
    for (const number of [2, 3])
      await host(number).engine(
        "run",
        "--rm",
        "--network=none",
        "-v=twin:/d",
        "base:1",
        "sh",
        "-c",
        `printf ${number} > /d/log`,
      );
    await until(
      "both copies are listed",
      async () => (await listVolumes("twin")) === "h2 unmanaged\nh3 unmanaged",
    );
    const flags = [
      "-d",
      "--name=twin",
      "--no-resolve-image",
      "--env=V=a",
      "--mount=src=twin,dst=/d",
    ];
    await host(1).docker(
      "service",
      "create",
      ...flags,
      `${cluster.registryAddress}/twin`,
      ...recordStart("/d"),
    );
    await until("the service waits", async () =>
      /several nodes have data for twin: h2, h3/.test(await kvorum("why", "twin")),
    );
    assert.equal(await kvorum("volume", "adopt", "--node=h2", "twin"), "twin is now on h2\n");
    await waitForOutput(2, "twin", "2a");
    await assert.rejects(kvorum("volume", "rm", "twin"), { stdout: /in use by service twin/ });

    await host(1).docker("service", "scale", "-d", "twin=0");
    await until(
      "the volume is deleted",
      async () => {
        // The keeper's container would make Docker refuse.
        const keepers = await host(2).engine("ps", "-aq", "--filter=name=kvorum-volume-keeper");
        if (keepers !== "") await host(2).engine("rm", "-f", ...keepers.split("\n"));
        return await host(2).engine("volume", "rm", "twin");
      },
      TIMEOUT_MS,
      500,
    );
    await until("status reports the loss while the service is stopped", async () => {
      const status = await kvorum("status").catch(({ stdout }) => stdout);
      return /Volume has no data.*volume twin is missing on node h2/s.test(status);
    });
    await host(1).docker("service", "scale", "-d", "twin=1");
    await until("the service waits", async () =>
      /volume twin is missing on node h2/.test(await kvorum("why", "twin")),
    );
    await kvorum("volume", "adopt", "--empty", "twin@h2");
    await waitForOutput(2, "twin", "a");
    assert.match(
      await host(2).engine("volume", "inspect", "twin"),
      /"io.kvorum.volume.owner": "service twin"/,
    );
  });

  test("gives a claim its data back after a restore has forgotten it", async () => {
    writeFileSync(
      join(directory, "kubeconfig"),
      await host(1).command("env", ...env(), PROGRAM, "kubeconfig"),
    );
    await kvorum("snapshot", "save", "early.snap");
    const apply = (version: string, nodeName?: string): Promise<string> => {
      const container = {
        name: "main",
        image: "base:1",
        command: recordStart("/d").map((word) => word.replaceAll("$(", () => "$$(")),
        env: [{ name: "V", value: version }],
        volumeMounts: [{ name: "data", mountPath: "/d" }],
      };
      const claim = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } };
      const volumes = [{ name: "data", persistentVolumeClaim: { claimName: "data" } }];
      const nodeSelector = nodeName && { "kubernetes.io/hostname": nodeName };
      const items = [
        { kind: "PersistentVolumeClaim", metadata: { name: "data" }, spec: claim },
        {
          kind: "Pod",
          metadata: { name: "keeper" },
          spec: { containers: [container], volumes, nodeSelector },
        },
      ].map((item) => ({ apiVersion: "v1", ...item }));
      writeFileSync(
        join(directory, "pod.json"),
        JSON.stringify({ apiVersion: "v1", kind: "List", items }),
      );
      return kubectl("apply", "-f", "pod.json");
    };
    await apply("a", "h2");
    await waitForOutput(2, "keeper", "a");
    const report = await kvorum("snapshot", "restore", "early.snap");
    assert.match(
      report,
      /Stopping workloads .*: Pod default\/keeper\nForgetting volumes .*: default\/data on h2\./,
    );
    assert.equal(await listVolumes("default/data"), "h2 unmanaged");
    await apply("b");
    await waitForOutput(2, "keeper", "ab");
    assert.equal(await listVolumes("default/data"), "h2 in-use");
  });

  test("leaves a node that is down with a tmpfs volume, and with any volume after down -v", async () => {
    const write = (version: string): string =>
      writeProject(
        "lab",
        { db: buildService(version, ["data:/data"]), web: buildService(version, ["run:/sockets"]) },
        { data: {}, run: { driver_opts: { type: "tmpfs", device: "tmpfs" } } },
      );
    for (const name of ["h1", "h2"]) await kvorum("node", "update", "--availability=pause", name);
    await kvorum("compose", "-f", write("a"), "up", "-d");
    for (const name of ["lab.db", "lab.web"]) await waitForOutput(3, name, "a");
    await kvorum("node", "update", "--availability=active", "h1");
    await host(3).kill();
    await waitForOutput(1, "lab.web", "a");
    assert.match(await kvorum("why", "lab_db"), /kvorum\.volumes=cache/);

    const output = await kvorum("compose", "-f", write("a"), "down", "-v");
    assert.match(output, /node h3 is down, and will delete volume lab_data when it returns/);
    await kvorum("compose", "-f", write("b"), "up", "-d");
    await waitForOutput(1, "lab.db", "b");
    await host(3).boot();
    await host(3).startEngine();
    await host(3).startAgent();
    await until(
      "only the new volume remains",
      async () => (await listVolumes("lab_data")) === "h1 in-use",
      TIMEOUT_MS,
      500,
    );
    assert.equal(await host(3).engine("volume", "ls", "-qf=name=lab_data"), "");
    await kvorum("node", "update", "--availability=active", "h2");
  });

  test("keeps idle volumes through a prune", async () => {
    const node = host(2);
    const claim = await node.engine("volume", "ls", "-qf=label=io.kvorum.volume.name=default/data");
    const waitForKeeper = (name: string): Promise<unknown> => {
      const filters = ["--filter=name=kvorum-volume-keeper", `--filter=volume=${name}`];
      return until(
        `${name} is protected`,
        async () => (await node.engine("ps", "-q", ...filters)) !== "",
        TIMEOUT_MS,
        500,
      );
    };
    const listExisting = async (): Promise<readonly string[]> =>
      (await node.engine("volume", "ls", "-q"))
        .split("\n")
        .filter((name) => name === claim || name === "twin");
    // Before API 1.42, a prune includes named volumes without being asked to.
    const prune = (command = "system prune -af --volumes") =>
      node.command(
        "env",
        "DOCKER_API_VERSION=1.41",
        `DOCKER_HOST=unix://${directory}/2/s`,
        "docker",
        ...command.split(" "),
      );
    await kubectl("delete", "pod", "keeper");
    await kvorum("node", "update", "--availability=drain", "h2");
    for (const name of [claim, "twin"]) await waitForKeeper(name);
    await prune();
    assert.deepEqual(await listExisting(), [claim, "twin"]);

    await node.kill();
    await node.boot();
    await node.startEngine();
    await prune();
    assert.deepEqual(await listExisting(), [claim, "twin"], "after a power cut, without an agent");
    await node.engine("stop", ...(await node.engine("ps", "-q")).split("\n"));
    await prune("volume prune -f");
    assert.deepEqual(await listExisting(), [claim, "twin"], "with all containers stopped");
    await node.startAgent();
    for (const name of [claim, "twin"]) await waitForKeeper(name);

    await kubectl("delete", "pvc", "data");
    await until(
      "the claim's data is gone",
      async () => !(await listExisting()).includes(claim),
      TIMEOUT_MS,
      500,
    );
    await prune();
    assert.deepEqual(await listExisting(), ["twin"]);

    await host(1).docker("service", "rm", "twin");
    await until(
      "a prune deletes the volume",
      async () => (await prune().then(listExisting)).length === 0,
      TIMEOUT_MS,
      500,
    );
  });
});
