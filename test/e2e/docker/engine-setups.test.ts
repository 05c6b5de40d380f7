// Runs Compose projects on the engines that differ most from Docker with the classic image store.
import assert from "node:assert/strict";
import { appendFileSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { it } from "node:test";
import { Scope } from "../../../src/lib/util/scope.ts";
import { cannotRun } from "../../support/missing.ts";
import { Network } from "../../support/network.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { findCurrentProgram, PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";
import { buildBusyboxArchive, missingForEngine } from "./daemon.ts";
import { Host } from "./host.ts";
import { Registry } from "./registry.ts";

const DOCKERD = findCurrentProgram("engine", "dockerd");
const PODMAN = findCurrentProgram("podman");
const missing = missingForEngine();

/** Boots a host without a route out. The test starts its engine, and then calls `startAgent`. */
async function bootSite(scope: Scope, engineCommand: readonly string[] = []) {
  const directory = createTempDirectory("e");
  scope.defer(() => removeDirectory(directory));
  const network = scope.use(new Network(1));
  const [place = assert.fail()] = network.hosts;
  const host = scope.use(new Host({ ...place, name: "h1", directory, engineCommand }));
  await host.boot();
  await host.command("ip", "route", "del", "default");
  const archive = join(directory, "base.tar");
  await buildBusyboxArchive(archive);
  const project = join(directory, "app");
  mkdirSync(project);
  const setup = `export KVORUM_HTTP_ADDR=${host.address}:8500 PATH=${dirname(PROGRAM)}:$PATH`;
  return {
    ...{ directory, network, host, archive },
    write: (name: string, text: string) => writeFileSync(join(project, name), text),
    shell: (script: string) =>
      host
        .command("sh", "-ec", `unset DOCKER_HOST; ${setup}; cd ${project}; exec 2>&1; ${script}`)
        .catch((error: { stdout?: string }) =>
          assert.fail(`${script}: ${error.stdout}\n${host.readAgentLog().slice(-3000)}`),
        ),
    async startAgent() {
      await host.engine("import", archive, "base:1");
      await host.startAgent();
      await host.docker("swarm", "init", "--listen-addr", host.address);
    },
  };
}

it("keeps a local build and watches containerd's disk on the containerd store", async (t) => {
  if (missing !== undefined || DOCKERD === undefined) return cannotRun(t, missing ?? "dockerd");
  await using scope = new Scope();
  const flags = ["--containerd=/run/c.sock", "--insecure-registry=198.18.0.0/15"];
  const site = await bootSite(scope, [DOCKERD, ...flags]);
  const { host, shell, archive, network } = site;
  const root = join(site.directory, "c");
  await shell(`mkdir ${root}; mount -t tmpfs -o size=100m tmpfs ${root}`);
  site.write("c.toml", 'version = 3\ndisabled_plugins = ["io.containerd.grpc.v1.cri"]');
  host.spawn("containerd", [
    ...["env", `PATH=${dirname(DOCKERD)}:${process.env["PATH"]}`, "containerd"],
    ...[`--config=${site.directory}/app/c.toml`, `--root=${root}`, "--address=/run/c.sock"],
  ]);
  await host.startEngine();
  await site.startAgent();

  const registry = scope.use(new Registry(archive));
  const image = `${network.outside}:${await registry.listen(network.outside)}/web`;
  await host.engine("pull", image);
  appendFileSync(archive, Buffer.alloc(512));
  registry.push(archive);
  const web = { build: ".", image, command: ["sleep", "1000"], stop_grace_period: "0s" };
  site.write("compose.yaml", JSON.stringify({ services: { web } }));
  site.write("Dockerfile", "FROM base:1\nENV BUILT=here\n");
  const pulled = await shell("kvorum compose up -d; kvorum service inspect app_web");
  assert(pulled.includes(registry.digest), "an outdated pull is not taken for a local build");
  await shell("kvorum compose up --wait --wait-timeout 60 --build");
  assert.match(await shell("kvorum compose up -d"), /app_web is up to date/);

  await shell(`fallocate -l $(($(stat -f -c %a ${root}) * 4096 - 2000000)) ${root}/ballast`);
  await until("the node is short of space", () =>
    host.readAgentLog().includes(`the file system of ${root} is nearly full`),
  );
});

it("starts, restarts and removes a service with a port and a volume on Podman", async (t) => {
  if (missing !== undefined || PODMAN === undefined) return cannotRun(t, missing ?? "Podman");
  await using scope = new Scope();
  const site = await bootSite(scope);
  const { directory, host, shell } = site;
  const prefix = dirname(dirname(PODMAN));
  site.write(
    "containers.conf",
    `[containers]\ndefault_ulimits = []\nlog_driver = "k8s-file"
    [engine]\ncgroup_manager = "cgroupfs"\nevents_logger = "file"\nlock_type = "file"
    runtime = "runc"\nhelper_binaries_dir = ["${prefix}/lib/podman"]
    [network]\nnetwork_config_dir = "${directory}/n"`,
  );
  const settings = `${directory}/.config/containers`;
  await shell(`mkdir -p ${settings}; cp ${prefix}/etc/containers/policy.json ${settings}`);
  host.spawn("engine", [
    ...["env", `HOME=${directory}`, `PATH=${process.env["PATH"]}:${prefix}/bin`],
    ...[`CONTAINERS_CONF=${directory}/app/containers.conf`, PODMAN, `--root=${directory}/d`],
    ...["system", "service", "--time=0", host.engineAddress],
  ]);
  await until("Podman responds", () => host.engine("version"), 30_000, 500);
  await site.startAgent();

  const script = "printf x >> /data/index.html; echo started; exec httpd -f -h /data";
  const web = {
    ...{ image: "base:1", pull_policy: "never", command: ["sh", "-c", script] },
    ...{ ports: ["8080:80"], volumes: ["data:/data"], restart: "always", stop_grace_period: "0s" },
  };
  site.write("compose.yaml", JSON.stringify({ services: { web }, volumes: { data: {} } }));
  const waitForPage = (page: string) =>
    until(`the page is ${page}`, async () => {
      const signal = AbortSignal.timeout(5_000);
      return (await (await fetch(`http://${host.address}:8080`, { signal })).text()) === page;
    });
  await shell("kvorum compose up --wait --wait-timeout 60");
  await waitForPage("x");
  await host.engine("kill", await host.engine("ps", "-q", "--filter=name=sandbox"));
  await waitForPage("xx");
  assert.equal(await shell("kvorum compose exec -T web cat /data/index.html < /dev/null"), "xx");
  assert.match(await shell("kvorum compose stop; kvorum compose logs"), /\| started/);
  assert.match(await shell("kvorum volume export app_data d.tar; tar -tf d.tar"), /index\.html/);
  const data = `${directory}/d/volumes/app_data/_data`;
  await shell(`mv ${data} disk; mkdir ${data}; mount --bind disk ${data}`);
  await shell("kvorum volume adopt app_data; kvorum compose start");
  await waitForPage("xxx");
  await shell(`kvorum compose stop; umount ${data}; kvorum compose start`);
  await until("the task waits for its data", async () =>
    /an empty directory is in its place/.test(await shell("kvorum why app_web")),
  );
  await shell(`mount --bind disk ${data}`);
  await waitForPage("xxxx");
  await shell(`umount -l ${data}`);
  assert.doesNotMatch(await shell("kvorum compose down -v"), /Warning/);
  await until("nothing is left", async () => (await host.engine("ps", "-aq")) === "", 60_000, 500);
  assert.equal(await host.engine("volume", "ls", "-q"), "");
});
