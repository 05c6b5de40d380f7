import assert from "node:assert/strict";
import { type SpawnSyncReturns, spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { loadConfig } from "../../../src/daemon/config/index.ts";
import { cannotRun } from "../../support/missing.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { findPeerProgram } from "../../support/programs.ts";
import { createMemoryFiles, ONE_INTERFACE } from "../../unit/daemon/config/support.ts";

const consul = findPeerProgram("usr/bin/consul");

/**
 * Each case has settings and the error that both Consul 1.8.7 and Kvorum must report. The error is
 * `undefined` if the settings are valid.
 */
const CASES: readonly (readonly [settings: string, fault: string | undefined])[] = [
  ...[
    "acl_ttl",
    "discovery_max_stale",
    "primary_gateways_interval",
    "reconnect_timeout_wan",
    "retry_interval",
    "check_update_interval",
  ].map(
    (key) =>
      [
        `"${key}": "x"`,
        formatErrorList(`${key}: invalid duration: "x": time: invalid duration "x"`),
      ] as const,
  ),
  [
    '"dns_config": {"max_stale": "1"}',
    formatErrorList(
      'dns_config.max_stale: invalid duration: "1": time: missing unit in duration "1"',
    ),
  ],
  [
    '"dns_config": {"service_ttl": {"a b": "x"}}',
    formatErrorList(
      'dns_config.service_ttl["a b"]: invalid duration: "x": time: invalid duration "x"',
    ),
  ],
  [
    '"acl": {"policy_ttl": ""}',
    formatErrorList('acl.policy_ttl: invalid duration: "": time: invalid duration ""'),
  ],
  [
    '"check": {"name": "c", "ttl": "x"}',
    formatErrorList('check[].ttl: invalid duration: "x": time: invalid duration "x"'),
  ],
  [
    '"service": {"name": "c", "checks": [{"interval": "1"}]}',
    formatErrorList('check[].interval: invalid duration: "1": time: missing unit in duration "1"'),
  ],
  [
    '"service": {"name": "a", "meta": {"a b": "c"}}',
    formatErrorList(
      "invalid meta for service a: Couldn't load metadata pair ('a b', 'c'): Key contains invalid characters",
    ),
  ],
  [
    '"service": {"name": "a", "kind": "mesh-gateway", "port": 1, "meta": {"consul-wan-federation": "1"}}',
    undefined,
  ],
  [
    '"service": {"name": "a", "kind": "mesh-gateway", "port": 1, "meta": {"consul-x": "1"}}',
    formatErrorList(
      "invalid meta for service a: Couldn't load metadata pair ('consul-x', '1'): Key prefix 'consul-' is reserved for internal use",
    ),
  ],
  [
    '"service": {"name": "a", "meta": {"consul-wan-federation": "1"}}',
    formatErrorList(
      "invalid meta for service a: Couldn't load metadata pair ('consul-wan-federation', '1'): Key prefix 'consul-' is reserved for internal use",
    ),
  ],
  [
    '"service": {"name": "a", "weights": {"passing": 0, "warning": 1}}',
    formatErrorList("Invalid weight definition for service a: Passing must be greater than 0"),
  ],
  ['"service": {"name": "a", "weights": {"warning": 3}}', undefined],
  [
    '"service": {"name": "a", "kind": "connect-proxy"}',
    `service "a": ${formatErrorList("Proxy.DestinationServiceName must be non-empty for Connect proxy services", "Port must be set for a Connect proxy")}`,
  ],
  [
    '"service": {"name": "a", "connect": {"sidecar_service": {"id": "x"}}}',
    formatErrorList("sidecar_service can't specify an ID"),
  ],
  ['"service": {"name": "a", "port": 70000, "tags": ["a b"], "check": {"name": "c"}}', undefined],
  [
    '"checks": [{"id": "a", "name": "a", "ttl": "1s"}, {"id": "a", "name": "a", "ttl": "1s"}]',
    undefined,
  ],
  ['"segments": [{"name": "a"}]', 'Port for segment "a" cannot be <= 0'],
  ['"segment": "a"', "Network segments are not supported in this version of Consul"],
  [
    '"ports": {"http": 8500, "https": 8500}',
    "HTTPS address 127.0.0.1:8500 already configured for HTTP",
  ],
  ['"ports": {"https": 8600}', "HTTPS address 127.0.0.1:8600 already configured for DNS"],
  [
    '"server": true, "ports": {"serf_lan": 8302}',
    "Serf Advertise WAN address 10.1.2.3:8302 already configured for Serf Advertise LAN",
  ],
  [
    '"server": true, "ports": {"server": 8301}',
    "Serf Advertise LAN address 10.1.2.3:8301 already configured for RPC Advertise",
  ],
  [
    '"ports": {"proxy_max_port": 1}',
    "proxy_min_port must be less than proxy_max_port. To disable, set both to zero.",
  ],
  [
    '"ports": {"sidecar_max_port": 70000}',
    formatErrorList("ports.sidecar_max_port: invalid port: 70000"),
  ],
  ['"addresses": {"https": "x"}', formatErrorList("addresses.https: invalid ip address: x")],
  ['"addresses": {"http": "x y"}', formatErrorList("addresses.http: invalid ip address: x")],
  ['"addresses": {"dns": "unix:///a"}', "DNS address cannot be a unix socket"],
  ['"serf_lan": "unix:///a"', formatErrorList("serf_lan cannot be a unix socket")],
  [
    '"serf_lan_allowed_cidrs": ["10.0.0.0/8", "x"]',
    `serf_lan_allowed_cidrs: ${formatErrorList("invalid cidr: x")}`,
  ],
  ['"advertise_addr_wan": "0.0.0.0"', "Advertise WAN address cannot be 0.0.0.0, :: or [::]"],
  [
    '"advertise_addr_wan_ipv4": "x"',
    formatErrorList("advertise_addr_wan_ipv4: invalid ip address: x"),
  ],
  ['"recursors": ["::"]', "DNS recursor address cannot be 0.0.0.0, :: or [::]"],
  [
    '"tls_cipher_suites": "TLS_X"',
    formatErrorList('tls_cipher_suites: invalid tls cipher suites: unsupported cipher "TLS_X"'),
  ],
  [
    '"encrypt": "pUqJrVyVRj5jsiYEkM/tFQ"',
    "encrypt has invalid key: illegal base64 data at input byte 20",
  ],
  [
    '"encrypt": "pUqJrVyV-j5jsiYEkM/tFQ=="',
    "encrypt has invalid key: illegal base64 data at input byte 8",
  ],
  ['"encrypt": "pUqJrVyVRj5jsiYEkM/tFQ=="', undefined],
  ['"cache": {"entry_fetch_rate": 0}', "cache.entry_fetch_rate must be strictly positive, was: 0"],
  ['"connect": {"ca_provider": "x"}', "x is not a valid CA provider"],
  ['"primary_gateways": ["x"]', "'primary_gateways' requires 'server = true'"],
  [
    '"limits": {"kv_max_value_size": "1"}',
    formatDecodeError(
      "'limits.kv_max_value_size' expected type 'uint64', got unconvertible type 'string'",
    ),
  ],
  ['"limits": {"rpc_rate": 0.5}', undefined],
  [
    '"server": []',
    formatDecodeError("'server' expected type 'bool', got unconvertible type '[]interface {}'"),
  ],
  ['"retry_join": [["a"]]', undefined],
  ['"Data_Dir": "/e"', `failed to parse FILE: ${formatErrorList("invalid config key Data_Dir")}`],
  ['"DATACENTER": "dc2"', undefined],
  [
    '"check_output_max_size": 0',
    "check_output_max_size must be positive, to discard check output use the discard_check_output flag",
  ],
  ['"server": true, "bootstrap": true, "bootstrap_expect": 1', undefined],
  ['"limits": {"http_max_conns_per_client": 70000}', undefined],
];

function formatErrorList(...errors: readonly string[]): string {
  return `${errors.length === 1 ? "1 error" : `${errors.length} errors`} occurred:\n${errors.map((expectedError) => `\t* ${expectedError}`).join("\n")}`;
}

function formatDecodeError(expectedError: string): string {
  return `failed to parse FILE: 1 error(s) decoding:\n\n* ${expectedError}`;
}

async function validateWithKvorum(text: string, path: string): Promise<string | undefined> {
  try {
    await loadConfig({
      flags: new Map([["config-file", [path]]]),
      files: createMemoryFiles({ [path]: text }),
      host: { hostName: () => "h", interfaces: () => ONE_INTERFACE },
    });
    return undefined;
  } catch (error) {
    assert.ok(error instanceof Error && error.name === "ConfigError", String(error));
    return error.message.trim().replace(path, "FILE");
  }
}

describe("a configuration file", () => {
  for (const [settings, expectedError] of CASES) {
    it(`is ${expectedError === undefined ? "accepted" : "rejected"}: ${settings}`, async () => {
      assert.equal(
        await validateWithKvorum(`{"data_dir": "/d", ${settings}}`, "c.json"),
        expectedError,
      );
    });
  }

  it("gets the same validation result and message from Consul 1.8.7", (t) => {
    if (consul === undefined)
      return cannotRun(t, "consul 1.8.7, to compare configuration validation (scripts/peers)");
    const directory = createTempDirectory("rules");
    try {
      for (const [settings, expectedError] of CASES) {
        // Skip this case, because its result depends on the machine's open file limit.
        if (settings.includes("http_max_conns_per_client")) continue;
        const path = join(directory, "c.json");
        writeFileSync(path, `{"data_dir": "${directory}", "bind_addr": "10.1.2.3", ${settings}}`);
        const { stdout, stderr }: SpawnSyncReturns<string> = spawnSync(consul, ["validate", path], {
          encoding: "utf8",
        });
        const consulError: string | undefined = /^Config validation failed: (.*)$/s
          .exec(stderr)?.[1]
          ?.trim()
          .replace(path, "FILE");
        assert.equal(
          consulError ?? (stdout.includes("valid!") ? undefined : stderr),
          expectedError,
          settings,
        );
      }
    } finally {
      removeDirectory(directory);
    }
  });

  it("is rejected when its connection limit exceeds the file descriptor limit", async () => {
    const text = '{"data_dir": "/d", "limits": {"http_max_conns_per_client": 70000}}';
    const host = {
      hostName: () => "h",
      interfaces: () => ONE_INTERFACE,
      openFilesMax: () => 20_000,
    };
    await assert.rejects(
      loadConfig({
        flags: new Map([["config-file", ["c.json"]]]),
        files: createMemoryFiles({ "c.json": text }),
        host,
      }),
      {
        message:
          "system allows a max of 20000 file descriptors, but limits.http_max_conns_per_client: 70000 needs at least 70020",
      },
    );
  });
});
