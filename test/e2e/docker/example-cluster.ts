// Three hosts that can run examples/compose with the real Traefik. Busybox scripts stand in for the
// images of the application and the database, which cannot be built without a network.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { get } from "node:http";
import { join, resolve } from "node:path";
import { Network } from "../../support/network.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { findCurrentProgram } from "../../support/programs.ts";
import { buildBusyboxArchive, engineProgram, missingForEngine } from "./daemon.ts";
import { FAST_ELECTION_HCL, Host, verifyHosts } from "./host.ts";
import { Registry } from "./registry.ts";

export const EXAMPLE_FILE: string = resolve(
  import.meta.dirname,
  "../../../examples/compose/compose.yaml",
);
const TRAEFIK = findCurrentProgram("traefik");
/** The program that the example needs and this machine lacks, if any. */
export const missingForExample: string | undefined =
  missingForEngine() ?? (TRAEFIK === undefined ? "traefik" : undefined);
const DATA = "/var/lib/postgresql/data";
const RESPOND = "printf 'Content-Type: text/plain\\r\\n\\r\\nok'";

/**
 * The application exits unless its migration has run. It serves the list of all migrations. A
 * request for /cgi-bin/work uses CPU, and one for /cgi-bin/leak makes it allocate without limit.
 */
const createScripts = (version: string): Readonly<Record<string, string>> => ({
  shop: `case $1 in
    migrate) wget -qO- http://db/cgi-bin/migrate?${version} ;;
    check) wget -qO- http://127.0.0.1:8080/ ;;
    serve) wget -qO /tmp/index.html http://db/log && grep ${version} /tmp/index.html || exit 1
      mkdir /tmp/cgi-bin; cp /bin/work /bin/leak /tmp/cgi-bin
      trap 'echo "loading the whole catalog"; all=x; while :; do all=$all$all; done' USR1
      httpd -p 8080 -h /tmp; trap 'sleep 1; exit 0' TERM; sleep 1000 & wait ;;
  esac`,
  database: `mkdir -p ${DATA}/cgi-bin; cp /bin/migrate ${DATA}/cgi-bin; touch ${DATA}/log
    sleep 2; httpd -h ${DATA}; trap 'exit 0' TERM; sleep 1000 & wait`,
  migrate: `printf '%s ' "$QUERY_STRING" >> ${DATA}/log; ${RESPOND}`,
  work: `i=0; while [ $i -lt 20000 ]; do i=$((i + 1)); done; ${RESPOND}`,
  leak: `${RESPOND}; kill -USR1 1`,
  pg_isready: "wget -qO- http://127.0.0.1/log",
});

/** A Compose override file that selects the stand-ins. */
export const STAND_IN_OVERRIDE = {
  services: {
    traefik: {
      image: "base:1",
      pull_policy: "never",
      entrypoint: ["/traefik", "--providers.swarm.refreshSeconds=1"],
      volumes: [`${TRAEFIK}:/traefik:ro`, "/lib:/lib:ro", "/lib64:/lib64:ro"],
    },
    app: { entrypoint: ["shop"] },
    migrate: { entrypoint: ["shop"] },
    db: { image: "base:1", pull_policy: "never", command: ["database"] },
  },
};

/** Returns the body of a successful response on port 8080, or else a description of the failure. */
export function requestShop(host: Host, path = "/"): Promise<string> {
  return new Promise((done) => {
    get(`http://${host.address}:8080${path}`, { agent: false }, async (response) => {
      const body = await response.toArray().then((chunks) => chunks.join(""), String);
      done(response.statusCode === 200 ? body.trim() : `status ${response.statusCode}`);
    }).on("error", (error) => done(error.message));
  });
}

interface StartOptions {
  /** The `USER:PASSWORD` that the registry requires. By default it requires none. */
  readonly login?: string;
  /** Serves the web UI, and lets a browser on this machine administer the swarm. */
  readonly servesUi?: boolean;
}

/** A swarm of one manager and two workers, and a registry with the application's image. */
export class ExampleCluster implements AsyncDisposable {
  readonly directory: string = createTempDirectory("c");
  hosts: readonly Host[] = [];
  registryAddress = "";
  #network: Network | undefined;
  #registry: Registry | undefined;

  get manager(): Host {
    return this.hosts[0] ?? assert.fail("the cluster has not started");
  }

  async start({ login, servesUi = false }: StartOptions): Promise<void> {
    this.#network = new Network(3);
    const { outside } = this.#network;
    const archive = await this.#buildArchive("v1");
    this.#registry = new Registry(archive, login);
    this.registryAddress = `${outside}:${await this.#registry.listen(outside)}`;
    const uiFlags = ["-ui", `-hcl=http_config { allow_admin_from = ["${outside}/32"] }`];
    this.hosts = this.#network.hosts.map(
      (host, index) =>
        new Host({
          ...host,
          name: `h${index + 1}`,
          directory: join(this.directory, `${index + 1}`),
          engineCommand: [engineProgram(), `--insecure-registry=${this.registryAddress}`],
          agentFlags: [`-hcl=${FAST_ELECTION_HCL}`, ...(servesUi ? uiFlags : [])],
        }),
    );
    const { hosts, manager } = this;
    await Promise.all(hosts.map((host) => host.start()));
    // The hosts reach the registry and each other, but nothing else.
    for (const host of hosts) await host.command("ip", "route", "del", "default");
    await Promise.all(hosts.map((host) => host.engine("import", archive, "base:1")));
    await manager.docker("swarm", "init", "--listen-addr", manager.address);
    const token = await manager.docker("swarm", "join-token", "-q", "worker");
    for (const host of hosts.slice(1)) {
      const flags = ["--listen-addr", host.address, "--token", token];
      await host.docker("swarm", "join", ...flags, `${manager.address}:2377`);
    }
  }

  /** Pushes a version of the application's image as `latest`. */
  async push(version: string): Promise<void> {
    this.#registry?.push(await this.#buildArchive(version));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    try {
      await verifyHosts(this.hosts);
    } finally {
      await Promise.all(
        [...this.hosts, this.#registry].map((each) => each?.[Symbol.asyncDispose]()),
      );
      this.#network?.[Symbol.dispose]();
      removeDirectory(this.directory);
    }
  }

  async #buildArchive(version: string): Promise<string> {
    const { directory } = this;
    const archive = join(directory, `${version}.tar`);
    await buildBusyboxArchive(archive);
    mkdirSync(join(directory, "bin"), { recursive: true });
    const scripts = Object.entries(createScripts(version));
    for (const [name, script] of scripts)
      writeFileSync(join(directory, "bin", name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
    const paths = scripts.map(([name]) => `./bin/${name}`);
    execFileSync("tar", ["-C", directory, "-rf", archive, ...paths]);
    return archive;
  }
}
