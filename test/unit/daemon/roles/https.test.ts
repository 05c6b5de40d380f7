import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import type { RuntimeConfig } from "../../../../src/daemon/config/index.ts";
import { AgentSecurity } from "../../../../src/daemon/roles/agent-security.ts";
import { checkIdentity, credentialsOf, secureDoor } from "../../../../src/daemon/roles/https.ts";
import { RealFiles } from "../../../../src/lib/platform/files.ts";
import { removeFolder, scratchFolder } from "../../../support/processes.ts";
import { AUTHORITY, CLIENT_CERT, CLIENT_KEY, SERVER_CERT, SERVER_KEY } from "../../../support/tls.ts";
import { createServerConfig } from "../../server/cluster.ts";
import { server } from "../config/support.ts";

const folder = scratchFolder("https");
after(() => removeFolder(folder));
const at = (name: string, content: string): string => {
  writeFileSync(join(folder, name), content);
  return join(folder, name);
};
const certFile = at("cert.pem", SERVER_CERT);
const keyFile = at("key.pem", SERVER_KEY);
const caFile = at("ca.pem", AUTHORITY);
const authorities = join(folder, "authorities");
mkdirSync(authorities);
writeFileSync(join(authorities, "one.pem"), AUTHORITY);

function withTls(tls: Partial<RuntimeConfig["tls"]>): RuntimeConfig {
  const config = createServerConfig(1);
  return { ...config, tls: { ...config.tls, ...tls, https: { ...config.tls.https, ...tls } } };
}

describe("secureDoor", () => {
  it("is not there for a port with neither certificate nor key, with which Consul starts too", async () => {
    const config = withTls({});
    assert.equal(await secureDoor({ ...config, http: { ...config.http, secureListen: ["127.0.0.1:0"] } }, new RealFiles()), undefined);
  });

  it("is a fault with only one of the two", async () => {
    const config = withTls({ certFile });
    await assert.rejects(secureDoor({ ...config, http: { ...config.http, secureListen: ["127.0.0.1:0"] } }, new RealFiles()), { code: "config" });
  });
});

describe("credentialsOf", () => {
  it("reads what the configuration names", async () => {
    const credentials = await credentialsOf(withTls({ certFile, keyFile, caPath: authorities, verifyIncoming: true }), new RealFiles());
    assert.equal(Buffer.from(credentials.cert).toString(), SERVER_CERT);
    assert.equal(credentials.authorities.length, 1);
    assert.equal(credentials.clientsMustShow, true);
  });

  const faults: readonly (readonly [tls: Partial<RuntimeConfig["tls"]>, message: RegExp])[] = [
    [{}, /^ports\.https needs cert_file and key_file$/],
    [{ certFile, keyFile: join(folder, "none") }, /^key_file: open .*none: no such file or directory$/],
    [{ certFile, keyFile: at("text", "hello") }, /^key_file: .*text contains no PEM data$/],
    [{ certFile, keyFile, verifyIncoming: true }, /^VerifyIncoming set, and no CA certificate provided!$/],
  ];
  for (const [tls, message] of faults)
    it(`says ${message.source}`, async () => assert.rejects(credentialsOf(withTls(tls), new RealFiles()), { code: "config", message }));
});

describe("checkIdentity", () => {
  it("is there only where it is asked for (enable_agent_tls_for_checks)", async () => {
    assert.equal(await checkIdentity(withTls({ certFile, keyFile, caFile }), new RealFiles()), undefined);
    const identity = await checkIdentity(withTls({ caFile, forChecks: true, serverName: "x" }), new RealFiles());
    assert.deepEqual([identity?.authorities.length, identity?.own, identity?.serverName], [1, undefined, "x"]);
  });
});

describe("separate TLS settings for HTTPS and RPC", () => {
  const ownCa = at("users-ca.pem", CLIENT_CERT);
  const https = { cert_file: ownCa, key_file: at("https-key.pem", CLIENT_KEY), ca_file: ownCa, verify_incoming: false };
  const defaults = { cert_file: certFile, key_file: keyFile, ca_file: caFile, verify_incoming: true, verify_outgoing: true };

  it("loads each interface's own files, and gives checks those of RPC", async () => {
    const config = await server({ enable_agent_tls_for_checks: true, tls: { defaults, https } });
    const files = new RealFiles();
    const { cert, authorities: trusted, clientsMustShow } = await credentialsOf(config, files);
    assert.deepEqual([String(cert), trusted.map(String), clientsMustShow], [CLIENT_CERT, [CLIENT_CERT], false]);
    const rpc = await AgentSecurity.open(config, files);
    assert.deepEqual([rpc.ownAuthorities, rpc.current.verifyIncoming, rpc.current.verifyOutgoing], [[AUTHORITY], true, true]);
    const checks = await checkIdentity(config, files);
    assert.deepEqual([String(checks?.own?.cert), checks?.authorities?.map(String)], [SERVER_CERT, [AUTHORITY]]);
  });
});
