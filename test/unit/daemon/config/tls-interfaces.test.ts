import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ProtocolTlsSettings, RuntimeConfig } from "../../../../src/daemon/config/index.ts";
import { ALL_SETTINGS } from "../../../../src/daemon/config/table/index.ts";
import { loadServerConfig } from "./support.ts";

const DEFAULTS = {
  ca_file: "default-ca",
  cert_file: "default-cert",
  key_file: "default-key",
  tls_min_version: "TLSv1_2",
  tls_cipher_suites: "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
  verify_incoming: true,
  verify_outgoing: true,
};

/**
 * The test cases by TLS key. Each case has a value to set and the configuration fields that are
 * expected to change.
 */
const OVERRIDES: Record<string, readonly [string | boolean, Partial<RuntimeConfig["tls"]>]> = {
  ca_file: ["own-ca", { caFile: "own-ca" }],
  ca_path: ["own-cas", { caPath: "own-cas", caFile: "" }],
  cert_file: ["own-cert", { certFile: "own-cert" }],
  key_file: ["own-key", { keyFile: "own-key" }],
  tls_min_version: ["TLSv1_3", { minVersion: "TLSv1.3" }],
  tls_cipher_suites: [
    "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
    { ciphers: "ECDHE-RSA-AES256-GCM-SHA384" },
  ],
  verify_incoming: [false, { verifyIncoming: false }],
  verify_outgoing: [false, { verifyOutgoing: false }],
  verify_server_hostname: [true, { verifyServerHostname: true }],
  use_auto_cert: [true, {}],
};

describe("tls.<interface>", () => {
  for (const { key, effect } of ALL_SETTINGS.filter((setting) => setting.key.startsWith("tls."))) {
    it(`setting ${key} does not affect other interfaces`, async () => {
      const [, section = "", name = ""] = key.split(".");
      const [value, fields] = OVERRIDES[name] ?? assert.fail(`add ${name} to OVERRIDES`);
      const { tls: base } = await loadServerConfig({ tls: { defaults: DEFAULTS } });
      const { tls } = await loadServerConfig({
        tls: { defaults: DEFAULTS, [section]: { [name]: value } },
      });
      const changed =
        section === "https"
          ? { ...base, https: { ...base.https, ...fields } }
          : { ...base, ...fields };
      assert.deepEqual(tls, effect === "none" ? base : changed);
    });
  }

  it("does not enable TLS between agents when only https is configured", async () => {
    const { tls } = await loadServerConfig({ tls: { https: DEFAULTS } });
    const { tls: unset } = await loadServerConfig({});
    assert.deepEqual({ ...tls, https: unset.https }, unset);
  });

  it("inherits the same values from tls.defaults as from the top-level keys", async () => {
    const { tls } = await loadServerConfig({ tls: { defaults: DEFAULTS } });
    const expected: ProtocolTlsSettings = {
      caFile: "default-ca",
      caPath: "",
      certFile: "default-cert",
      keyFile: "default-key",
      minVersion: "TLSv1.2",
      ciphers: "ECDHE-RSA-AES128-GCM-SHA256",
      verifyIncoming: true,
    };
    assert.deepEqual(tls.https, expected);
    assert.deepEqual(tls, { ...tls, ...expected });
    assert.deepEqual((await loadServerConfig(DEFAULTS)).tls, tls);
  });

  it("overrides verify_incoming when tls.https.verify_incoming is false, but not when verify_incoming_https is false", async () => {
    assert.equal(
      (await loadServerConfig({ verify_incoming: true, verify_incoming_https: false })).tls.https
        .verifyIncoming,
      true,
    );
    assert.equal(
      (
        await loadServerConfig({
          verify_incoming: true,
          tls: { https: { verify_incoming: false } },
        })
      ).tls.https.verifyIncoming,
      false,
    );
  });

  it("names the full key of an invalid setting", async () => {
    await assert.rejects(
      loadServerConfig({ tls: { https: { tls_min_version: "ssl3" } } }),
      /tls\.https\.tls_min_version: value ssl3/,
    );
    await assert.rejects(
      loadServerConfig({ tls: { internal_rpc: { tls_cipher_suites: "x" } } }),
      /tls\.internal_rpc\.tls_cipher_suites: invalid/,
    );
    await assert.rejects(
      loadServerConfig({ tls: { https: { verify_server_hostname: true } } }),
      /invalid config key tls\.https\.verify_server_hostname/,
    );
  });
});
