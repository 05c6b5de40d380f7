import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import type { RuntimeConfig } from "../../../../src/daemon/config/index.ts";
import { AgentTlsManager } from "../../../../src/daemon/roles/agent-security.ts";
import {
  loadCheckTlsIdentity,
  loadHttpsCredentials,
  loadHttpsOptions,
} from "../../../../src/daemon/roles/https.ts";
import { LocalFileSystem } from "../../../../src/lib/platform/fs/files.ts";
import { createTempDirectory, removeDirectory } from "../../../support/processes.ts";
import {
  CLIENT_CERT,
  CLIENT_KEY,
  SERVER_CERT,
  SERVER_KEY,
  TEST_CA_CERT,
} from "../../../support/tls.ts";
import { createServerConfig } from "../../server/cluster.ts";
import { loadServerConfig } from "../config/support.ts";

const directory = createTempDirectory("https");
after(() => removeDirectory(directory));
const writeTempFile = (name: string, content: string): string => {
  writeFileSync(join(directory, name), content);
  return join(directory, name);
};
const certFile = writeTempFile("cert.pem", SERVER_CERT);
const keyFile = writeTempFile("key.pem", SERVER_KEY);
const caFile = writeTempFile("ca.pem", TEST_CA_CERT);
const authorities = join(directory, "authorities");
mkdirSync(authorities);
writeFileSync(join(authorities, "one.pem"), TEST_CA_CERT);

function withTls(tls: Partial<RuntimeConfig["tls"]>): RuntimeConfig {
  const config = createServerConfig(1);
  return { ...config, tls: { ...config.tls, ...tls, https: { ...config.tls.https, ...tls } } };
}

describe("loadHttpsOptions", () => {
  it("returns undefined if the port has no certificate or key, which Consul also allows", async () => {
    const config = withTls({});
    assert.equal(
      await loadHttpsOptions(
        { ...config, http: { ...config.http, secureListen: ["127.0.0.1:0"] } },
        new LocalFileSystem(),
      ),
      undefined,
    );
  });

  it("rejects a certificate without a key", async () => {
    const config = withTls({ certFile });
    await assert.rejects(
      loadHttpsOptions(
        { ...config, http: { ...config.http, secureListen: ["127.0.0.1:0"] } },
        new LocalFileSystem(),
      ),
      { code: "config" },
    );
  });
});

describe("loadHttpsCredentials", () => {
  it("loads the configured certificate and CAs", async () => {
    const credentials = await loadHttpsCredentials(
      withTls({ certFile, keyFile, caPath: authorities, verifyIncoming: true }),
      new LocalFileSystem(),
    );
    assert.equal(Buffer.from(credentials.cert).toString(), SERVER_CERT);
    assert.equal(credentials.authorities.length, 1);
    assert.equal(credentials.requiresClientCertificate, true);
  });

  const invalidConfigs: readonly (readonly [
    tls: Partial<RuntimeConfig["tls"]>,
    message: RegExp,
  ])[] = [
    [{}, /^ports\.https needs cert_file and key_file$/],
    [
      { certFile, keyFile: join(directory, "none") },
      /^key_file: open .*none: no such file or directory$/,
    ],
    [
      { certFile, keyFile: writeTempFile("text", "hello") },
      /^key_file: .*text contains no PEM data$/,
    ],
    [
      { certFile, keyFile, verifyIncoming: true },
      /^VerifyIncoming set, and no CA certificate provided!$/,
    ],
  ];
  for (const [tls, message] of invalidConfigs)
    it(`rejects invalid TLS settings with an error matching ${message.source}`, async () =>
      assert.rejects(loadHttpsCredentials(withTls(tls), new LocalFileSystem()), {
        code: "config",
        message,
      }));
});

describe("loadCheckTlsIdentity", () => {
  it("returns an identity only if enable_agent_tls_for_checks is set", async () => {
    assert.equal(
      await loadCheckTlsIdentity(withTls({ certFile, keyFile, caFile }), new LocalFileSystem()),
      undefined,
    );
    const identity = await loadCheckTlsIdentity(
      withTls({ caFile, forChecks: true, serverName: "x" }),
      new LocalFileSystem(),
    );
    assert.deepEqual(
      [identity?.authorities.length, identity?.own, identity?.serverName],
      [1, undefined, "x"],
    );
  });
});

describe("separate TLS settings for HTTPS and RPC", () => {
  const ownCa = writeTempFile("users-ca.pem", CLIENT_CERT);
  const https = {
    cert_file: ownCa,
    key_file: writeTempFile("https-key.pem", CLIENT_KEY),
    ca_file: ownCa,
    verify_incoming: false,
  };
  const defaults = {
    cert_file: certFile,
    key_file: keyFile,
    ca_file: caFile,
    verify_incoming: true,
    verify_outgoing: true,
  };

  it("loads separate files per interface and uses the RPC files for checks", async () => {
    const config = await loadServerConfig({
      enable_agent_tls_for_checks: true,
      tls: { defaults, https },
    });
    const files = new LocalFileSystem();
    const {
      cert,
      authorities: trusted,
      requiresClientCertificate,
    } = await loadHttpsCredentials(config, files);
    assert.deepEqual(
      [String(cert), trusted.map(String), requiresClientCertificate],
      [CLIENT_CERT, [CLIENT_CERT], false],
    );
    const rpc = await AgentTlsManager.open(config, files);
    assert.deepEqual(
      [rpc.configuredCas, rpc.current.verifyIncoming, rpc.current.verifyOutgoing],
      [[TEST_CA_CERT], true, true],
    );
    const checks = await loadCheckTlsIdentity(config, files);
    assert.deepEqual(
      [String(checks?.own?.cert), checks?.authorities?.map(String)],
      [SERVER_CERT, [TEST_CA_CERT]],
    );
  });
});
