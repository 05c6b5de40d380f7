// Deploys examples/compose on three hosts with the real Traefik. Busybox scripts stand in for the
// images of the application and the database, which cannot be built without a network.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { copyFileSync, mkdirSync, writeFileSync } from "node:fs";
import { get } from "node:http";
import { join, resolve } from "node:path";
import { after, before, describe, it } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { Network } from "../../support/network.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { findCurrentProgram, PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";
import { buildBusyboxArchive, engineProgram, missingForEngine } from "./daemon.ts";
import { Host } from "./host.ts";
import { Registry } from "./registry.ts";

const EXAMPLE = resolve(import.meta.dirname, "../../../examples/compose/compose.yaml");
const TRAEFIK = findCurrentProgram("traefik");
const missing = missingForEngine() ?? (TRAEFIK === undefined ? "traefik" : undefined);
const LOGIN = "me:secret";
const DATA = "/var/lib/postgresql/data";

/** The application exits unless its migration has run. It serves the list of all migrations. */
const createScripts = (version: string): Readonly<Record<string, string>> => ({
  shop: `case $1 in
    migrate) wget -qO- http://db/cgi-bin/migrate?${version} ;;
    check) wget -qO- http://127.0.0.1:8080/ ;;
    serve) wget -qO /tmp/index.html http://db/log && grep ${version} /tmp/index.html || exit 1
      httpd -p 8080 -h /tmp; trap 'sleep 1; exit 0' TERM; sleep 1000 & wait ;;
  esac`,
  database: `mkdir -p ${DATA}/cgi-bin; cp /bin/migrate ${DATA}/cgi-bin; touch ${DATA}/log
    sleep 2; httpd -h ${DATA}; trap 'exit 0' TERM; sleep 1000 & wait`,
  migrate: `printf '%s ' "$QUERY_STRING" >> ${DATA}/log; printf 'Content-Type: text/plain\\r\\n\\r\\nok'`,
  pg_isready: "wget -qO- http://127.0.0.1/log",
});

const OVERRIDE = {
  services: {
    traefik: {
      image: "base:1",
      pull_policy: "never",
      entrypoint: ["/traefik", "--providers.swarm.refreshSeconds=1"],
      volumes: [`${TRAEFIK}:/traefik:ro`, "/lib:/lib:ro", "/lib64:/lib64:ro"],
    },
    // The test counts three tasks, so its requests must not add replicas.
    app: { entrypoint: ["shop"], deploy: { labels: { "kvorum.autoscale.max": "3" } } },
    migrate: { entrypoint: ["shop"] },
    db: { image: "base:1", pull_policy: "never", command: ["database"] },
  },
};

describe("a Compose project on three hosts", { timeout: 600_000 }, () => {
  const directory = createTempDirectory("c");
  const project = join(directory, "shop");
  let network: Network | undefined;
  let registry: Registry | undefined;
  let hosts: readonly Host[] = [];
  const getManager = (): Host => hosts[0] ?? assert.fail("no hosts");

  const buildArchive = async (version: string): Promise<string> => {
    const archive = join(directory, `${version}.tar`);
    await buildBusyboxArchive(archive);
    mkdirSync(join(directory, "bin"), { recursive: true });
    for (const [name, script] of Object.entries(createScripts(version)))
      writeFileSync(join(directory, "bin", name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
    execFileSync("tar", [
      "-C",
      directory,
      "-rf",
      archive,
      ...Object.keys(createScripts(version)).map((name) => `./bin/${name}`),
    ]);
    return archive;
  };
  const compose = (...args: readonly string[]): Promise<string> => {
    const env = [`KVORUM_HTTP_ADDR=${getManager().address}:8500`, `DOCKER_CONFIG=${directory}`];
    return getManager().command(
      "env",
      "-C",
      project,
      "-u",
      "DOCKER_HOST",
      ...env,
      PROGRAM,
      "compose",
      ...args,
    );
  };
  /** Returns the body of a successful response, or else a description of the failure. */
  const request = (host: Host): Promise<string> =>
    new Promise((done) => {
      get(`http://${host.address}:8080/`, { agent: false }, async (response) => {
        const body = await response.toArray().then((chunks) => chunks.join(""), String);
        done(response.statusCode === 200 ? body.trim() : `status ${response.statusCode}`);
      }).on("error", (error) => done(error.message));
    });

  before(async () => {
    if (missing !== undefined) return;
    network = new Network(3);
    const archive = await buildArchive("v1");
    registry = new Registry(archive, LOGIN);
    const address = `${network.outside}:${await registry.listen(network.outside)}`;
    const engineCommand = [engineProgram(), `--insecure-registry=${address}`];
    hosts = network.hosts.map(
      (host, index) =>
        new Host({
          ...host,
          name: `h${index + 1}`,
          folder: join(directory, `${index + 1}`),
          engineCommand,
        }),
    );
    await Promise.all(hosts.map((host) => host.start()));
    // The hosts reach the registry and each other, but nothing else.
    for (const host of hosts) await host.command("ip", "route", "del", "default");
    await Promise.all(hosts.map((host) => host.engine("import", archive, "base:1")));
    const manager = getManager();
    await manager.docker("swarm", "init", "--listen-addr", manager.address);
    const token = await manager.docker("swarm", "join-token", "-q", "worker");
    for (const host of hosts.slice(1))
      await host.docker(
        "swarm",
        "join",
        "--listen-addr",
        host.address,
        "--token",
        token,
        `${manager.address}:2377`,
      );
    mkdirSync(project);
    copyFileSync(EXAMPLE, join(project, "compose.yaml"));
    writeFileSync(join(project, "compose.override.yaml"), JSON.stringify(OVERRIDE));
    writeFileSync(join(project, ".env"), `REGISTRY=${address}\nHTTP_PORT=8080\nDB_PASSWORD=x\n`);
    writeFileSync(
      join(directory, "config.json"),
      JSON.stringify({ auths: { [address]: { auth: btoa(LOGIN) } } }),
    );
  });
  after(async () => {
    await Promise.all([...hosts, registry].map((each) => each?.[Symbol.asyncDispose]()));
    network?.[Symbol.dispose]();
    removeDirectory(directory);
  });

  it("starts in order, and rolls out a newly pushed latest without losing a request", async (t) => {
    if (missing !== undefined) return cannotRun(t, missing);
    await compose("up", "-d");
    await compose("up", "--wait");
    for (const host of hosts)
      await until(
        `${host.name} serves the application`,
        async () => (await request(host)) === "v1",
        120_000,
      );

    const responses = new Map<string, number>();
    let isDeploying = true;
    const clients = hosts.map(async (host) => {
      while (isDeploying) {
        const response = await request(host);
        responses.set(response, (responses.get(response) ?? 0) + 1);
      }
    });
    try {
      registry?.push(await buildArchive("v2"));
      await compose("up", "--wait");
      await until(
        "the old tasks have stopped",
        async () => (await compose("ps", "-q", "app")).trim().split("\n").length === 3,
        120_000,
      );
    } finally {
      isDeploying = false;
      await Promise.all(clients);
    }
    t.diagnostic(JSON.stringify([...responses]));
    assert.deepEqual([...responses.keys()].sort(), ["v1", "v1 v2"]);
    const states = await getManager().docker(
      "stack",
      "ps",
      "shop",
      "--format",
      "{{.CurrentState}}",
    );
    assert.doesNotMatch(states, /Failed|Rejected/);
  });

  it("keeps the database's volume until down -v", async (t) => {
    if (missing !== undefined) return cannotRun(t, missing);
    const listVolumes = async (): Promise<string> =>
      (await Promise.all(hosts.map((host) => host.engine("volume", "ls", "-q")))).join("");
    await compose("down");
    assert.equal(await listVolumes(), "shop_data");
    await compose("down", "-v");
    await until("the volume is deleted", async () => (await listVolumes()) === "", 60_000);
  });

  it("pins a built image that is in no registry to the local node", async (t) => {
    if (missing !== undefined) return cannotRun(t, missing);
    const build = (text: string): void =>
      writeFileSync(
        join(project, "Dockerfile"),
        `FROM base:1\nCMD ["sh", "-c", "echo ${text}; exec sleep 1000"]\n`,
      );
    const service = { build: ".", scale: 2, stop_grace_period: "1s" };
    writeFileSync(join(project, "local.yaml"), JSON.stringify({ services: { tool: service } }));
    const local = (...args: readonly string[]): Promise<string> =>
      compose("-f", "local.yaml", ...args);
    for (const text of ["first", "second"]) {
      build(text);
      await local("up", "--build", "--wait");
      await until(
        `the tasks print ${text}`,
        async () => (await local("logs")).includes(text),
        60_000,
      );
    }
    assert.match(await local("ps", "--format", "{{.Node}}"), /^(h1\n){2,}$/);
  });
});
