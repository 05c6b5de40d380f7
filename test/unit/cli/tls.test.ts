import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";

describe("tls [slow]", () => {
  const directory = createTempDirectory("tls");
  after(() => removeDirectory(directory));
  const run = (...args: readonly string[]) =>
    spawnSync(PROGRAM, ["tls", ...args], { cwd: directory, encoding: "utf8" });
  const certificate = (name: string): X509Certificate =>
    new X509Certificate(readFileSync(join(directory, name)));

  it("creates a CA only once, and signs certificates using Consul's file names", () => {
    assert.equal(
      run("ca", "create").stdout,
      "==> Saved consul-agent-ca.pem\n==> Saved consul-agent-ca-key.pem\n",
    );
    const again = run("ca", "create");
    assert.deepEqual([again.status, again.stderr], [1, "consul-agent-ca.pem already exists.\n"]);

    const server = run("cert", "create", "-server", "-node=n1", "-dc=dc2");
    assert.match(server.stdout, /^==> WARNING: Server Certificates/);
    assert.equal(
      server.stdout.slice(server.stdout.indexOf("==> Using")),
      "==> Using consul-agent-ca.pem and consul-agent-ca-key.pem\n==> Saved dc2-server-consul-0.pem\n==> Saved dc2-server-consul-0-key.pem\n",
    );
    assert.equal(server.stderr, "");
    run("cert", "create", "-client", "-additional-ipaddress=10.0.0.1", "-additional-dnsname=a.b");
    run("cert", "create", "-cli", "-additional-ipaddress=10.0.0.2", "-additional-dnsname=");

    const ca = certificate("consul-agent-ca.pem");
    for (const [name, names] of [
      [
        "dc2-server-consul-0.pem",
        "DNS:n1.server.dc2.consul, DNS:server.dc2.consul, DNS:localhost, IP Address:127.0.0.1",
      ],
      [
        "dc1-client-consul-0.pem",
        "DNS:a.b, DNS:client.dc1.consul, DNS:localhost, IP Address:10.0.0.1, IP Address:127.0.0.1",
      ],
      ["dc1-cli-consul-0.pem", "DNS:cli.dc1.consul, DNS:localhost, IP Address:10.0.0.2"],
    ] as const) {
      const issued = certificate(name);
      assert.equal(issued.checkIssued(ca) && issued.verify(ca.publicKey), true, name);
      assert.equal(issued.subjectAltName, names);
    }
    assert.equal(statSync(join(directory, "dc2-server-consul-0-key.pem")).mode & 0o777, 0o600);
  });

  it("names a missing CA file as Consul does, and prints nothing else", () => {
    const { status, stdout, stderr } = run("cert", "create", "-server", "-ca=none.pem");
    assert.deepEqual(
      [status, stdout, stderr],
      [1, "", "Error reading CA: open none.pem: no such file or directory\n"],
    );
  });

  it("signs with a CA created by openssl, and rejects a mismatched key", () => {
    const openssl = (...args: readonly string[]) =>
      spawnSync("openssl", args, { cwd: directory, encoding: "utf8" }).status;
    assert.equal(
      openssl(
        "req",
        "-x509",
        "-newkey",
        "rsa:2048",
        "-nodes",
        "-subj",
        "/O=Shop/CN=Own CA",
        "-days",
        "9",
        "-keyout",
        "own-key.pem",
        "-out",
        "own.pem",
      ),
      0,
    );
    assert.equal(run("cert", "create", "-cli", "-ca=own.pem", "-key=own-key.pem").status, 0);
    assert.equal(openssl("verify", "-CAfile", "own.pem", "dc1-cli-consul-1.pem"), 0);

    const wrong = run("cert", "create", "-cli", "-ca=own.pem");
    assert.deepEqual(
      [wrong.status, wrong.stderr],
      [1, "Error creating the certificate: The private key does not match the CA certificate\n"],
    );
  });
});
