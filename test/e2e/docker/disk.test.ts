import assert from "node:assert/strict";
import { appendFileSync, copyFileSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import type { ClusterOverview } from "../../../src/model/index.ts";
import { cannotRun } from "../../support/missing.ts";
import { Network } from "../../support/network.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { until, untilSucceeds } from "../../support/until.ts";
import { buildBusyboxArchive, engineProgram, missingForEngine } from "./daemon.ts";
import { Host } from "./host.ts";
import { Registry } from "./registry.ts";

const missing = missingForEngine();
const WAIT_MS = 120_000;
const MIB = 2 ** 20;
/** The size of the engine's file system. Its reserve is 20 MiB. */
const DISK_BYTES = 400 * MIB;

describe("a node with a small disk", { timeout: 600_000 }, () => {
  const directory = createTempDirectory("disk");
  const archive = join(directory, "base.tar");
  const engineRoot = join(directory, "1", "d");
  const engineCommand = [engineProgram(), "--iptables=false", "--insecure-registry=0.0.0.0/0"];
  let network: Network | undefined;
  let host: Host | undefined;

  before(async () => {
    if (missing !== undefined) return;
    network = new Network(1);
    const place = network.hosts[0] ?? assert.fail("no host");
    host = new Host({ ...place, name: "h1", directory: join(directory, "1"), engineCommand });
    await host.boot();
    mkdirSync(engineRoot);
    await host.command("mount", "-t", "tmpfs", "-o", `size=${DISK_BYTES}`, "tmpfs", engineRoot);
    await host.command("ip", "route", "del", "default");
    await host.startEngine();
    await host.startAgent();
    await buildBusyboxArchive(archive);
    await host.engine("import", archive, "base:1");
    await host.docker("swarm", "init", "--listen-addr", host.address);
  });

  after(async () => {
    await host?.[Symbol.asyncDispose]();
    network?.[Symbol.dispose]();
    removeDirectory(directory);
  });

  function hostTest(title: string, run: (host: Host) => Promise<void>): void {
    it(title, (t) => (host === undefined ? cannotRun(t, missing ?? "a host") : run(host)));
  }

  const create = (on: Host, name: string, ...args: readonly string[]) =>
    on.docker(
      "service",
      "create",
      "-d",
      "--no-resolve-image",
      "--stop-grace-period=0s",
      "--name",
      name,
      ...args,
    );

  const findContainer = (on: Host, name: string, ...filters: readonly string[]) =>
    until(
      `${name} runs`,
      () =>
        on
          .engine("ps", "-q", `--filter=name=^${name}\\.`, ...filters)
          .then((id) => id || undefined),
      WAIT_MS,
    );

  const readLogOptions = async (on: Host, name: string): Promise<unknown> => {
    const format = "--format={{json .HostConfig.LogConfig.Config}}";
    return JSON.parse(await on.engine("inspect", format, await findContainer(on, name)));
  };

  const request = (on: Host, path: string) =>
    on.command("curl", "-sS", "--fail-with-body", `http://${on.address}:8500/v1/${path}`);

  hostTest("rotates logs, and reads them across files", async (on) => {
    const script = "yes $(seq -s '' 2500) | head -n 7000; echo last; exec sleep 1000";
    await create(on, "loud", "base:1", "sh", "-c", script);
    await create(
      on,
      "own",
      "--log-driver=json-file",
      "--log-opt=max-size=1m",
      "base:1",
      "sleep",
      "1000",
    );
    const readLog = (tail: number) =>
      on.command(
        "sh",
        "-c",
        `docker -H "$0" service logs --raw --tail ${tail} loud | cut -c1-4`,
        `unix://${on.agentSocket}`,
      );
    await until("the output has ended", async () => (await readLog(1)) === "last\n", WAIT_MS);
    assert.equal(await readLog(2000), `${"1234\n".repeat(1999)}last\n`);
    const files = await on.command("find", engineRoot, "-name", "*-json.log*", "-size", "+0");
    assert.equal(files.trim().split("\n").length, 5);
    assert.deepEqual(await readLogOptions(on, "own"), { "max-size": "1m" });
    await on.docker("service", "rm", "loud", "own");
    await until("the logs are gone", async () => (await on.engine("ps", "-aq")) === "", WAIT_MS);
  });

  hostTest(
    "removes its own unused images, and takes no new tasks until it has room",
    async (on) => {
      await using registry = new Registry(archive);
      const address = `${network?.outside}:${await registry.listen(network?.outside ?? "")}`;
      const publish = (name: string): string => {
        const variant = join(directory, `${name}.tar`);
        copyFileSync(archive, variant);
        appendFileSync(variant, Buffer.alloc(512 * name.length));
        registry.push(variant);
        return `${address}/${name}`;
      };
      await on.engine("pull", publish("u"));
      await create(on, "user", `${address}/u`, "sleep", "1000");
      await findContainer(on, "user");
      await create(on, "gone", publish("gg"), "sleep", "1000");
      await findContainer(on, "gone");
      await on.docker("swarm", "update", "--task-history-limit=0");
      await create(on, "db", "--mount=source=data,target=/data", publish("old"), "sleep", "1000");
      await findContainer(on, "db");
      await on.docker("service", "update", "-d", "--no-resolve-image", "--image=base:1", "db");
      await on.docker("service", "rm", "user", "gone");
      const db = await findContainer(on, "db", "--filter=ancestor=base:1");
      await until(
        "one task's container is left",
        async () =>
          (await on.engine("ps", "-aq", "--filter=label=com.docker.swarm.task.id")) === db,
        WAIT_MS,
      );

      const free = Number(await on.command("stat", "-f", "-c", "%a", engineRoot)) * 4096;
      const ballast = join(engineRoot, "ballast");
      await on.command("fallocate", "-l", String(free - 10 * MIB), ballast);
      const listProblems = async () => {
        const overview: ClusterOverview = JSON.parse(await request(on, "internal/ui/overview"));
        return overview.Problems.map(({ Code }) => Code);
      };
      await until(
        "the problem is listed",
        async () => (await listProblems()).includes("disk-pressure"),
        WAIT_MS,
      );
      assert.match(await request(on, "agent/metrics"), /node\.disk\.pressure","Value":1/);
      const listImages = async () =>
        (await on.engine("images", "--format={{.Repository}}")).split("\n");
      await until(
        "the unused image is gone",
        async () => !(await listImages()).includes(`${address}/gg`),
        WAIT_MS,
      );

      await create(on, "new", "base:1", "sleep", "1000");
      await on.docker("service", "update", "-d", "--force", "db");
      await until(
        "the pinned task is replaced",
        async () => (await findContainer(on, "db")) !== db,
        WAIT_MS,
      );
      const why = await on.command(on.program, "why", `--http-addr=${on.address}:8500`, "new");
      assert.match(why, /Free disk space on h1/);
      const images = await listImages();
      for (const name of ["u", "old"]) assert(images.includes(`${address}/${name}`), name);

      await on.command("rm", ballast);
      await findContainer(on, "new");
      assert(!(await listProblems()).includes("disk-pressure"));
    },
  );

  hostTest("keeps the engine's own log limit", async (on) => {
    await on.docker("service", "rm", "db", "new");
    await on.stopAgent();
    await on.stopEngine();
    engineCommand.push("--log-opt=max-size=3m");
    await on.startEngine();
    await on.startAgent();
    await untilSucceeds("the service is created", () =>
      create(on, "plain", "base:1", "sleep", "1000"),
    );
    assert.deepEqual(await readLogOptions(on, "plain"), { "max-size": "3m" });
  });
});
