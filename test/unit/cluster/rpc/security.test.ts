import assert from "node:assert/strict";
import { connect } from "node:net";
import { after, describe, it } from "node:test";
import { type RpcTlsConfig, RpcTransport } from "../../../../src/cluster/rpc/index.ts";
import { createAgentCa, issueAgentCertificate } from "../../../../src/lib/pki/index.ts";
import {
  createRealPlatform,
  parseAddress,
  TlsContext,
} from "../../../../src/lib/platform/index.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { until } from "../../../support/until.ts";
import { createFakeBackend, READ, testNodeId } from "./helpers.ts";

const DAY_MS = 86_400_000;
const now = Date.now();
const authority = await createAgentCa({ days: 1, now, permittedDomains: [] });
const otherCa = await createAgentCa({ days: 1, now, permittedDomains: [] });

interface CertificateSpec {
  readonly name?: string;
  readonly signedBy?: typeof authority;
  readonly daysAgo?: number;
}

const CONTEXT = {
  authorities: [Buffer.from(authority.certificate)],
  minVersion: "TLSv1.2",
  ciphers: "",
  preferOurCiphers: false,
} as const;

async function createSecurity(
  rules: Partial<RpcTlsConfig>,
  spec: CertificateSpec | undefined = {},
  graceMs = 0,
): Promise<RpcTlsConfig> {
  const { name = "server.dc1.consul", signedBy = authority, daysAgo = 0 } = spec;
  const own = await issueAgentCertificate(signedBy, {
    commonName: name,
    dnsNames: [name, "localhost"],
    ipAddresses: ["127.0.0.1"],
    usages: ["server", "client"],
    days: 1,
    now: now - daysAgo * DAY_MS,
  });
  const context = new TlsContext({
    ...CONTEXT,
    graceMs: () => graceMs,
    own: { cert: Buffer.from(own.certificate), key: Buffer.from(own.key) },
  });
  return {
    context,
    verifyIncoming: false,
    verifyOutgoing: false,
    verifyServerHostname: false,
    domain: "consul.",
    givesCertificates: false,
    ...rules,
  };
}

const ALL = { verifyIncoming: true, verifyOutgoing: true, verifyServerHostname: true };

const pairs: readonly (readonly [
  what: string,
  from: RpcTlsConfig | undefined,
  to: RpcTlsConfig | undefined,
  fault: RegExp | undefined,
])[] = [
  ["accepts plaintext when verify_incoming is off", undefined, await createSecurity({}), undefined],
  [
    "connects when both ends verify everything",
    await createSecurity(ALL),
    await createSecurity(ALL),
    undefined,
  ],
  [
    "rejects plaintext when verify_incoming is on",
    undefined,
    await createSecurity(ALL),
    /TLS is required here \(verify_incoming\)/,
  ],
  [
    "fails the handshake with a server that has no certificate",
    await createSecurity(ALL),
    undefined,
    /TLS handshake failed/,
  ],
  [
    "rejects a caller whose certificate is from another CA",
    await createSecurity({ verifyOutgoing: true }, { signedBy: otherCa }),
    await createSecurity({ verifyIncoming: true }),
    /Certificate "server\.dc1\.consul" refused: x509: certificate signed by unknown authority/,
  ],
  [
    "rejects a server whose certificate is from another CA",
    await createSecurity({ verifyOutgoing: true }),
    await createSecurity({}, { signedBy: otherCa }),
    /Certificate "server\.dc1\.consul" refused: x509: certificate signed by unknown authority/,
  ],
  [
    "rejects an expired certificate",
    await createSecurity({ verifyOutgoing: true }, { daysAgo: 3 }),
    await createSecurity({ verifyIncoming: true }),
    /refused: x509: certificate has expired or is not yet valid/,
  ],
  [
    "requires the server name when verify_server_hostname is on",
    await createSecurity(ALL),
    await createSecurity({}, { name: "client.dc1.consul" }),
    /Certificate "client\.dc1\.consul" refused: it is not for server\.dc1\.consul/,
  ],
  [
    "rejects a client certificate on a server connection",
    await createSecurity({ verifyOutgoing: true }, { name: "client.dc1.consul" }),
    await createSecurity(ALL),
    /Certificate "client\.dc1\.consul" refused: it is not for server\.dc1\.consul/,
  ],
];

describe("Rpc over TLS", () => {
  const scope = new Scope();
  after(() => scope[Symbol.asyncDispose]());
  const lines: string[] = [];
  const platform = createRealPlatform(scope, {
    log: { level: "warn", write: (line) => lines.push(line) },
  });
  let count = 0;

  async function start(
    security: RpcTlsConfig | undefined,
    bind = "127.0.0.1:0",
  ): Promise<RpcTransport> {
    count++;
    const rpc = await RpcTransport.start({
      platform,
      id: testNodeId(count),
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
    const server = await start(await createSecurity({ verifyIncoming: true }));
    const socket = connect(parseAddress(server.address));
    socket.write(Buffer.concat([Buffer.of(0, 0, 1, 0), Buffer.alloc(9, 1)]));
    let received = "";
    for await (const chunk of socket) received += String(chunk);
    assert.match(received, /TLS is required here/);
  });

  it("accepts an expired certificate within the grace period", async () => {
    const late = await start(await createSecurity({ verifyOutgoing: true }, { daysAgo: 3 }));
    const patient = await start(await createSecurity({ verifyIncoming: true }, {}, 30 * DAY_MS));

    assert.equal((await late.greet(patient.address)).id, patient.self.id);
  });

  it("allows a client without a certificate to make only certificate requests (auto_encrypt)", async () => {
    const server = await start(await createSecurity({ ...ALL, givesCertificates: true }));
    server.serve(
      createFakeBackend({ "Status.Leader": () => Promise.resolve("somebody" as never) }),
    );
    server.signCertificates(({ request, agentId }) =>
      Promise.resolve({ certificate: `${request} for ${agentId}`, authorities: [] }),
    );
    const bare = {
      ...(await createSecurity({ verifyOutgoing: true })),
      context: new TlsContext({ ...CONTEXT, own: undefined }),
    };
    const client = await start(bare, "");

    const { certificate } = await client.requestCertificate(server.address, "request");

    assert.equal(certificate, `request for ${client.self.id}`);
    await assert.rejects(
      client.call({ address: server.address }, "KV.Get", { key: "x", options: READ } as never),
      { message: /No certificate was presented/ },
    );
    client.secure(await createSecurity({ verifyOutgoing: true }, { name: "client.dc1.consul" }));
    await until("the new certificate is in use", () =>
      client.call({ address: server.address }, "KV.Get", { key: "x", options: READ } as never).then(
        () => true,
        (error: Error) => /No KV.Get here/.test(error.message),
      ),
    );
  });

  it("replaces open connections after a TLS change without losing pending calls", async () => {
    const [caller, called] = [
      await start(await createSecurity({})),
      await start(await createSecurity({})),
    ];
    let response: ((value: never) => void) | undefined;
    called.serve(
      createFakeBackend({
        "KV.Get": () =>
          new Promise((resolve) => {
            response = resolve;
          }),
      }),
    );
    const waiting = caller.call({ address: called.address }, "KV.Get", {
      key: "x",
      options: READ,
    } as never);
    await until("the call has arrived", () => response !== undefined);

    caller.secure(await createSecurity(ALL));
    called.secure(await createSecurity(ALL));
    assert.equal((await caller.greet(called.address)).id, called.self.id);
    const result = { value: undefined, meta: { index: 7, lastContactMs: 0, knownLeader: true } };
    response?.(result as never);

    assert.deepEqual(await waiting, result);
  });
});
