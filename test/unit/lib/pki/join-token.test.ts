import assert from "node:assert/strict";
import { createPrivateKey, X509Certificate } from "node:crypto";
import { describe, it } from "node:test";
import { createAuthority, createRequest, digestOf, formatJoinToken, isDue, issue, parseJoinToken, sign } from "../../../../src/lib/pki/index.ts";

const SECRET = "0123456789abcdefghijklmno";

describe("a join token", () => {
  it("names the authority and holds the secret", async () => {
    const { certificate } = await createAuthority("swarm-ca", Date.now());

    const token = formatJoinToken(certificate, SECRET);

    assert.match(token, /^SWMTKN-1-[0-9a-z]{50}-[0-9a-z]{25}$/);
    assert.deepEqual(parseJoinToken(` ${token}\n`), { digest: digestOf(certificate), secret: SECRET });
    assert.equal(digestOf(new X509Certificate(certificate).raw), digestOf(certificate));
  });

  for (const text of ["", "nonsense", "SWMTKN-1-short-token", `SWMTKN-2-${"0".repeat(50)}-${SECRET}`, `SWMTKN-1-${"0".repeat(50)}-${SECRET}x`])
    it(`is not ${JSON.stringify(text)}`, () => assert.equal(parseJoinToken(text), undefined));
});

describe("an authority", () => {
  it("signs certificates for addresses and names", async () => {
    const now = Date.now();
    const authority = await createAuthority("swarm-ca", now);

    const { certificate } = await issue(authority, {
      subject: { commonName: "n1", unit: "swarm-manager", organization: "c1" },
      addresses: ["10.0.0.1", "swarm-manager"],
      now,
      lifeMs: 86_400_000,
    });

    const [ca, leaf] = [new X509Certificate(authority.certificate), new X509Certificate(certificate)];
    assert.ok(ca.ca && ca.verify(ca.publicKey));
    assert.ok(!leaf.ca && leaf.checkIssued(ca) && leaf.verify(ca.publicKey));
    assert.equal(leaf.checkIP("10.0.0.1"), "10.0.0.1");
    assert.equal(leaf.checkHost("swarm-manager"), "swarm-manager");
    assert.equal(leaf.subject, "O=c1\nOU=swarm-manager\nCN=n1");
  });

  it("signs a request whose key it never sees, and says in it what it wants itself", async () => {
    const now = Date.now();
    const authority = await createAuthority("swarm-ca", now);
    const about = { subject: { commonName: "n2", unit: "swarm-worker", organization: "c1" }, addresses: ["client.dc1.swarm"], now, lifeMs: 1_000_000 };
    const { request, key } = await createRequest();

    const certificate = await sign(authority, request, about);

    const read = new X509Certificate(certificate);
    assert.ok(read.checkPrivateKey(createPrivateKey(key)));
    assert.ok(read.verify(new X509Certificate(authority.certificate).publicKey));
    assert.equal(read.checkHost("client.dc1.swarm"), "client.dc1.swarm");
    assert.equal(isDue(certificate, now + 490_000), false);
    assert.equal(isDue(certificate, now + 510_000), true);
    await assert.rejects(sign(authority, "nonsense", about), { code: "bad-request" });
  });
});
