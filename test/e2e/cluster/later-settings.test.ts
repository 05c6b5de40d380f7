import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { Resolver } from "node:dns/promises";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { describe, it, type TestContext } from "node:test";
import { connect as connectTls } from "node:tls";
import { freeLoopback } from "../../support/addresses.ts";
import { markBackupDirectory } from "../../support/backup-marker.ts";
import { Cluster } from "../../support/cluster.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";

const ROOT_TOKEN = "11111111-1111-4111-8111-111111111111";

function createDirectory(t: TestContext): string {
  const directory = createTempDirectory("settings");
  t.after(() => removeDirectory(directory));
  return directory;
}

/** Starts a bootstrapping server, unless `config` specifies otherwise. */
async function startAgent(t: TestContext, config: Record<string, unknown>): Promise<ServerProcess> {
  const directory = createTempDirectory("agent");
  const agent = new ServerProcess({
    program: PROGRAM,
    name: config["server"] === false ? "c1" : "s1",
    address: `${await freeLoopback()}.1`,
    directory,
    config: { bootstrap: true, performance: { raft_multiplier: 1 }, ...config },
  });
  t.after(async () => {
    await agent.kill();
    removeDirectory(directory);
  });
  agent.start();
  await agent.waitForHttp();
  await until("there is a leader", async () => (await agent.api.leader()) !== "", 60_000);
  return agent;
}

describe("settings of current Consul", () => {
  it("uses the DNS token only for DNS, and the registration token only for registration", async (t) => {
    const { api, address } = await startAgent(t, {
      acl: {
        enabled: true,
        default_policy: "deny",
        tokens: { initial_management: ROOT_TOKEN, agent: ROOT_TOKEN, default: "anonymous" },
      },
      service: { name: "from-file" },
      ae_interval: "1s",
    });
    api.token = ROOT_TOKEN;
    const setToken = (name: string) =>
      until(`the ${name} token is set`, async () => {
        const body = JSON.stringify({ Token: ROOT_TOKEN });
        return (await api.request("PUT", `/v1/agent/token/${name}`, { body })).status === 200;
      });
    const listServices = async (): Promise<string> =>
      String((await api.request("GET", "/v1/catalog/services")).body);
    assert.doesNotMatch(await listServices(), /from-file/);
    await setToken("config_file_service_registration");
    await until(
      "the service is registered",
      async () => /from-file/.test(await listServices()),
      60_000,
    );

    const resolver = new Resolver();
    resolver.setServers([`${address}:8600`]);
    await assert.rejects(resolver.resolve4("from-file.service.consul"), { code: "ENOTFOUND" });
    await setToken("dns");
    assert.deepEqual(await resolver.resolve4("from-file.service.consul"), [address]);
    api.token = "";
    assert.equal(await listServices(), "{}");
  });

  it("reloads a changed configuration file automatically and enforces the new request limits", async (t) => {
    const server = await startAgent(t, {
      auto_reload_config: true,
      telemetry: { enable_host_metrics: true },
    });
    const write = async (): Promise<number> => (await server.api.request("PUT", "/v1/kv/a")).status;
    assert.equal(await write(), 200);
    const path = join(server.directory, "config.json");
    const limits = { request_limits: { mode: "enforcing", write_rate: 0.1 } };
    writeFileSync(path, JSON.stringify({ ...JSON.parse(readFileSync(path, "utf8")), limits }));
    await until("writes are limited", async () => (await write()) === 429, 60_000);
    assert.equal((await server.api.request("GET", "/v1/kv/a")).status, 200);
    const metrics = await server.api.request("GET", "/v1/agent/metrics?format=prometheus");
    assert.match(String(metrics.body), /host_memory_total\S* [1-9]/);
  });

  it("applies the HTTP header limit and timeouts", { timeout: 120_000 }, async (t) => {
    const timeouts = { read_header_timeout: "1s", write_timeout: "3s", idle_timeout: "1s" };
    const { api, address } = await startAgent(t, {
      http_config: { max_header_bytes: 2000, ...timeouts },
    });
    const headers = { "X-Padding": "x".repeat(3000) };
    assert.equal((await api.request("GET", "/v1/kv/a", { headers })).status, 431);
    const head = (path: string): string => `GET ${path} HTTP/1.1\r\nHost: a\r\n`;
    const requests = [head("/"), `${head("/v1/kv/a")}\r\n`, `${head("/v1/kv/a?index=999")}\r\n`];
    await Promise.all(
      requests.map((text) => {
        const socket = connect(8500, address, () => socket.write(text)).resume();
        return once(socket, "close");
      }),
    );
  });

  it("serves HTTPS on a client with its auto_encrypt certificate", async (t) => {
    const cwd = createDirectory(t);
    for (const args of ["ca create", "cert create -server"])
      execFileSync(PROGRAM, ["tls", ...args.split(" ")], { cwd });
    const ca_file = join(cwd, "consul-agent-ca.pem");
    const server = await startAgent(t, {
      ca_file,
      cert_file: join(cwd, "dc1-server-consul-0.pem"),
      key_file: join(cwd, "dc1-server-consul-0-key.pem"),
      verify_incoming_rpc: true,
      auto_encrypt: { allow_tls: true },
    });
    const client = await startAgent(t, {
      server: false,
      bootstrap: false,
      retry_join: [server.address],
      ca_file,
      auto_encrypt: { tls: true },
      ports: { https: 8501 },
      advertise_reconnect_timeout: "1h",
    });
    const { Roots } = (await server.api.json("GET", "/v1/connect/ca/roots")) as {
      Roots: { RootCert: string }[];
    };
    const ca = Roots.map(({ RootCert }) => RootCert);
    const socket = connectTls({ host: client.address, port: 8501, servername: "localhost", ca });
    await once(socket, "secureConnect");
    socket.destroy();
    const members = await server.api.request("GET", "/v1/agent/members");
    assert.match(String(members.body), /"rc_tm":"1h0m0s"/);
  });
});

describe("scheduled backups", () => {
  it("continue after a leader change, and can be restored with the encryption key file", async (t) => {
    const root = createDirectory(t);
    const [directory, keyFile] = [join(root, "backups"), join(root, "key")];
    writeFileSync(keyFile, execFileSync(PROGRAM, ["keygen"]));
    const backup = {
      directory: markBackupDirectory(directory),
      interval: "2s",
      retain: 0,
      continuous: false,
    };
    await using cluster = await Cluster.form({
      servers: 3,
      config: { backup, data_key_file: keyFile },
    });
    const list = (): string[] =>
      existsSync(directory) ? readdirSync(directory).filter((name) => name.endsWith(".enc")) : [];
    const first = await cluster.leader();
    await until("the first leader saves a backup", () => list().length > 0, 60_000);
    await first.api.put("kept", "yes");
    await first.kill();
    const count = list().length;
    await until("the next leader saves a backup", () => list().length > count, 60_000);

    const [follower] = await cluster.followers();
    assert.ok(follower);
    await follower.api.put("kept", "no");
    const file = join(directory, list().sort()[count] ?? "");
    const restore = (...flags: string[]) =>
      spawnSync(
        PROGRAM,
        ["snapshot", "restore", `-http-addr=${follower.address}:8500`, ...flags, file],
        { encoding: "utf8" },
      );
    // The leader has the key itself.
    assert.equal(restore().stdout, "Restored snapshot\n");
    await follower.api.put("kept", "no");
    assert.equal(restore(`-key-file=${keyFile}`).stdout, "Restored snapshot\n");
    assert.equal(await follower.api.get("kept"), "yes");
    const metrics = await follower.api.request("GET", "/v1/agent/metrics?format=prometheus");
    assert.match(String(metrics.body), /backup_age_seconds\S* \d/);
  });

  it("are a problem while one server has another encryption key", async (t) => {
    const root = createDirectory(t);
    const keyFile = join(root, "key");
    const createKey = () => execFileSync(PROGRAM, ["keygen"], { encoding: "utf8" });
    const oldKey = createKey();
    writeFileSync(keyFile, oldKey);
    const backup = { directory: markBackupDirectory(join(root, "backups")) };
    await using cluster = await Cluster.form({
      servers: 2,
      config: { backup, data_key_file: keyFile },
    });
    const [leader, [follower = assert.fail()]] = [
      await cluster.leader(),
      await cluster.followers(),
    ];
    const isReported = () =>
      spawnSync(PROGRAM, ["status", `-http-addr=${follower.address}:8500`], {
        encoding: "utf8",
      }).stdout.includes("The key that restores the backup");
    assert.equal(isReported(), false);

    writeFileSync(keyFile, createKey() + oldKey);
    await follower.api.request("PUT", "/v1/agent/reload");
    await until("status reports the keys", isReported, 60_000);
    await leader.api.request("PUT", "/v1/agent/reload");
    await until("the problem ends", () => !isReported(), 60_000);
  });
});
