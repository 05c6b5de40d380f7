import assert from "node:assert/strict";
import { it } from "node:test";
import {
  createCa,
  createCsr,
  crossSign,
  issueCertificate,
  signCsr,
} from "../../../../src/lib/pki/index.ts";
import {
  AuthorityKeyIdentifierExtension,
  SubjectKeyIdentifierExtension,
  X509Certificate,
} from "../../../../src/lib/pki/x509-package.ts";

function keyIds(pem: string): {
  readonly subject: string | undefined;
  readonly authority: string | undefined;
} {
  const certificate = new X509Certificate(pem);
  return {
    subject: certificate.getExtension(SubjectKeyIdentifierExtension)?.keyId,
    authority: certificate.getExtension(AuthorityKeyIdentifierExtension)?.keyId,
  };
}

it("links every issued certificate to its issuer by key identifiers [slow]", async () => {
  const now = Date.now();
  const [ca, next] = [await createCa("ca", now), await createCa("next", now)];
  const request = {
    subject: { commonName: "n", unit: "u", organization: "o" },
    addresses: ["localhost"],
    now,
    lifetimeMs: 60_000,
  };
  const crossSigned = await crossSign(ca, next);

  for (const pem of [
    (await issueCertificate(ca, request)).certificate,
    await signCsr(ca, (await createCsr()).request, request),
    crossSigned,
  ]) {
    assert.match(keyIds(pem).subject ?? "", /^[0-9a-f]{40}$/);
    assert.match(keyIds(pem).authority ?? "", /^[0-9a-f]{40}$/);
    assert.equal(keyIds(pem).authority, keyIds(ca.certificate).subject);
  }
  assert.equal(keyIds(crossSigned).subject, keyIds(next.certificate).subject);
});
