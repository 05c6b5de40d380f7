import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { freeLoopback } from "../../support/addresses.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";

describe("reloading an agent's configuration", { timeout: 120_000 }, () => {
  let directory: string;
  let server: ServerProcess;
  const writeExtraConfig = (settings: Readonly<Record<string, unknown>> | string): void =>
    writeFileSync(
      join(directory, "more.json"),
      typeof settings === "string" ? settings : JSON.stringify(settings),
    );
  const waitForLog = (text: string): Promise<unknown> =>
    until(`the log contains: ${text}`, () => server.process.log().includes(text));
  const reloads = (): number => server.process.log().split("Configuration reloaded").length - 1;

  before(async () => {
    directory = createTempDirectory("reload");
    writeExtraConfig({ node_meta: { rack: "1" } });
    const config = {
      bootstrap: true,
      performance: { raft_multiplier: 1, leave_drain_time: "1ms" },
    };
    server = new ServerProcess({
      program: PROGRAM,
      name: "s1",
      address: `${await freeLoopback()}.1`,
      directory: join(directory, "s1"),
      config,
    });
    server.start([`-config-file=${join(directory, "more.json")}`]);
    await server.waitForHttp();
    await until(
      "the server is the leader",
      async () => ((await server.api.json("GET", "/v1/status/leader")) as string) !== "",
    );
  });
  after(async () => {
    await server.kill();
    removeDirectory(directory);
  });

  it("applies reloadable settings and logs those that need a restart", async () => {
    await until("the catalog has the metadata", async () => (await meta())["rack"] === "1");
    writeExtraConfig({
      node_meta: { rack: "2" },
      service: { name: "web" },
      telemetry: { prefix_filter: ["-consul.raft"] },
      ports: { dns: 18_600 },
      datacenter: "dc9",
    });

    assert.equal((await server.api.request("PUT", "/v1/agent/reload")).status, 200);

    await until("the catalog is updated", async () => (await meta())["rack"] === "2");
    const self = (await server.api.json("GET", "/v1/agent/self")) as {
      readonly Meta: object;
      readonly Config: { readonly Datacenter: string };
    };
    assert.deepEqual(self.Meta, { "consul-network-segment": "", rack: "2" });
    assert.equal(self.Config.Datacenter, "dc1");
    await until("the service is registered", async () =>
      JSON.stringify(await server.api.json("GET", "/v1/agent/services")).includes('"web"'),
    );
    assert.ok(
      !JSON.stringify(await server.api.json("GET", "/v1/agent/metrics")).includes("consul.raft."),
    );
    await waitForLog(
      'Changed settings take effect at the next start: settings="datacenter, ports.dns"',
    );
  });

  it("keeps the old configuration and reports the error when a file is invalid", async () => {
    writeExtraConfig('{"node_meta": {"rack": "3"}, "log_level": 5}');
    const response = await server.api.request("PUT", "/v1/agent/reload");
    assert.equal(response.status, 500);
    assert.match(
      String(response.body),
      /more\.json: 1 error\(s\) decoding:\n\n\* 'log_level' expected type 'string', got unconvertible type 'float64'/,
    );

    server.process.signal("SIGHUP");

    await waitForLog("Cannot reload the configuration");
    assert.equal((await meta())["rack"], "2");
  });

  it("skips and reports an invalid service definition but applies the rest", async () => {
    writeExtraConfig({
      node_meta: { rack: "4" },
      services: [{ name: "web" }, { name: "odd", check: { ttl: "1s", status: "odd" } }],
    });
    const response = await server.api.request("PUT", "/v1/agent/reload");
    assert.equal(response.status, 500);
    assert.match(String(response.body), /Failed reloading services and checks: .*"odd"/);
    assert.deepEqual(Object.keys((await server.api.json("GET", "/v1/agent/services")) as object), [
      "web",
    ]);
    await until("the catalog is updated", async () => (await meta())["rack"] === "4");
  });

  it("applies the quota of a key prefix, and reports its usage", async () => {
    const put = (key: string) => server.api.request("PUT", `/v1/kv/${key}`, { body: "value" });
    await put("My.App/a");
    writeExtraConfig({ limits: { kv_prefix_quota_bytes: { "My.App/": 300 } } });
    await server.api.request("PUT", "/v1/agent/reload");
    const refused = await put("My.App/b");
    assert.equal(refused.status, 507);
    assert.match(String(refused.body), /"My\.App\/" hold 205 of 300 bytes/);
    assert.deepEqual([(await put("My.App/a")).status, (await put("other")).status], [200, 200]);
    const { body } = await server.api.request("GET", "/v1/agent/metrics");
    assert.match(String(body), /store\.prefix\.size_bytes",\s*"Value":\s*205/);
  });

  it("applies new limits: excess requests get an empty 429 and excess connections are refused", async () => {
    writeExtraConfig({
      limits: { rpc_rate: 0.001, rpc_max_burst: 2, http_max_conns_per_client: 1 },
    });
    const before = reloads();
    server.process.signal("SIGHUP");
    await until("the configuration is reloaded", () => reloads() > before);

    // The agent's background RPCs count against the same rate limit, so the number of allowed
    // requests varies.
    let response = await server.api.request("GET", "/v1/kv/x");
    for (let tries = 0; response.status === 404 && tries < 3; tries++)
      response = await server.api.request("GET", "/v1/kv/x");
    assert.equal(response.status, 429);
    assert.equal(String(response.body), "");
    assert.equal((await server.api.request("GET", "/v1/agent/self")).status, 200);
    const closed = await Promise.all(
      [1, 2, 3].map(
        () =>
          new Promise<boolean>((done) => {
            const socket = connect({ host: server.address, port: 8500 });
            socket.once("error", () => done(true));
            socket.once("close", () => done(true));
            socket.once("data", (bytes) => {
              done(String(bytes).includes("Too many connections"));
              socket.destroy();
            });
            socket.write("GET /v1/agent/self HTTP/1.1\r\nHost: x\r\n\r\n");
          }),
      ),
    );
    assert.ok(closed.includes(true));
  });

  const meta = async (): Promise<Readonly<Record<string, string>>> => {
    const found = (await server.api.json("GET", "/v1/catalog/node/s1")) as {
      readonly Node: { readonly Meta: Readonly<Record<string, string>> };
    } | null;
    return found?.Node.Meta ?? {};
  };
});
