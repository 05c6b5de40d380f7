import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { describe, it, type TestContext } from "node:test";
import {
  createCa,
  formatJoinToken,
  getCertificateDigest,
  issueCertificate,
  type JoinToken,
} from "../../../../src/lib/pki/index.ts";
import type { EngineRequest } from "../../../../src/model/workload/index.ts";
import {
  type JoinRequest,
  joinSwarm,
  requestJoin,
} from "../../../../src/workloads/daemon/joining/join.ts";
import type { SwarmNode } from "../../../../src/workloads/daemon/swarm-node.ts";

const REQUEST = { certificateRequest: "csr" } as JoinRequest;

/** Starts a manager that records the body of each request, and responds with it. */
async function startManager(t: TestContext) {
  const now = Date.now();
  const authority = await createCa("test", now);
  const subject = { organization: "cluster", unit: "manager", commonName: "m1" };
  const { certificate, key } = await issueCertificate(authority, {
    subject,
    addresses: ["127.0.0.1"],
    now,
    lifetimeMs: 3_600_000,
  });
  const bodies: string[] = [];
  const server = createServer(
    { cert: certificate + authority.certificate, key },
    async (request, response) => {
      bodies.push(await text(request));
      response.end(bodies.at(-1));
    },
  );
  t.after(() => server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { authority, server, address, bodies };
}

describe("a join request", () => {
  it("carries a signing request, but not the node's private key", async (t) => {
    const { authority, address, bodies } = await startManager(t);
    const node: object = {
      agent: { config: { advertiseAddr: "127.0.0.1" } },
      interfaces: () => [],
      assertNotInSwarm: () => undefined,
      change: () => Promise.reject(new Error("the manager has responded")),
    };
    const body = {
      ListenAddr: "127.0.0.1:2377",
      RemoteAddrs: [address],
      JoinToken: formatJoinToken(authority.certificate, "s".repeat(25)),
    };
    await assert.rejects(joinSwarm(node as SwarmNode, { body } as EngineRequest), /has responded/);
    assert.deepEqual(bodies.join().match(/BEGIN [A-Z ]+/g), ["BEGIN CERTIFICATE REQUEST"]);
  });

  it("is sent only if the manager's CA matches the join token", async (t) => {
    const { authority, server, address, bodies } = await startManager(t);
    const token: JoinToken = {
      digest: getCertificateDigest(new X509Certificate(authority.certificate).raw),
      secret: "s",
    };

    assert.deepEqual(await requestJoin(address, token, REQUEST), { ...REQUEST, secret: "s" });
    await assert.rejects(
      requestJoin(address, { ...token, digest: "other" }, REQUEST),
      /remote CA does not match fingerprint/,
    );
    assert.equal(bodies.length, 1);

    await once(server.close(), "close");
    await assert.rejects(requestJoin(address, token, REQUEST), {
      message: `rpc error: code = Unavailable desc = connection error: desc = "transport: Error while dialing dial tcp ${address}: connect: connection refused"`,
    });
  });
});
