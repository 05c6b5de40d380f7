// Delivers built images and project files to three hosts that have no registry.
import assert from "node:assert/strict";
import { chmodSync, chownSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { after, before, describe, it } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { Network } from "../../support/network.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";
import {
  buildBusyboxArchive,
  engineProgram,
  missingForEngine,
  oldEngineProgram,
} from "./daemon.ts";
import { Host } from "./host.ts";

const DOCKERFILE = "FROM base\nCOPY version /www/version\n";
const COMPOSE_FILE = `
name: shop
services:
  app:
    build: app
    command: [busybox, httpd, -f, -p, "80", -h, /www]
    ports: ["8080:80"]
    volumes: ["./conf:/conf:ro", "./motd:/etc/motd:ro"]
    stop_grace_period: 1s
    healthcheck: { test: [CMD, busybox, wget, -qO-, "127.0.0.1/version"], interval: 1s }
`;
const missing = missingForEngine();

describe("deliveries between three hosts", { timeout: 600_000 }, () => {
  const directory = createTempDirectory("d");
  let network: Network | undefined;
  let hosts: readonly Host[] = [];
  const host = (number: number): Host => hosts[number - 1] ?? assert.fail("no such host");
  const shell = (script: string): Promise<string> => {
    const setup = `export KVORUM_HTTP_ADDR=${host(1).address}:8500 PATH=${dirname(PROGRAM)}:$PATH`;
    const prefix = `unset DOCKER_HOST; ${setup}; cd ${directory}/shop; exec 2>&1`;
    return host(1)
      .command("sh", "-ec", `${prefix}; ${script}`)
      .catch((error: Error & { stdout?: string }) => assert.fail(`${script}: ${error.stdout}`));
  };
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(directory, "shop", path)), { recursive: true });
    writeFileSync(join(directory, "shop", path), text);
  };
  const joinSwarm = async (worker: Host): Promise<void> => {
    const token = await host(1).docker("swarm", "join-token", "-q", "worker");
    const flags = ["--listen-addr", worker.address, "--token", token];
    await worker.docker("swarm", "join", ...flags, `${host(1).address}:2377`);
  };
  /** Runs a script in a host's container of a service. */
  const exec = async (on: Host, service: string, script: string): Promise<string> => {
    const [id = ""] = (await on.engine("ps", "-q", `--filter=name=shop_${service}`)).split("\n");
    return on.engine("exec", id, "busybox", "sh", "-c", script);
  };

  before(async () => {
    if (missing !== undefined) return;
    network = new Network(3);
    const archive = join(directory, "base.tar");
    await buildBusyboxArchive(archive);
    hosts = network.hosts.map((each, at) => {
      const name = `h${at + 1}`;
      // Images pass from the containerd image store to the classic one, and back.
      const engineCommand = [name === "h2" ? oldEngineProgram() : engineProgram()];
      return new Host({ ...each, name, directory: join(directory, name), engineCommand });
    });
    await Promise.all(hosts.map((each) => each.start()));
    for (const each of hosts) await each.command("ip", "route", "del", "default");
    await host(1).engine("import", archive, "base");
    await host(1).docker("swarm", "init", "--listen-addr", host(1).address);
    await joinSwarm(host(2));
    write("app/Dockerfile", DOCKERFILE);
    write("app/version", "1");
    write("motd", "hello");
    write("conf/empty", "");
    chownSync(join(directory, "shop/conf/empty"), 12, 34);
    chmodSync(join(directory, "shop/conf/empty"), 0o640);
    symlinkSync("empty", join(directory, "shop/conf/link"));
    // The hosts share a file system, so hide the project from the workers.
    for (const each of hosts.slice(1))
      await each.command("mount", "-t", "tmpfs", "tmpfs", join(directory, "shop"));
    write("compose.yaml", COMPOSE_FILE);
  });
  after(async () => {
    await Promise.all(hosts.map((each) => each[Symbol.asyncDispose]()));
    network?.[Symbol.dispose]();
    removeDirectory(directory);
  });

  it("spreads a built image, and changes nothing if a rebuild gives the same image", async (t) => {
    if (missing !== undefined) return cannotRun(t, missing);
    const output = await shell("kvorum compose up --wait --wait-timeout 60 --scale app=2");
    assert.doesNotMatch(output, /Warning/);
    for (const number of [1, 2]) assert.equal(await exec(host(number), "app", "cat /www/*"), "1");
    const tags = await host(2).engine("images", "--format={{.Repository}}");
    assert.equal(tags, "kvorum.invalid/shop-app");
    assert.match(await shell("kvorum compose up -d --build --scale app=2"), /is up to date/);
  });

  it("copies an image and files to a node that runs no task of the service", async (t) => {
    if (missing !== undefined) return cannotRun(t, missing);
    // The label makes the image differ from the one that the second host already has.
    const build = { context: "app", labels: { spare: "1" } };
    const one = { build, volumes: ["./app:/app:ro"], deploy: { replicas: 0 } };
    write("spare.yaml", JSON.stringify({ name: "spare", services: { one } }));
    assert.doesNotMatch(await shell("kvorum compose -f spare.yaml up -d"), /Warning/);
    assert.match(await host(2).engine("images"), /kvorum.invalid\/spare-one/);
    await shell("kvorum compose -f spare.yaml down");
  });

  it("copies read-only files with their modes, and delivers an edit on restart", async (t) => {
    if (missing !== undefined) return cannotRun(t, missing);
    const script = "busybox stat -c '%a %u:%g %s %N' /conf/*; cat /etc/motd";
    assert.equal(
      await exec(host(2), "app", script),
      "640 12:34 0 /conf/empty\n777 0:0 5 '/conf/link' -> 'empty'\nhello",
    );
    write("motd", "edited");
    assert.match(
      await shell("kvorum compose exec -T app busybox true"),
      /an earlier copy of .*motd/,
    );
    for (const number of [1, 2]) await exec(host(number), "app", `echo ${number} > /own`);
    assert.doesNotMatch(await shell("kvorum compose restart app"), /Warning/);
    for (const number of [1, 2])
      assert.equal(await exec(host(number), "app", "cat /etc/motd /own"), `edited${number}`);
    await shell("kvorum compose up --wait --wait-timeout 60 --scale app=2");
    assert.equal(await exec(host(2), "app", "cat /own"), "2");
  });

  it("keeps the files of an exited container that is started after an edit", async (t) => {
    if (missing !== undefined) return cannotRun(t, missing);
    const command = ["sh", "-c", "cat /word >> /words; echo words=$$(cat /words)"];
    const one = { build: "app", command, volumes: ["./word:/word:ro"] };
    write("once.yaml", JSON.stringify({ name: "once", services: { one } }));
    const compose = (line: string) => shell(`kvorum compose -f once.yaml ${line}`);
    write("word", "a");
    await compose("up -d");
    await until("it has exited", async () => /Exited/.test(await compose("ps -a")), 60_000, 500);
    write("word", "b");
    await compose("start");
    await until("it has both", async () => /words=ab/.test(await compose("logs")), 60_000, 500);
    await compose("down");
  });

  it("runs a command beside a directory that it mounts, without a warning", async (t) => {
    if (missing !== undefined) return cannotRun(t, missing);
    const run = "kvorum compose run --rm -q -v ./out:/out app sh -c 'echo done > /out/file'";
    assert.equal(await shell(`${run} < /dev/null; cat out/file`), "done\n");
  });

  it("rolls out a code change without losing a request", async (t) => {
    if (missing !== undefined) return cannotRun(t, missing);
    write("app/version", "2");
    let isDone = false;
    const update = shell("kvorum compose up --wait --wait-timeout 60 --build --scale app=2");
    const versions = new Set<string>();
    const load = async (): Promise<void> => {
      const url = `http://${host(1).address}:8080/version`;
      while (!isDone) {
        versions.add(await host(1).command("busybox", "wget", "-qO-", url));
        await new Promise((resolve) => setTimeout(resolve, 100));
      }
    };
    await Promise.all([update.finally(() => (isDone = true)), load()]);
    assert.deepEqual([...versions], ["1", "2"]);
  });

  for (const [number, store] of [
    [1, "containerd"],
    [2, "classic"],
  ] as const)
    it(`restarts a service whose image has lost all its tags in the ${store} store`, async (t) => {
      if (missing !== undefined) return cannotRun(t, missing);
      const one = {
        build: { context: "app", labels: { store } },
        command: ["busybox", "sleep", "1000"],
        stop_grace_period: "0s",
        deploy: { placement: { constraints: [`node.hostname==h${number}`] } },
      };
      write("untagged.yaml", JSON.stringify({ name: store, services: { one } }));
      const compose = (line: string) => shell(`kvorum compose -f untagged.yaml ${line}`);
      await compose("up --wait --wait-timeout 60");
      for (const each of hosts.slice(0, number)) {
        const tags = (await each.engine("images", "--format={{.Repository}}:{{.Tag}}")).split("\n");
        await each.engine("rmi", "-f", ...tags.filter((tag) => tag.includes(`${store}-one`)));
      }
      assert.doesNotMatch(await compose("restart"), /Warning/);
      assert.equal(await compose("exec -T one cat /www/version < /dev/null"), "2");
      await compose("down");
    });

  it("reports an unavailable image, and copies it once a node that holds it is reachable", async (t) => {
    if (missing !== undefined) return cannotRun(t, missing);
    await shell("kvorum node update --availability drain h1");
    await host(1).stopEngine();
    await host(2).stopAgent();
    await joinSwarm(host(3));
    await shell("kvorum service scale -d shop_app=3");
    const reason = /waits for the image shop-app \(\w+\): no reachable node has it/;
    await until(
      "why names the image",
      async () => reason.test(await shell("kvorum why shop_app || :")),
      90_000,
      2_000,
    );
    await host(2).startAgent();
    await until(
      "h3 runs it",
      async () => (await exec(host(3), "app", "cat /www/* /etc/motd")) === "2edited",
      90_000,
      1_000,
    );
  });
});
