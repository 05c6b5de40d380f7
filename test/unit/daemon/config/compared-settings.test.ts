import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  listComparedSettings,
  loadConfig,
  type RuntimeConfig,
} from "../../../../src/daemon/config/index.ts";
import { buildSettingsTree } from "../../../../src/daemon/config/settings.ts";
import { ACL_SETTINGS } from "../../../../src/daemon/config/table/acl.ts";
import { ALL_SETTINGS } from "../../../../src/daemon/config/table/index.ts";
import { RAW_TLS_SETTINGS, TLS_SETTINGS } from "../../../../src/daemon/config/table/tls.ts";

const SECURITY_KEY =
  /acl|tls|verify|encrypt|quota|cert|token|key_file|keyring|cidrs|audit|authorization|^limits\./;

/** The security settings that servers do not compare, by reason. No entry has a wildcard. */
const NOT_COMPARED: Readonly<Record<string, string>> = {
  "counts toward the value of a compared setting": `acl_datacenter verify_incoming
    tls.internal_rpc.verify_incoming tls.internal_rpc.verify_outgoing tls.https.verify_incoming
    tls.internal_rpc.verify_server_hostname tls.internal_rpc.tls_min_version`,
  "is a credential of one agent": `acl.tokens.master acl.tokens.agent acl.tokens.agent_master
    acl.tokens.default acl.tokens.dns acl.tokens.config_file_service_registration
    acl.tokens.external_checks acl.tokens.replication migration.token`,
  "names a file of one machine": `cert_file key_file ca_file ca_path tls.https.ca_file
    tls.https.ca_path tls.https.cert_file tls.https.key_file tls.internal_rpc.ca_file
    tls.internal_rpc.ca_path tls.internal_rpc.cert_file tls.internal_rpc.key_file`,
  "is negotiated with each peer": `tls_cipher_suites tls_prefer_server_cipher_suites
    tls.https.tls_min_version tls.https.tls_cipher_suites tls.internal_rpc.tls_cipher_suites`,
  "concerns only the agent's own files, checks, tasks and listeners": `audit disable_keyring_file
    acl.enable_token_persistence enable_agent_tls_for_checks server_name task_port_allowed_cidrs`,
  "applies to client agents": `acl.token_ttl auto_encrypt.tls auto_config.intro_token
    auto_config.intro_token_file limits.rpc_client_timeout limits.rpc_rate limits.rpc_max_burst`,
  "depends on the size of the machine": `limits.request_limits.read_rate
    limits.request_limits.write_rate limits.http_max_conns_per_client
    limits.http_max_requests_per_client limits.http_max_bytes_per_client
    limits.https_handshake_timeout limits.rpc_handshake_timeout limits.rpc_max_conns_per_client`,
};

const COMPARED = ALL_SETTINGS.filter(({ compared }) => compared !== undefined);

function load(settings: Readonly<Record<string, unknown>>): Promise<RuntimeConfig> {
  const base = { server: true, data_dir: "/data", bind_addr: "127.0.0.1" };
  return loadConfig({
    flags: new Map([["config-file", ["/etc/a.json"]]]),
    files: {
      kind: async (path) => (path === "/etc/a.json" ? "file" : "none"),
      read: async () => Buffer.from(JSON.stringify({ ...base, ...settings })),
      list: async () => [],
    },
    host: { hostName: () => "s1", interfaces: () => [] },
  });
}

function describeValues(started: RuntimeConfig, reloaded = started): Record<string, string> {
  const settings = listComparedSettings({ started, reloaded, hasGossipKey: false });
  return Object.fromEntries(settings.map(({ key, value }) => [key, value]));
}

describe("compared settings", () => {
  it("include each ACL, TLS, encryption or limit setting that has no reason to be left out", () => {
    const grouped = [
      ...Object.values(ACL_SETTINGS),
      ...Object.values(TLS_SETTINGS),
      ...RAW_TLS_SETTINGS,
    ];
    const legacyKeys = ALL_SETTINGS.map(({ legacyKey }) => legacyKey);
    const undecided = ALL_SETTINGS.filter(
      (entry) => SECURITY_KEY.test(entry.key) || entry.secret || grouped.includes(entry),
    )
      .filter(({ key, effect, compared }) => !effect && !compared && !legacyKeys.includes(key))
      .map(({ key }) => key);
    const excused = Object.values(NOT_COMPARED).flatMap((keys) => keys.split(/\s+/));
    assert.deepEqual(undecided.sort(), excused.sort());
  });

  it("are conditional only on other compared settings", () => {
    const keys = COMPARED.map(({ key }) => key);
    for (const { key, comparedWith = key } of COMPARED) assert.ok(keys.includes(comparedWith), key);
  });

  it("reveal no free text, and change with each of them", async () => {
    const config = await load({});
    const switches = COMPARED.filter(({ type }) => type === "true or false");
    const texts = COMPARED.filter(
      ({ key, type, default: word }) =>
        /text|list|map/.test(type) && word === undefined && key !== "primary_datacenter",
    );
    const describeWith = (text: string) => {
      const samples = {
        text,
        "list of strings": [text],
        "map of integers": { [text]: 1 },
        "map of strings": { a: text },
      };
      const merged = buildSettingsTree([
        ...switches.map(({ key }): [string, boolean] => [key, true]),
        ...texts.map(({ key, type }): [string, never] => [
          key,
          Reflect.get(samples, type) as never,
        ]),
      ]);
      const started = { ...config, merged, dataKeyFile: text };
      return describeValues(started);
    };
    const [first, second] = [describeWith("hunter2"), describeWith("hunter3")];
    assert.doesNotMatch(JSON.stringify(first), /hunter/);
    const same = texts.map(({ key }) => key).filter((key) => first[key] === second[key]);
    assert.deepEqual(same.sort(), ["data_key_file", "encrypt"]);
  });

  it("are equal for different spellings of one configuration", async () => {
    const current = await load({
      acl: { enabled: true, default_policy: "deny" },
      tls: { internal_rpc: { verify_incoming: true, tls_min_version: "TLSv1_3" } },
      serf_lan_allowed_cidrs: ["10.0.0.0/8", "127.0.0.0/8"],
    });
    const legacy = await load({
      acl_datacenter: "dc1",
      acl_default_policy: "deny",
      verify_incoming_rpc: true,
      tls_min_version: "tls13",
      serf_lan_allowed_cidrs: ["127.0.0.0/8", "10.0.0.0/8"],
    });
    assert.deepEqual(describeValues(legacy), describeValues(current));
    assert.equal(describeValues(legacy)["acl.default_policy"], "deny");
  });

  it("omit a setting that has no effect without another", async () => {
    const values = describeValues(await load({ acl: { enabled: false, default_policy: "deny" } }));
    assert.equal(values["acl.enabled"], "false");
    assert.ok(!("acl.default_policy" in values) && !("encrypt_verify_incoming" in values));
  });

  it("follow a reload only in the settings that it applies", async () => {
    const reloaded = await load({ limits: { store_quota_bytes: 9e6, kv_max_value_size: 7 } });
    const values = describeValues(await load({}), reloaded);
    assert.equal(values["limits.store_quota_bytes"], "9000000");
    assert.equal(values["limits.kv_max_value_size"], "524288");
  });
});
