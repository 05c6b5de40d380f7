import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  buildDebugConfig,
  ConfigError,
  KVORUM_AGENT_FLAGS,
  parseConfigSource,
  type SettingValue,
} from "../../../../src/daemon/config/index.ts";
import { buildSettingsTree, getSetting } from "../../../../src/daemon/config/settings.ts";
import { ALL_SETTINGS } from "../../../../src/daemon/config/table/index.ts";
import { CONSUL_KEYS, LATER_FLAGS, UNSUPPORTED_DEFINITION_KEYS } from "./consul-keys.ts";
import { load, loadServerConfig } from "./support.ts";

type KeyType = keyof typeof CONSUL_KEYS;
const VALUES: Readonly<Record<KeyType, readonly [empty: SettingValue, set: SettingValue]>> = {
  string: ["", "x"],
  duration: ["0s", "9h"],
  bool: [false, true],
  number: [0, 3],
  strings: [[], ["x"]],
  map: [{}, { x: "1s" }],
  objects: [[], [{}]],
};
const ALL_KEYS = Object.entries(CONSUL_KEYS).flatMap(([type, keys]) =>
  keys.map((key) => ({ key, values: VALUES[type as KeyType] })),
);
/** Settings that have no effect because Kvorum always enables the feature. */
const ALWAYS_ON = [
  "use_streaming_backend",
  "rpc.enable_streaming",
  "telemetry.retry_failed_connection",
];

/** Both Kvorum and Consul reject a configuration that sets this key. */
const INVALID_IF_SET = "tls.https.verify_server_hostname";

const parse = (key: string, value: SettingValue) =>
  parseConfigSource("c.json", JSON.stringify(buildSettingsTree([[key, value]])), "json").settings;

describe("the configuration keys of current Consul", () => {
  it("are all accepted when empty", () => {
    for (const { key, values } of ALL_KEYS) assert.doesNotThrow(() => parse(key, values[0]), key);
  });

  it("either take effect or are reported in a warning or error [slow]", async () => {
    for (const { key, values } of ALL_KEYS.filter(
      ({ key }) => ![...ALWAYS_ON, INVALID_IF_SET].includes(key),
    )) {
      const settings = parse(key, values[1]);
      const entry = ALL_SETTINGS.find((each) => getSetting(settings, each.key) !== undefined);
      assert.ok(entry, `${key} is dropped`);
      if (entry.effect === undefined) continue;
      const report = await loadServerConfig(settings).then(
        ({ warnings }) => warnings.join("\n"),
        (error: unknown) => (error instanceof ConfigError ? `refused ${entry.key}` : String(error)),
      );
      assert.ok(report.includes(entry.key), `${key} is ignored silently: ${report}`);
    }
  });

  it("accepts unsupported keys in service and check definitions only when they are empty", () => {
    for (const key of UNSUPPORTED_DEFINITION_KEYS) {
      assert.doesNotThrow(() => parse(key, ""), key);
      assert.throws(() => parse(key, "x"), { message: new RegExp(`'${key}' is not supported`) });
    }
  });

  it("rejects a security setting that Kvorum would not enforce", async () => {
    const restrictions = [
      ["default_intention_policy", "deny"],
      ["partition", "team"],
      ["limits.request_limits.mode", "enforce"],
    ] as const;
    assert.throws(() => parse(INVALID_IF_SET, true), { message: new RegExp(INVALID_IF_SET) });
    for (const [key, value] of restrictions)
      await assert.rejects(loadServerConfig(parse(key, value)), { message: new RegExp(key) });
  });

  it("defines the agent flags that Consul added after 1.8.7", () => {
    for (const flag of LATER_FLAGS) assert.ok(KVORUM_AGENT_FLAGS.some(({ name }) => name === flag));
  });

  it("loads a .JSON file passed by name, but skips and reports it when loading its directory", async () => {
    const files = { "d/agent.JSON": '{"data_dir": "/d"}' };
    assert.equal((await load({ flags: { "config-file": ["d/agent.JSON"] }, files })).dataDir, "/d");
    await assert.rejects(load({ flags: { "config-file": ["d"] }, files }), {
      message: /data_dir cannot be empty\nskipping file d\/agent.JSON/,
    });
  });

  it("does not warn of a skipped file that a setting names", async () => {
    const settings = {
      data_dir: "/d",
      backup: { repository: "/b", password_file: "./d/password" },
    };
    const files = { "d/a.json": JSON.stringify(settings), "d/password": "", "d/other": "" };
    const { warnings } = await load({ flags: { "config-file": ["d"] }, files });
    assert.deepEqual(warnings.join().match(/skipping file [^,]+/g), ["skipping file d/other"]);
  });

  it("refuses a backup repository that it cannot use, without showing its address", async () => {
    const load = (repository: string, password_file = "/p") =>
      loadServerConfig({ backup: { repository, password_file } });
    await assert.rejects(load("/d/b"), /backup.repository cannot be inside data_dir/);
    await assert.rejects(load("/b", ""), /needs backup.password_file/);
    await assert.rejects(load("relative/path"), /must be an absolute path/);
    const config = await load("rest:https://user:hunter2@example.com/");
    assert.doesNotMatch(
      JSON.stringify(buildDebugConfig(config, { nodeId: "", version: "" })),
      /hunter2/,
    );
  });

  it("turns on ACME only with an account, accepted terms and a valid directory", async () => {
    const acme = { email: "ops@example.com", accept_terms: true, directory: "https://ca.test/" };
    const load = (more: object) => loadServerConfig({ acme: { ...acme, ...more } });
    assert.equal((await loadServerConfig({})).acme.email, "");
    assert.deepEqual((await load({ domains: ["Example.com"] })).acme.domains, ["example.com"]);
    await assert.rejects(load({ accept_terms: false }), /requires acme.accept_terms/);
    await assert.rejects(load({ email: "ops" }), /must be an email address/);
    await assert.rejects(load({ directory: "http://ca.test/" }), /https:/);
    await assert.rejects(load({ domains: ["*.example.com"] }), /such as example.com/);
  });

  it("refuses a backup directory inside the data directory", async () => {
    await assert.rejects(loadServerConfig({ backup: { directory: "/d/b" } }), /inside data_dir/);
    assert.equal((await loadServerConfig({ backup: { directory: "/db" } })).backup.retain, 24);
  });
});
