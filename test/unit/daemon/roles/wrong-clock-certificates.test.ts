import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { type AddressInfo, connect, createServer } from "node:net";
import { describe, it } from "node:test";
import { getCertificateGracePeriodMs } from "../../../../src/daemon/roles/certificates/certificate-expiry.ts";
import { createCertificateSigner } from "../../../../src/daemon/roles/certificates/certificate-signer.ts";
import type { AgentIdentity } from "../../../../src/daemon/roles/index.ts";
import { createCa, createCsr, isRenewalDue } from "../../../../src/lib/pki/index.ts";
import { TlsContext, type UnixMs } from "../../../../src/lib/platform/index.ts";
import type { WorkloadStateView } from "../../../../src/server/state/index.ts";
import { issueNodeCertificate } from "../../../../src/workloads/daemon/identity.ts";

const DAY_MS = 86_400_000;
const LIFETIME_MS = 90 * DAY_MS;
const now = Date.now();
const WRONG_TIMES = {
  "2 hours ahead": now + DAY_MS / 12,
  "60 days ahead": now + 60 * DAY_MS,
  "10 years ahead": now + 3650 * DAY_MS,
  "100 days behind": now - 100 * DAY_MS,
  "reset to 2000": Date.UTC(2000, 0),
  "reset to 1970": DAY_MS,
};
const authority = await createCa("swarm-ca", now);

function issue(role: "manager" | "worker", at: number, ca = authority): Promise<AgentIdentity> {
  const node = { agentId: "a", clusterId: "c", datacenter: "dc1", lifetimeMs: LIFETIME_MS };
  return issueNodeCertificate(ca, { ...node, role, now: at });
}

function createContext(identity: AgentIdentity, isClusterCa: boolean): TlsContext {
  return new TlsContext({
    authorities: identity.authorities.map((pem) => Buffer.from(pem)),
    own: { cert: Buffer.from(identity.certificate), key: Buffer.from(identity.key) },
    minVersion: "TLSv1.2",
    ciphers: "",
    preferOurCiphers: false,
    graceMs: isClusterCa ? getCertificateGracePeriodMs : undefined,
  });
}

/** Performs a handshake, and returns the server's reason to reject the client, if any. */
async function verify(
  client: AgentIdentity,
  server: AgentIdentity,
  isClusterCa = true,
): Promise<string | undefined> {
  const listener = createServer();
  await new Promise<void>((resolve) => listener.listen(0, "127.0.0.1", resolve));
  const socket = connect((listener.address() as AddressInfo).port, "127.0.0.1");
  try {
    return await new Promise((resolve, onFailed) => {
      listener.on("connection", (tcp) =>
        createContext(server, isClusterCa).handshakeAsServer(tcp, {
          onFailed,
          onSecure: (secured, peer) => {
            secured.destroy();
            resolve(peer.verifyError);
          },
        }),
      );
      createContext(client, true).handshakeAsClient(socket, "", { onFailed, onSecure: () => {} });
    });
  } finally {
    socket.destroy();
    listener.close();
  }
}

describe("certificates from a wrong clock", () => {
  for (const [name, at] of Object.entries(WRONG_TIMES))
    it(`are accepted and due for renewal after a clock was ${name} [slow]`, async () => {
      const ca = await createCa("swarm-ca", at);
      const { validFrom, validTo } = new X509Certificate(ca.certificate);
      assert.ok(Date.parse(validFrom) < now && now + 3650 * DAY_MS < Date.parse(validTo));
      for (const role of ["manager", "worker"] as const) {
        const identity = await issue(role, at, ca);
        assert.equal(await verify(identity, await issue("manager", at, ca)), undefined, role);
        assert.equal(isRenewalDue(identity.certificate, now), true, role);
      }
    });

  it("are rejected if another CA or a configured CA signed them [slow]", async () => {
    const at = WRONG_TIMES["60 days ahead"];
    const server = await issue("manager", now);
    const foreign = await issue("manager", at, await createCa("swarm-ca", now));
    assert.match((await verify(foreign, server)) ?? "", /x509/);
    assert.match((await verify(await issue("worker", at), server, false)) ?? "", /not yet valid/);
  });

  it("are not shortened when a manager whose clock is behind renews them", async () => {
    const behind = now - 300 * DAY_MS;
    const cluster = { id: "c", authority, spec: { CAConfig: {} } };
    const nodes = new Map([["n", { agentId: "a", spec: { Role: "worker" } }]]);
    const sign = createCertificateSigner({
      view: () => ({ cluster, nodes }) as unknown as WorkloadStateView,
      clock: { wall: () => behind as UnixMs },
      datacenter: "dc1",
      domain: "consul",
      allowsClientRequests: () => false,
      autoConfigServer: undefined,
      authorities: () => [],
    });

    const { certificate } = await sign(
      { request: (await createCsr()).request, agentId: "a" },
      { name: "a", verifyError: undefined, validFrom: now - DAY_MS, isFor: () => true },
    );

    const { validFrom, validTo } = new X509Certificate(certificate);
    assert.ok(Date.parse(validFrom) < behind && now + 88 * DAY_MS < Date.parse(validTo));
    assert.equal(isRenewalDue(certificate, behind), false);
    assert.equal(isRenewalDue(certificate, now), true);
  });
});
