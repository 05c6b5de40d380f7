import assert from "node:assert/strict";
import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";
import { after, before, it } from "node:test";
import { connect, type SecureVersion } from "node:tls";
import { createSelfSigned } from "../../../../../../src/lib/pki/index.ts";
import { Scope } from "../../../../../../src/lib/util/scope.ts";
import { freeLoopback } from "../../../../../support/addresses.ts";
import { describeWithLoopbackRange } from "../../../../../support/missing.ts";
import { HTTP_PORT, HTTPS_PORT, TestRouter } from "../proxy/test-router.ts";

const SELF_SIGNED = "Kvorum default certificate";
const routes = ["ec.test", "rsa.test", "bare.test"].map(
  (host) => ({ host, path: "/", match: "prefix" }) as const,
);

describeWithLoopbackRange("certificates of the ingress proxy", () => {
  const scope = new Scope();
  let host: string;
  let node: TestRouter;
  before(async () => {
    host = `${await freeLoopback()}.1`;
    node = new TestRouter(scope, host);
    await node.set([], { routes, needsTls: true });
    await node.waitForLog(`port=${HTTPS_PORT}`);
  });
  after(() => scope[Symbol.asyncDispose]());

  async function build(name: string, keyType: "ec" | "rsa", hosts = [name]) {
    return { name, hosts, ...(await createSelfSigned(name, keyType)) };
  }

  /** Checks the common name that each server name gets, with both versions of TLS. */
  async function assertServed(expected: Readonly<Record<string, string>>): Promise<void> {
    for (const maxVersion of ["TLSv1.2", "TLSv1.3"] satisfies SecureVersion[])
      for (const [servername, name] of Object.entries(expected)) {
        const options = { host, port: HTTPS_PORT, servername, maxVersion };
        const socket = connect({ ...options, rejectUnauthorized: false });
        await once(socket, "secureConnect");
        const { subject } = socket.getPeerCertificate();
        socket.destroy();
        assert.equal(subject.CN, name, `"${servername}" with ${maxVersion}`);
      }
  }

  it("serves a self-signed certificate when a route asks for HTTPS without one", async () => {
    await assertServed({ "bare.test": SELF_SIGNED, "": SELF_SIGNED });
  });

  it("never serves another host's certificate, whatever the key types", async () => {
    const [ec, rsa] = [await build("ec.test", "ec"), await build("rsa.test", "rsa")];
    const own = { "ec.test": "ec.test", "rsa.test": "rsa.test", "bare.test": SELF_SIGNED };
    await node.set([], { routes, certificates: [ec, rsa] });
    await assertServed({ ...own, "unknown.test": SELF_SIGNED, "": SELF_SIGNED });

    const any = await build("any", "ec", [""]);
    await node.set([], { routes, certificates: [any, ec, rsa] });
    await assertServed({ ...own, "unknown.test": "any", "": SELF_SIGNED });
    await node.set([], { routes, certificates: [any, ec] });
    await assertServed({ "ec.test": "ec.test", "bare.test": SELF_SIGNED, "": "any" });
    await node.set([], { routes, certificates: [{ ...rsa, hosts: [""] }, ec] });
    await assertServed({ ...own, "": "rsa.test" });
  });

  it("does not serve a wildcard certificate for the names that it excepts", async () => {
    const wildcard = { ...(await build("*.test", "ec")), except: ["bare.test"] };
    await node.set([], { routes, certificates: [wildcard] });
    await assertServed({ "ec.test": "*.test", "bare.test": SELF_SIGNED });
  });

  it("answers its own HTTP-01 challenges before it redirects a host to HTTPS by default", async () => {
    const challenges = [{ host: "bare.test", token: "t1", keyAuthorization: "t1.key" }];
    const exempt = {
      host: "rsa.test",
      path: "/",
      match: "prefix",
      options: { RedirectToHttps: false },
    } as const;
    const httpsHosts = ["bare.test", "rsa.test"];
    await node.set([], { routes: [exempt, ...routes], challenges, httpsHosts });
    const ask = async (Host: string, token: string): Promise<string> => {
      const path = `/.well-known/acme-challenge/${token}`;
      const request = get({ host, port: HTTP_PORT, path, headers: { Host }, agent: false });
      const [response] = (await once(request, "response")) as [IncomingMessage];
      return text(response);
    };
    assert.equal(await ask("Bare.test:80", "t1"), "t1.key");
    assert.match(await ask("bare.test", "t2"), /^30[18]/);
    assert.match(await ask("rsa.test", "t2"), /^503/);
    assert.match(await ask("ec.test", "t1"), /^503/);
  });

  it("negotiates HTTP/2 after a HelloRetryRequest", async () => {
    await node.set([], { routes, certificates: [await build("ec.test", "ec")] });
    // The client sends a key only for its first group, which OpenSSL 3.5 does not accept.
    const ecdhCurve = "ffdhe6144:P-256";
    const options = { host, port: HTTPS_PORT, servername: "ec.test", ALPNProtocols: ["h2"] };
    const socket = connect({ ...options, ecdhCurve, rejectUnauthorized: false });
    await once(socket, "secureConnect");
    const { alpnProtocol } = socket;
    socket.destroy();
    assert.equal(alpnProtocol, "h2");
  });
});
