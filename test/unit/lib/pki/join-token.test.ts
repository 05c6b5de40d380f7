import assert from "node:assert/strict";
import { createPrivateKey, X509Certificate } from "node:crypto";
import { describe, it } from "node:test";
import {
  createCa,
  createCsr,
  formatJoinToken,
  getCertificateDigest,
  isRenewalDue,
  issueCertificate,
  parseJoinToken,
  signCsr,
} from "../../../../src/lib/pki/index.ts";

const SECRET = "0123456789abcdefghijklmno";

describe("join token", () => {
  it("round-trips the CA digest and the secret", async () => {
    const { certificate } = await createCa("swarm-ca", Date.now());

    const token = formatJoinToken(certificate, SECRET);

    assert.match(token, /^SWMTKN-1-[0-9a-z]{50}-[0-9a-z]{25}$/);
    assert.deepEqual(parseJoinToken(` ${token}\n`), {
      digest: getCertificateDigest(certificate),
      secret: SECRET,
    });
    assert.equal(
      getCertificateDigest(new X509Certificate(certificate).raw),
      getCertificateDigest(certificate),
    );
  });

  for (const text of [
    "",
    "nonsense",
    "SWMTKN-1-short-token",
    `SWMTKN-2-${"0".repeat(50)}-${SECRET}`,
    `SWMTKN-1-${"0".repeat(50)}-${SECRET}x`,
  ])
    it(`rejects ${JSON.stringify(text)}`, () => assert.equal(parseJoinToken(text), undefined));
});

describe("certificate authority", () => {
  it("issues certificates for IP addresses and DNS names", async () => {
    const now = Date.now();
    const authority = await createCa("swarm-ca", now);

    const { certificate } = await issueCertificate(authority, {
      subject: { commonName: "n1", unit: "swarm-manager", organization: "c1" },
      addresses: ["10.0.0.1", "swarm-manager"],
      now,
      lifetimeMs: 86_400_000,
    });

    const [ca, leaf] = [
      new X509Certificate(authority.certificate),
      new X509Certificate(certificate),
    ];
    assert.ok(ca.ca && ca.verify(ca.publicKey));
    assert.ok(!leaf.ca && leaf.checkIssued(ca) && leaf.verify(ca.publicKey));
    assert.equal(leaf.checkIP("10.0.0.1"), "10.0.0.1");
    assert.equal(leaf.checkHost("swarm-manager"), "swarm-manager");
    assert.equal(leaf.subject, "O=c1\nOU=swarm-manager\nCN=n1");
  });

  it("signs a CSR with the subject and names that the CA chooses", async () => {
    const now = Date.now();
    const authority = await createCa("swarm-ca", now);
    const about = {
      subject: { commonName: "n2", unit: "swarm-worker", organization: "c1" },
      addresses: ["client.dc1.swarm"],
      now,
      lifetimeMs: 1_000_000,
    };
    const { request, key } = await createCsr();

    const certificate = await signCsr(authority, request, about);

    const read = new X509Certificate(certificate);
    assert.ok(read.checkPrivateKey(createPrivateKey(key)));
    assert.ok(read.verify(new X509Certificate(authority.certificate).publicKey));
    assert.equal(read.checkHost("client.dc1.swarm"), "client.dc1.swarm");
    assert.equal(isRenewalDue(certificate, now + 490_000), false);
    assert.equal(isRenewalDue(certificate, now + 510_000), true);
    await assert.rejects(signCsr(authority, "nonsense", about), { code: "bad-request" });
  });
});
