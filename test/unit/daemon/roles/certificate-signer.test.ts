import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { AutoConfigServer } from "../../../../src/daemon/roles/certificates/auto-config-server.ts";
import {
  type CertificateSignerOptions,
  createCertificateSigner,
} from "../../../../src/daemon/roles/certificates/certificate-signer.ts";
import { createCa, createCsr } from "../../../../src/lib/pki/index.ts";
import type { TlsPeer } from "../../../../src/lib/platform/index.ts";
import type { WorkloadStateView } from "../../../../src/server/state/index.ts";

const NOW = Date.now();
const peer = (name: string, fault?: string): TlsPeer =>
  ({ name, fault, isFor: () => false }) as unknown as TlsPeer;
const UNAUTHENTICATED_PEER = peer("", "no certificate");

/** Creates the signer of a server whose cluster has one other server, the agent `s2`. */
async function createSigner({ allowsClientRequests = false, introduces = true }) {
  const cluster = { id: "c1", spec: { CAConfig: {} }, authority: await createCa("test", NOW) };
  const nodes = new Map([
    ["n2", { agentId: "s2", agentName: "server-2", spec: { Role: "manager" } }],
  ]);
  const autoConfigServer = {
    getSettings: async ({ node }: { readonly node: string }) => ({ node_name: node }),
  } as unknown as AutoConfigServer;
  const options: CertificateSignerOptions = {
    view: () => ({ cluster, nodes }) as unknown as WorkloadStateView,
    clock: { wall: () => NOW as never },
    datacenter: "dc1",
    domain: "consul",
    allowsClientRequests: () => allowsClientRequests,
    autoConfigServer: introduces ? autoConfigServer : undefined,
    authorities: () => [],
  };
  return createCertificateSigner(options);
}

describe("certificate signer", () => {
  const introduction = { node: "web-1", token: "jwt" };

  it("issues a certificate and settings for a valid intro token, and lets an agent renew only its own certificate", async () => {
    const sign = await createSigner({});
    const { request } = await createCsr();
    const { certificate, settings } = await sign(
      { request, agentId: "a1", introduction },
      UNAUTHENTICATED_PEER,
    );
    assert.match(certificate, /^-----BEGIN CERTIFICATE-----/);
    assert.deepEqual(settings, { node_name: "web-1" });

    await sign({ request, agentId: "a1" }, peer("a1"));
    await assert.rejects(sign({ request, agentId: "a1" }, UNAUTHENTICATED_PEER), {
      code: "permission-denied",
    });
    await assert.rejects(sign({ request, agentId: "a2" }, peer("a1")), {
      code: "permission-denied",
    });
  });

  it("rejects auto_config requests over plaintext or when auto_config is disabled", async () => {
    const { request } = await createCsr();
    await assert.rejects(
      (await createSigner({}))({ request, agentId: "a1", introduction }, undefined),
      { message: /Auto Config requires TLS$/ },
    );
    await assert.rejects(
      (await createSigner({ introduces: false }))(
        { request, agentId: "a1", introduction },
        UNAUTHENTICATED_PEER,
      ),
      {
        message: /Auto Config is disabled$/,
      },
    );
  });

  it("rejects a request that claims a server's agent ID", async () => {
    const sign = await createSigner({ allowsClientRequests: true });
    const { request } = await createCsr();
    await sign({ request, agentId: "a1" }, UNAUTHENTICATED_PEER);
    for (const more of [{}, { introduction }])
      await assert.rejects(sign({ request, agentId: "s2", ...more }, UNAUTHENTICATED_PEER), {
        code: "permission-denied",
        message: "Agent ID s2 belongs to server server-2",
      });
  });
});
