import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { load, loadServerConfig } from "./support.ts";

const BASE = { "a.json": '{"data_dir": "/d", "server": true}' };

describe("loadConfig", () => {
  it("uses the defaults of Consul 1.8.7, but faster elections", async () => {
    const config = await loadServerConfig({});
    assert.equal(config.nodeName, "host1");
    assert.equal(config.datacenter, "dc1");
    assert.equal(config.bindAddr, "0.0.0.0");
    assert.equal(config.advertiseAddr, "10.1.2.3");
    assert.deepEqual(config.http.listen, ["127.0.0.1:8500"]);
    assert.equal(config.rpcBind, "0.0.0.0:8300");
    assert.equal(config.rpcAdvertise, "10.1.2.3:8300");
    assert.deepEqual(config.raft, {
      multiplier: 2,
      snapshotThreshold: 16384,
      snapshotIntervalMs: 30000,
      trailingLogs: 10240,
    });
    assert.equal(config.defaultQueryTimeMs, 300_000);
    assert.equal(config.maxQueryTimeMs, 600_000);
    assert.equal(config.limits.httpMaxConnsPerClient, 200);
    assert.equal(config.limits.kvMaxValueBytes, 524_288);
    assert.equal(config.autopilot.serverStabilizationTimeMs, 10_000);
    assert.equal(config.leaveOnTerminate, false);
    assert.equal(config.skipLeaveOnInterrupt, true);
    assert.equal(config.log.level, "info");
    assert.deepEqual(config.warnings, []);
  });

  it("configures -dev as an in-memory server on loopback with fast elections", async () => {
    const config = await load({ flags: { dev: true } });
    assert.equal(config.server, true);
    assert.equal(config.dataDir, "");
    assert.equal(config.bindAddr, "127.0.0.1");
    assert.equal(config.raft.multiplier, 1);
    assert.equal(config.log.level, "debug");
    assert.equal(config.ui.enabled, true);
  });

  it("gives later files precedence over earlier ones, and flags over files", async () => {
    const files = {
      ...BASE,
      "b.json": '{"datacenter": "two", "node_name": "b"}',
      "c.hcl": 'node_name = "c"\nports { http = 9000 }',
    };
    const config = await load({
      flags: { "config-file": ["a.json", "b.json", "c.hcl"], datacenter: "three" },
      files,
    });
    assert.equal(config.datacenter, "three");
    assert.equal(config.nodeName, "c");
    assert.equal(config.ports.http, 9000);
    assert.equal(config.ports.server, 8300);
  });

  it("lets files and flags override -dev defaults", async () => {
    const files = { "a.json": '{"log_level": "warn", "performance": {"raft_multiplier": 3}}' };
    const config = await load({
      flags: { dev: true, "config-file": ["a.json"], bind: "127.0.0.9" },
      files,
    });
    assert.equal(config.log.level, "warn");
    assert.equal(config.raft.multiplier, 3);
    assert.equal(config.rpcBind, "127.0.0.9:8300");
  });

  it("loads a directory's .json and .hcl files in name order and skips other files", async () => {
    const files = {
      "conf/b.json": '{"node_name": "b"}',
      "conf/a.hcl": 'node_name = "a"\ndata_dir = "/d"\nserver = true',
      "conf/z.txt": "nonsense",
    };
    assert.equal((await load({ flags: { "config-file": ["conf"] }, files })).nodeName, "b");
  });

  it("concatenates lists in the order flags, files, -hcl, and merges maps by key, as Consul 1.8.7 does", async () => {
    const files = {
      ...BASE,
      "b.json": '{"retry_join": ["f1"], "node_meta": {"a": "1", "b": "1"}}',
      "c.json": '{"retry_join": ["f2"], "node_meta": {"b": "2"}}',
    };
    const flags = {
      "config-file": ["a.json", "b.json", "c.json"],
      "retry-join": ["flag"],
      "node-meta": ["b:3"],
      hcl: ['retry_join = ["hcl"]'],
    };
    const config = await load({ flags, files });
    assert.deepEqual(config.join.retryJoin, ["flag", "f1", "f2", "hcl"]);
    assert.deepEqual(config.nodeMeta, { a: "1", b: "3" });
  });

  it("merges user-defined keys such as __proto__ and constructor", async () => {
    const files = {
      ...BASE,
      "b.json": '{"node_meta": {"__proto__": "1", "constructor": "1"}}',
      "c.hcl": 'node_meta { "__proto__" = "2" }',
    };
    const config = await load({ flags: { "config-file": ["a.json", "b.json", "c.hcl"] }, files });
    assert.deepEqual(config.nodeMeta, { ["__proto__"]: "2", constructor: "1" });
  });

  it("loads a file with any extension if the format is set, and otherwise refuses it", async () => {
    const files = { ...BASE, conf: 'node_name = "x"' };
    assert.equal(
      (await load({ flags: { "config-file": ["conf"], "config-format": "hcl", dev: true }, files }))
        .nodeName,
      "x",
    );
    await assert.rejects(load({ flags: { "config-file": ["a.json", "conf"] }, files }), {
      message: /conf must end in \.hcl or \.json/,
    });
  });

  it("refuses a named file that is empty, and warns of one in a directory", async () => {
    for (const name of ["acl.json", "acl.hcl"])
      for (const text of ["", " \r\n", "\ufeff"]) {
        const files = { [name]: text };
        await assert.rejects(load({ flags: { dev: true, "config-file": [name] }, files }), {
          message: /acl\.\w+ is empty/,
        });
      }
    const files = { "d/a.json": "", "d/b.hcl": "", "c.json": "{}", "c.hcl": "{}" };
    const flags = { dev: true, "config-file": ["d", "c.json", "c.hcl"] };
    const { warnings } = await load({ flags, files });
    const named = warnings.flatMap((warning) => /^(\S+) is empty/.exec(warning)?.[1] ?? []);
    assert.deepEqual(named, ["d/a.json", "d/b.hcl"]);
  });

  it("returns a deeply frozen configuration", async () => {
    const config = await loadServerConfig({ http_config: { response_headers: { A: "b" } } });
    assert.ok(Object.isFrozen(config.http.responseHeaders));
    assert.ok(Object.isFrozen(config.merged));
  });

  it("skips with a warning a response header that would make every response invalid", async () => {
    for (const name of ["X Site", "X-Łódź", "X-Site:", "content-length", "Transfer-Encoding"]) {
      const response_headers = { [name]: "1", "X-Site": "a" };
      const { http, warnings } = await loadServerConfig({ http_config: { response_headers } });
      assert.deepEqual(http.responseHeaders, { "X-Site": "a" });
      assert.match(warnings.join(), /http_config\.response_headers: .* is skipped/, name);
    }
  });

  it("disables ports that are set to -1 or 0", async () => {
    assert.deepEqual((await loadServerConfig({ ports: { http: -1 } })).http.listen, []);
    assert.deepEqual((await loadServerConfig({ ports: { http: 0 } })).http.listen, []);
  });

  it("listens on every client address and on unix sockets", async () => {
    assert.deepEqual((await loadServerConfig({ client_addr: "127.0.0.1 ::1" })).http.listen, [
      "127.0.0.1:8500",
      "[::1]:8500",
    ]);
    assert.deepEqual(
      (await loadServerConfig({ addresses: { http: "unix:///run/k.sock 127.0.0.5" } })).http.listen,
      ["unix:///run/k.sock", "127.0.0.5:8500"],
    );
  });

  it("keeps service and check definitions for the catalog", async () => {
    const config = await loadServerConfig({
      service: { name: "a" },
      services: [{ name: "b" }],
      check: { name: "c", ttl: "1s" },
    });
    assert.deepEqual(
      config.services.map((one) => one["name"]),
      ["b", "a"],
    );
    assert.deepEqual(
      config.checks.map((one) => one["name"]),
      ["c"],
    );
  });

  it("matches keys case-insensitively", async () => {
    assert.equal((await loadServerConfig({ Node_Name: "x" })).nodeName, "x");
  });

  it("treats bootstrap_expect = 1 as bootstrap", async () => {
    const config = await loadServerConfig({ bootstrap_expect: 1 });
    assert.equal(config.bootstrap, true);
    assert.equal(config.bootstrapExpect, 0);
  });

  it("expands templates in all address settings", async () => {
    const private4 = '{{ GetPrivateInterfaces | include "type" "IPv4" | attr "address" }}';
    const config = await loadServerConfig({
      bind_addr: '{{ GetInterfaceIP "eth0" }}',
      client_addr: `127.0.0.1 ${private4}`,
      advertise_addr_wan: "{{ GetPrivateIP }}",
      serf_lan: "{{ GetPrivateIP }}",
      retry_join: [
        '{{ GetAllInterfaces | include "flags" "forwardable" | math "network" "+9" | join "address" " " }}',
        "consul.example.com",
        '{{ GetInterfaceIP "nope" }}',
      ],
      recursors: ["{{ GetPrivateIP }}"],
    });
    assert.equal(config.bindAddr, "10.1.2.3");
    assert.deepEqual(config.http.listen, ["127.0.0.1:8500", "10.1.2.3:8500"]);
    assert.equal(config.gossip.wan?.advertise, "10.1.2.3:8302");
    assert.equal(config.gossip.lan?.bind, "10.1.2.3:8301");
    assert.deepEqual(config.join.retryJoin, ["10.1.2.9", "consul.example.com"]);
    assert.deepEqual(config.merged["recursors"], ["10.1.2.3"]);
    await assert.rejects(loadServerConfig({ retry_join: ["{{ nope }}"] }), {
      message: /^retry_join: .*function "nope" not defined$/,
    });
  });

  it("resolves the HTTPS settings", async () => {
    const config = await loadServerConfig({
      ports: { https: 8501 },
      addresses: { https: "127.0.0.2" },
      cert_file: "c",
      key_file: "k",
      ca_file: "a",
      verify_incoming_https: true,
      tls_min_version: "tls13",
      tls_cipher_suites:
        "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA",
    });
    assert.deepEqual(config.http.secureListen, ["127.0.0.2:8501"]);
    assert.deepEqual(config.tls, {
      certFile: "c",
      keyFile: "k",
      caFile: "a",
      caPath: "",
      https: {
        certFile: "c",
        keyFile: "k",
        caFile: "a",
        caPath: "",
        verifyIncoming: true,
        minVersion: "TLSv1.3",
        ciphers: config.tls.ciphers,
      },
      defaultMinVersion: "TLSv1.3",
      verifyIncoming: false,
      verifyOutgoing: false,
      verifyServerHostname: false,
      autoEncrypt: false,
      givesCertificates: false,
      minVersion: "TLSv1.3",
      ciphers: "ECDHE-RSA-AES128-GCM-SHA256:ECDHE-ECDSA-AES256-SHA",
      preferOurCiphers: false,
      forChecks: false,
      serverName: "",
    });
    assert.deepEqual(config.warnings, []);
    await assert.rejects(loadServerConfig({ tls_min_version: "tls9" }), {
      message:
        /TLSMinVersion: value tls9 not supported, please specify one of \[tls10, tls11, tls12, tls13\]/,
    });
  });
});
