import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import type { RuntimeConfig } from "../../../../src/daemon/config/index.ts";
import { AgentTlsManager } from "../../../../src/daemon/roles/agent-security.ts";
import { LocalFileSystem } from "../../../../src/lib/platform/fs/files.ts";
import { createTempDirectory, removeDirectory } from "../../../support/processes.ts";
import { CLIENT_KEY, SERVER_CERT, SERVER_KEY, TEST_CA_CERT } from "../../../support/tls.ts";
import { createServerConfig } from "../../server/cluster.ts";

const directory = createTempDirectory("agent-security");
after(() => removeDirectory(directory));
const writeTempFile = (name: string, content: string): string => {
  writeFileSync(join(directory, name), content);
  return join(directory, name);
};
const [certFile, keyFile, caFile] = [
  writeTempFile("cert.pem", SERVER_CERT),
  writeTempFile("key.pem", SERVER_KEY),
  writeTempFile("ca.pem", TEST_CA_CERT),
];

function open(tls: Partial<RuntimeConfig["tls"]>, server = true): Promise<AgentTlsManager> {
  const config = createServerConfig(1);
  return AgentTlsManager.open(
    { ...config, server, tls: { ...config.tls, ...tls } },
    new LocalFileSystem(),
  );
}

describe("AgentTlsManager", () => {
  // These messages were recorded from Consul 1.8.7 with the same settings.
  const invalidConfigs: readonly (readonly [
    tls: Partial<RuntimeConfig["tls"]>,
    message: string,
  ])[] = [
    [{ verifyIncoming: true }, "VerifyIncoming set but no CA certificates were provided"],
    [
      { verifyIncoming: true, caFile },
      "VerifyIncoming requires either a Cert and Key pair in the configuration file, or auto_encrypt/auto_config be enabled",
    ],
    [{ verifyOutgoing: true }, "VerifyOutgoing set, and no CA certificate provided!"],
    [{ autoEncrypt: true, caFile }, "auto_encrypt.tls can only be used on a client."],
    [
      { caFile, certFile, keyFile: writeTempFile("other.pem", CLIENT_KEY) },
      "Failed to load cert/key pair: tls: private key does not match public key",
    ],
  ];
  for (const [tls, message] of invalidConfigs)
    it(`rejects invalid TLS settings with the error: ${message}`, async () =>
      assert.rejects(open(tls), { code: "config", message }));

  it("uses plaintext if TLS is not configured, and reuses the TLS context if a reload changes nothing", async () => {
    const plain = await open({});
    assert.equal(plain.current.context, undefined);
    const security = await open({
      caFile,
      certFile,
      keyFile,
      verifyIncoming: true,
      verifyOutgoing: true,
    });
    const before = security.current;
    const config = createServerConfig(1);

    (
      await security.prepare({
        ...config,
        tls: {
          ...config.tls,
          caFile,
          certFile,
          keyFile,
          verifyIncoming: true,
          verifyOutgoing: true,
        },
      })
    )();

    assert.equal(security.current, before);
    assert.ok(before.context?.canAccept);
  });
});
