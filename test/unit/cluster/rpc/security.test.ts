import assert from "node:assert/strict";
import { connect } from "node:net";
import { after, describe, it } from "node:test";
import { Rpc, type RpcSecurity } from "../../../../src/cluster/rpc/index.ts";
import { createAgentAuthority, issueAgentCertificate } from "../../../../src/lib/pki/index.ts";
import { parseAddress, realPlatform, TlsContext } from "../../../../src/lib/platform/index.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { until } from "../../../support/until.ts";
import { backendOf, idOf, READ } from "./helpers.ts";

const DAY_MS = 86_400_000;
const now = Date.now();
const authority = await createAgentAuthority({ days: 1, now, onlyFor: [] });
const stranger = await createAgentAuthority({ days: 1, now, onlyFor: [] });

interface Shown {
  readonly name?: string;
  readonly signedBy?: typeof authority;
  readonly daysAgo?: number;
}

const CONTEXT = { authorities: [Buffer.from(authority.certificate)], minVersion: "TLSv1.2", ciphers: "", preferOurCiphers: false } as const;

async function securityOf(rules: Partial<RpcSecurity>, shown: Shown | undefined = {}, graceMs = 0): Promise<RpcSecurity> {
  const { name = "server.dc1.consul", signedBy = authority, daysAgo = 0 } = shown;
  const own = await issueAgentCertificate(signedBy, {
    commonName: name,
    dnsNames: [name, "localhost"],
    ipAddresses: ["127.0.0.1"],
    usages: ["server", "client"],
    days: 1,
    now: now - daysAgo * DAY_MS,
  });
  const context = new TlsContext({ ...CONTEXT, graceMs: () => graceMs, own: { cert: Buffer.from(own.certificate), key: Buffer.from(own.key) } });
  return { context, verifyIncoming: false, verifyOutgoing: false, verifyServerHostname: false, domain: "consul.", givesCertificates: false, ...rules };
}

const ALL = { verifyIncoming: true, verifyOutgoing: true, verifyServerHostname: true };

const pairs: readonly (readonly [what: string, from: RpcSecurity | undefined, to: RpcSecurity | undefined, fault: RegExp | undefined])[] = [
  ["a server with certificates takes plain text until it verifies", undefined, await securityOf({}), undefined],
  ["both verify everything", await securityOf(ALL), await securityOf(ALL), undefined],
  ["plain text is refused where callers are verified", undefined, await securityOf(ALL), /TLS is required here \(verify_incoming\)/],
  ["TLS fails with a server that has no certificate", await securityOf(ALL), undefined, /TLS handshake failed/],
  [
    "a caller of another authority is refused",
    await securityOf({ verifyOutgoing: true }, { signedBy: stranger }),
    await securityOf({ verifyIncoming: true }),
    /Certificate "server\.dc1\.consul" refused: x509: certificate signed by unknown authority/,
  ],
  [
    "a server of another authority is not spoken to",
    await securityOf({ verifyOutgoing: true }),
    await securityOf({}, { signedBy: stranger }),
    /Certificate "server\.dc1\.consul" refused: x509: certificate signed by unknown authority/,
  ],
  [
    "an expired certificate is refused",
    await securityOf({ verifyOutgoing: true }, { daysAgo: 3 }),
    await securityOf({ verifyIncoming: true }),
    /refused: x509: certificate has expired or is not yet valid/,
  ],
  [
    "a server must have a server's name where that is asked for",
    await securityOf(ALL),
    await securityOf({}, { name: "client.dc1.consul" }),
    /Certificate "client\.dc1\.consul" refused: it is not for server\.dc1\.consul/,
  ],
  [
    "a client cannot call as a server",
    await securityOf({ verifyOutgoing: true }, { name: "client.dc1.consul" }),
    await securityOf(ALL),
    /Certificate "client\.dc1\.consul" refused: it is not for server\.dc1\.consul/,
  ],
];

describe("Rpc by TLS", () => {
  const scope = new Scope();
  after(() => scope[Symbol.asyncDispose]());
  const lines: string[] = [];
  const platform = realPlatform(scope, { log: { level: "warn", write: (line) => lines.push(line) } });
  let count = 0;

  async function start(security: RpcSecurity | undefined, bind = "127.0.0.1:0"): Promise<Rpc> {
    count++;
    const rpc = await Rpc.start({
      platform,
      id: idOf(count),
      name: `s${count}`,
      datacenter: "dc1",
      bind,
      advertise: bind,
      ...(security === undefined ? {} : { security }),
    });
    return scope.use(rpc);
  }

  for (const [what, from, to, fault] of pairs)
    it(what, async () => {
      const [caller, called] = [await start(from), await start(to)];

      const greeting = caller.greet(called.address);

      if (fault === undefined) assert.equal((await greeting).id, called.self.id);
      else await assert.rejects(greeting, { code: "unavailable", message: fault });
    });

  it("rejects an incomplete plaintext frame without waiting for the handshake timeout", async () => {
    const server = await start(await securityOf({ verifyIncoming: true }));
    const socket = connect(parseAddress(server.address));
    socket.write(Buffer.concat([Buffer.of(0, 0, 1, 0), Buffer.alloc(9, 1)]));
    let received = "";
    for await (const chunk of socket) received += String(chunk);
    assert.match(received, /TLS is required here/);
  });

  it("believes a certificate for a while after its end where that is wanted", async () => {
    const late = await start(await securityOf({ verifyOutgoing: true }, { daysAgo: 3 }));
    const patient = await start(await securityOf({ verifyIncoming: true }, {}, 30 * DAY_MS));

    assert.equal((await late.greet(patient.address)).id, patient.self.id);
  });

  it("lets a client without a certificate ask for one, and for nothing else (auto_encrypt)", async () => {
    const server = await start(await securityOf({ ...ALL, givesCertificates: true }));
    server.serve(backendOf({ "Status.Leader": () => Promise.resolve("somebody" as never) }));
    server.signCertificates(({ request, agentId }) => Promise.resolve({ certificate: `${request} for ${agentId}`, authorities: [] }));
    const bare = { ...(await securityOf({ verifyOutgoing: true })), context: new TlsContext({ ...CONTEXT, own: undefined }) };
    const client = await start(bare, "");

    const { certificate } = await client.requestCertificate(server.address, "request");

    assert.equal(certificate, `request for ${client.self.id}`);
    await assert.rejects(client.call({ address: server.address }, "KV.Get", { key: "x", options: READ } as never), { message: /No certificate was shown/ });
    client.secure(await securityOf({ verifyOutgoing: true }, { name: "client.dc1.consul" }));
    await until("the new certificate counts", () =>
      client.call({ address: server.address }, "KV.Get", { key: "x", options: READ } as never).then(
        () => true,
        (error: Error) => /No KV.Get here/.test(error.message),
      ),
    );
  });

  it("replaces open connections when the rules change, and loses no call that is under way", async () => {
    const [caller, called] = [await start(await securityOf({})), await start(await securityOf({}))];
    let answer: ((value: never) => void) | undefined;
    called.serve(
      backendOf({
        "KV.Get": () =>
          new Promise((resolve) => {
            answer = resolve;
          }),
      }),
    );
    const waiting = caller.call({ address: called.address }, "KV.Get", { key: "x", options: READ } as never);
    await until("the call is there", () => answer !== undefined);

    caller.secure(await securityOf(ALL));
    called.secure(await securityOf(ALL));
    assert.equal((await caller.greet(called.address)).id, called.self.id);
    answer?.("done" as never);

    assert.equal(await waiting, "done");
  });
});
