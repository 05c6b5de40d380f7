import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { certificateSigner, type SignerOptions } from "../../../../src/daemon/roles/certificate-signer.ts";
import type { Introductions } from "../../../../src/daemon/roles/introductions.ts";
import { createAuthority, createRequest } from "../../../../src/lib/pki/index.ts";
import type { TlsPeer } from "../../../../src/lib/platform/index.ts";
import type { SwarmView } from "../../../../src/server/state/index.ts";

const NOW = Date.now();
const peer = (name: string, fault?: string): TlsPeer => ({ name, fault, isFor: () => false }) as unknown as TlsPeer;
const STRANGER = peer("", "no certificate");

/** A server of a cluster whose other server is the agent `s2`. */
async function signer({ givesToClients = false, introduces = true }) {
  const cluster = { id: "c1", spec: { CAConfig: {} }, authority: await createAuthority("test", NOW) };
  const nodes = new Map([["n2", { agentId: "s2", agentName: "server-2", spec: { Role: "manager" } }]]);
  const introductions = { settingsFor: async ({ node }: { readonly node: string }) => ({ node_name: node }) } as unknown as Introductions;
  const options: SignerOptions = {
    view: () => ({ cluster, nodes }) as unknown as SwarmView,
    clock: { wall: () => NOW as never },
    datacenter: "dc1",
    domain: "consul",
    givesToClients: () => givesToClients,
    introductions: introduces ? introductions : undefined,
    authorities: () => [],
  };
  return certificateSigner(options);
}

describe("a server that signs certificates", () => {
  const introduction = { node: "web-1", token: "jwt" };

  it("gives an agent with a signed token a certificate and its settings, and later another one for the first", async () => {
    const sign = await signer({});
    const { request } = await createRequest();
    const { certificate, settings } = await sign({ request, agentId: "a1", introduction }, STRANGER);
    assert.match(certificate, /^-----BEGIN CERTIFICATE-----/);
    assert.deepEqual(settings, { node_name: "web-1" });

    await sign({ request, agentId: "a1" }, peer("a1"));
    await assert.rejects(sign({ request, agentId: "a1" }, STRANGER), { code: "permission-denied" });
    await assert.rejects(sign({ request, agentId: "a2" }, peer("a1")), { code: "permission-denied" });
  });

  it("gives no settings in plain text, nor where the configuration has none to give", async () => {
    const { request } = await createRequest();
    await assert.rejects((await signer({}))({ request, agentId: "a1", introduction }, undefined), { message: /by TLS alone$/ });
    await assert.rejects((await signer({ introduces: false }))({ request, agentId: "a1", introduction }, STRANGER), { message: /Auto Config is disabled$/ });
  });

  it("gives nobody a certificate with the id of a server", async () => {
    const sign = await signer({ givesToClients: true });
    const { request } = await createRequest();
    await sign({ request, agentId: "a1" }, STRANGER);
    for (const more of [{}, { introduction }])
      await assert.rejects(sign({ request, agentId: "s2", ...more }, STRANGER), {
        code: "permission-denied",
        message: "Agent ID s2 belongs to server server-2",
      });
  });
});
