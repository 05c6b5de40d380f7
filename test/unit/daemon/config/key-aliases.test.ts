import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { loadServiceAndCheckDefinitions } from "../../../../src/daemon/config/index.ts";
import { createMemoryFiles, load, loadServerConfig } from "./support.ts";

describe("key aliases from other Consul versions", () => {
  it("accepts ui_config and tls from Consul 1.9 to 1.19", async () => {
    const hcl = `data_dir = "/d"
      ui_config { enabled = true content_path = "/look/" }
      use_streaming_backend = true
      ports { grpc_tls = -1 http = 1 }
      TLS { https { cert_file = "/a.crt" } defaults { cert_file = "/b.crt" key_file = "/b.key" tls_min_version = "TLSv1_3" } }`;
    const { ui, tls, ports } = await load({
      flags: { "config-file": ["c.hcl"] },
      files: { "c.hcl": hcl },
    });
    assert.deepEqual([ui.enabled, ui.contentPath, ports.http], [true, "/look/", 1]);
    assert.deepEqual(
      [tls.https.certFile, tls.https.keyFile, tls.https.minVersion],
      ["/a.crt", "/b.key", "TLSv1.3"],
    );
  });

  it("accepts script, recursor and statsd_addr from Consul before 1.0", async () => {
    const { checks, services, dns, telemetry } = await loadServerConfig({
      recursor: "10.0.0.1",
      statsd_addr: "10.0.0.2:8125",
      check: { name: "disk", script: "df | grep -q data", interval: "30s" },
      services: [{ name: "web", checks: [{ Script: "true", interval: "1s" }] }],
    });
    assert.deepEqual([dns.recursors, telemetry.statsdAddress], [["10.0.0.1:53"], "10.0.0.2:8125"]);
    assert.deepEqual(checks, [
      { name: "disk", args: ["sh", "-c", "df | grep -q data"], interval: "30s" },
    ]);
    assert.deepEqual(services, [
      { name: "web", checks: [{ args: ["sh", "-c", "true"], interval: "1s" }] },
    ]);
  });

  it("prefers the canonical key to an alias", async () => {
    assert.equal(
      (await loadServerConfig({ ui: false, ui_config: { enabled: true } })).ui.enabled,
      false,
    );
  });

  it("rejects a key without an equivalent and reports its full path", async () => {
    const settings = {
      tls: { defaults: { cert: "/a" } },
      ui_config: { theme: "dark" },
      ports: { quic: 8503 },
    };
    await assert.rejects(loadServerConfig(settings), (error: Error) => {
      const keys = [...error.message.matchAll(/invalid config key (\S+)/g)].map(([, key]) => key);
      assert.deepEqual(keys, ["tls.defaults.cert", "ui_config.theme", "ports.quic"]);
      return true;
    });
  });

  it("applies tls.defaults to connections between agents", async () => {
    assert.equal(
      (await loadServerConfig({ tls: { defaults: { verify_incoming: true } } })).tls.verifyIncoming,
      true,
    );
  });
});

describe("files for `services register`", () => {
  it("accepts services in both the configuration format and the API format", async () => {
    const files = createMemoryFiles({
      "wrapped.json": '{"service": {"name": "a", "enable_tag_override": true}}',
      "flat.json": '{"Name": "b", "EnableTagOverride": true, "Check": {"TTL": "9s"}}',
      "flat.hcl": 'name = "c"\nport = 80',
    });
    const { services } = await loadServiceAndCheckDefinitions(
      ["wrapped.json", "flat.json", "flat.hcl"],
      files,
    );
    assert.deepEqual(JSON.parse(JSON.stringify(services)), [
      { name: "a", enable_tag_override: true },
      { Name: "b", EnableTagOverride: true, Check: { TTL: "9s" } },
      { name: "c", port: 80 },
    ]);
  });
});
