import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { describe, it } from "node:test";
import { type JoinRequest, requestJoin } from "../../../../src/daemon/lifecycle/joining/join.ts";
import {
  createCa,
  getCertificateDigest,
  issueCertificate,
  type JoinToken,
} from "../../../../src/lib/pki/index.ts";

const REQUEST = { certificateRequest: "csr" } as JoinRequest;

describe("a join request", () => {
  it("is sent only if the manager's CA matches the join token", async (t) => {
    const now = Date.now();
    const authority = await createCa("test", now);
    const subject = { organization: "cluster", unit: "manager", commonName: "m1" };
    const { certificate, key } = await issueCertificate(authority, {
      subject,
      addresses: ["127.0.0.1"],
      now,
      lifetimeMs: 3_600_000,
    });
    let requests = 0;
    const server = createServer(
      { cert: certificate + authority.certificate, key },
      (request, response) => {
        requests++;
        request.pipe(response);
      },
    );
    t.after(() => server.close());
    await once(server.listen(0, "127.0.0.1"), "listening");
    const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    const token: JoinToken = {
      digest: getCertificateDigest(new X509Certificate(authority.certificate).raw),
      secret: "s",
    };

    assert.deepEqual(await requestJoin(address, token, REQUEST), { ...REQUEST, secret: "s" });
    await assert.rejects(
      requestJoin(address, { ...token, digest: "other" }, REQUEST),
      /remote CA does not match fingerprint/,
    );
    assert.equal(requests, 1);

    await once(server.close(), "close");
    await assert.rejects(requestJoin(address, token, REQUEST), {
      message: `rpc error: code = Unavailable desc = connection error: desc = "transport: Error while dialing dial tcp ${address}: connect: connection refused"`,
    });
  });
});
