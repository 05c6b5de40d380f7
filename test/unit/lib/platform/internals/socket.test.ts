import assert from "node:assert/strict";
import { once } from "node:events";
import { fstatSync } from "node:fs";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import type { TestContext } from "node:test";
import { describe, it } from "node:test";
import {
  type CertificateAuthority,
  createCa,
  crossSign,
  issueCertificate,
} from "../../../../../src/lib/pki/index.ts";
import { TlsContext, type TlsPeer } from "../../../../../src/lib/platform/index.ts";
import {
  getAcceptingServer,
  getSocketFd,
} from "../../../../../src/lib/platform/internals/socket.ts";

async function connectPair(t: TestContext) {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const outgoing = connect((server.address() as AddressInfo).port, "127.0.0.1");
  const [accepted] = (await once(server, "connection")) as [Socket];
  t.after(() => {
    outgoing.destroy();
    accepted.destroy();
    server.close();
  });
  return { server, outgoing, accepted };
}

describe("the internals of node:net", () => {
  it("expose the file descriptor of an open socket", async (t) => {
    const { accepted } = await connectPair(t);
    assert.equal(fstatSync(getSocketFd(accepted) ?? -1).isSocket(), true);
    assert.equal(getSocketFd(accepted.destroy()), undefined);
  });

  it("expose the server that accepted a socket", async (t) => {
    const { server, outgoing, accepted } = await connectPair(t);
    assert.equal(getAcceptingServer(accepted), server);
    assert.equal(getAcceptingServer(outgoing), undefined);
  });
});

describe("the internals of node:tls", () => {
  it("let both sides trust an intermediate CA, but not its root or its sibling [slow]", async (t) => {
    const root = await createCa("root", Date.now());
    const trusted = await createIntermediateCa(root, "trusted");
    const sibling = await createIntermediateCa(root, "sibling");
    for (const issuer of [trusted, sibling, root]) {
      const context = await createContext(issuer, trusted);
      const { outgoing, accepted } = await connectPair(t);
      const client = new Promise<TlsPeer>((resolve, onFailed) =>
        context.handshakeAsServer(accepted, { onSecure: (_, peer) => resolve(peer), onFailed }),
      );
      const server = new Promise<TlsPeer>((resolve, onFailed) =>
        context.handshakeAsClient(outgoing, "localhost", {
          onSecure: (_, peer) => resolve(peer),
          onFailed,
        }),
      );
      for (const { verifyError } of await Promise.all([client, server]))
        assert.equal(verifyError === undefined, issuer === trusted, verifyError);
    }
  });
});

async function createIntermediateCa(
  root: CertificateAuthority,
  name: string,
): Promise<CertificateAuthority> {
  const ca = await createCa(name, Date.now());
  return { key: ca.key, certificate: await crossSign(root, ca) };
}

async function createContext(
  issuer: CertificateAuthority,
  trusted: CertificateAuthority,
): Promise<TlsContext> {
  const { certificate, key } = await issueCertificate(issuer, {
    subject: { commonName: "agent", unit: "test", organization: "test" },
    addresses: ["localhost"],
    now: Date.now(),
    lifetimeMs: 3_600_000,
  });
  return new TlsContext({
    authorities: [Buffer.from(trusted.certificate)],
    own: { cert: Buffer.from(`${certificate}\n${issuer.certificate}`), key: Buffer.from(key) },
    minVersion: "TLSv1.2",
    ciphers: "",
    preferOurCiphers: false,
  });
}
