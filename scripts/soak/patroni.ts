import assert from "node:assert/strict";
import { chownSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { RunningProgram } from "../../test/support/processes.ts";
import type { ServerProcess } from "../../test/support/server-process.ts";
import { until, untilSucceeds } from "../../test/support/until.ts";
import type { Load } from "./load.ts";
import { HTTPS_PORT, runProgram, SETTLE_TIMEOUT_MS, type Site } from "./site.ts";

/** Debian 12's PostgreSQL, which matches its Patroni. */
export const POSTGRES_BIN = "/usr/lib/postgresql/15/bin";
/** PostgreSQL refuses to run as root. */
const NOBODY = 65534;
const REST_PORT = 8008;
const QUERY_TIMEOUT_MS = 20_000;
/** Patroni logs this when it handles SIGHUP, before its next request to the agent. */
const RELOAD_MESSAGE = "Reloading PostgreSQL configuration";

/** A synchronously replicated PostgreSQL on the client hosts, with a writer that inserts rows. */
export class Patroni implements Load {
  readonly name = "patroni";
  readonly intervalMs = 5_000;
  readonly #site: Site;
  readonly #members = new Map<ServerProcess, RunningProgram>();
  readonly #acknowledged: number[] = [];
  #sequence = 0;

  constructor(site: Site) {
    this.#site = site;
  }

  async start(): Promise<void> {
    for (const agent of this.#site.clients)
      this.#members.set(agent, startMember(this.#site, agent));
    const hasStandby = async (): Promise<boolean> => (await this.listHosts("sync")).length > 0;
    await until("Patroni has a standby", hasStandby, 2 * SETTLE_TIMEOUT_MS, 1_000);
    await untilSucceeds("a table", () => this.#query("CREATE TABLE IF NOT EXISTS soak (id int)"));
  }

  async step(): Promise<void> {
    assert((await this.listHosts("primary")).length <= 1, "Patroni has two primaries");
    await this.#query(`INSERT INTO soak VALUES (${++this.#sequence})`);
    this.#acknowledged.push(this.#sequence);
  }

  async verify(): Promise<void> {
    const stored = new Set((await this.#query("SELECT id FROM soak")).split("\n").map(Number));
    const lost = this.#acknowledged.filter((id) => !stored.has(id));
    assert(lost.length === 0, `PostgreSQL has lost the rows ${lost.join(", ")}`);
    assert.equal((await this.listHosts("sync")).length, 1, "Patroni has no standby");
  }

  async switchToken(): Promise<void> {
    for (const [agent, member] of this.#members) {
      const readLog = (): string => readFileSync(getLogFile(agent), "utf8");
      const logStart = readLog().length;
      writeConfig(this.#site, agent);
      member.signal("SIGHUP");
      const hasReloaded = (): boolean => readLog().includes(RELOAD_MESSAGE, logStart);
      await until(`Patroni has reloaded on ${agent.name}`, hasReloaded, SETTLE_TIMEOUT_MS, 1_000);
    }
  }

  /** Returns the number of promotions since the start. */
  async countPromotions(): Promise<number> {
    const timeline = await this.#query("SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8)");
    return Number.parseInt(timeline, 16) - 1;
  }

  /** Lists the agents on whose hosts Patroni reports a role. */
  async listHosts(role: "primary" | "sync"): Promise<ServerProcess[]> {
    const hasRole = async ({ address }: ServerProcess): Promise<boolean> => {
      const signal = AbortSignal.timeout(QUERY_TIMEOUT_MS);
      const response = await fetch(`http://${address}:${REST_PORT}/${role}`, { signal });
      await response.arrayBuffer();
      return response.ok;
    };
    const results = await Promise.all(this.#site.clients.map(hasRole));
    return this.#site.clients.filter((_, at) => results[at]);
  }

  async #query(sql: string): Promise<string> {
    const hosts = this.#site.clients.map(({ address }) => address).join(",");
    const target = `host=${hosts} user=postgres target_session_attrs=read-write`;
    const options = { timeout: QUERY_TIMEOUT_MS, maxBuffer: 2 ** 26 };
    return (await runProgram(`${POSTGRES_BIN}/psql`, ["-XAtc", sql, target], options)).stdout;
  }
}

function getHome(agent: ServerProcess): string {
  return join(agent.directory, "patroni");
}

function getLogFile(agent: ServerProcess): string {
  return join(agent.directory, "patroni.log");
}

/** Writes a member's configuration with the current token, and returns its path. */
function writeConfig(site: Site, agent: ServerProcess): string {
  const home = getHome(agent);
  const listenOn = (port: number): object => ({
    listen: `${agent.address}:${port}`,
    connect_address: `${agent.address}:${port}`,
  });
  const config = {
    scope: "database",
    name: agent.name,
    restapi: listenOn(REST_PORT),
    watchdog: { mode: "off" },
    consul: {
      url: `https://127.0.0.1:${HTTPS_PORT}`,
      cacert: site.caFile,
      verify: true,
      token: readFileSync(site.applicationTokenFile, "utf8"),
      register_service: true,
      // The leader's session then lasts for its TTL, even if gossip declares its node failed.
      checks: [],
    },
    bootstrap: { dcs: { synchronous_mode: true, postgresql: { use_pg_rewind: true } } },
    postgresql: {
      ...listenOn(5432),
      bin_dir: POSTGRES_BIN,
      data_dir: join(home, "data"),
      authentication: { superuser: { username: "postgres" }, replication: { username: "replica" } },
      basebackup: { checkpoint: "fast" },
      parameters: { unix_socket_directories: "", dynamic_shared_memory_type: "mmap" },
      pg_hba: ["host all all all trust", "host replication all all trust"],
    },
  };
  const file = join(home, "patroni.yml");
  writeFileSync(file, JSON.stringify(config));
  return file;
}

function startMember(site: Site, agent: ServerProcess): RunningProgram {
  const home = getHome(agent);
  mkdirSync(home);
  chownSync(home, NOBODY, NOBODY);
  const file = writeConfig(site, agent);
  return new RunningProgram({
    command: "setpriv",
    args: [
      `--reuid=${NOBODY}`,
      `--regid=${NOBODY}`,
      "--clear-groups",
      "env",
      "-C",
      home,
      "patroni",
      file,
    ],
    logFile: getLogFile(agent),
    namespace: site.network.hosts[site.agents.indexOf(agent)]?.namespace,
    env: { HOME: home },
  });
}
