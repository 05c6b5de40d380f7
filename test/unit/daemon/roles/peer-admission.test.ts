import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { PSK_TAG } from "../../../../src/cluster/gossip/index.ts";
import { RpcTransport } from "../../../../src/cluster/rpc/index.ts";
import { PLAINTEXT_RPC_CONFIG, type RpcTlsConfig } from "../../../../src/cluster/rpc/security.ts";
import {
  PeerAdmission,
  type PeerAdmissionConfig,
  PROVES_KEY_IN_TLS,
} from "../../../../src/daemon/roles/access/peer-admission.ts";
import { createCa, issueCertificate } from "../../../../src/lib/pki/index.ts";
import { createRealPlatform } from "../../../../src/lib/platform/index.ts";
import {
  TlsContext,
  type TlsContextOptions,
} from "../../../../src/lib/platform/net/tls-context.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { until } from "../../../support/until.ts";
import { createFakeBackend, testNodeId } from "../../cluster/rpc/helpers.ts";
import { createServerConfig } from "../../server/cluster.ts";

const [KEY, OTHER_KEY] = [Buffer.alloc(32, 1), Buffer.alloc(32, 2)];

interface Setup {
  readonly bind?: string;
  readonly server?: boolean;
  readonly keys?: readonly Buffer[];
  readonly gossip?: Partial<PeerAdmissionConfig["gossip"]>;
  readonly tls?: Partial<RpcTlsConfig>;
  readonly allowsAutoEncrypt?: boolean;
  readonly deniesByDefault?: boolean;
}

function createAdmission(setup: Setup): PeerAdmission {
  const { bind = "127.0.0.1", server = true, allowsAutoEncrypt = false } = setup;
  const base = createServerConfig(1);
  const lan = { bind: `${bind}:8301`, advertise: `${bind}:8301` } as never;
  const admission = new PeerAdmission(
    {
      server,
      rpcBind: `${bind}:8300`,
      rpcAdvertise: `${bind}:8300`,
      gossip: { ...base.gossip, lan, hostNetworks: ["198.51.100.7/24"], ...setup.gossip },
      access: { ...base.access, enabled: setup.deniesByDefault === true, defaultPolicy: "deny" },
    },
    { current: { ...PLAINTEXT_RPC_CONFIG, ...setup.tls }, allowsAutoEncrypt },
  );
  if (setup.keys !== undefined) admission.setKeys("lan", setup.keys);
  return admission;
}

const naming = (lan: string[], wan: string[] = []) => ({
  allowedNetworks: { lan, wan },
});

describe("an agent without a key or certificates", () => {
  const ADDRESSES = {
    loopback: ["127.0.0.9", "::1", "::ffff:127.0.0.1"],
    private: ["10.1.2.3", "172.31.0.1", "192.168.9.9", "100.64.0.1", "100.127.255.1", "fd00::1"],
    "own subnet": ["198.51.100.200", "::ffff:198.51.100.1"],
    named: ["203.0.113.5"],
    public: ["192.0.2.1", "172.32.0.1", "100.128.0.1", "2001:db8::1"],
  };
  const bind = "0.0.0.0";
  const named = naming(["203.0.113.0/24"]);
  const cases: readonly (readonly [string, Setup, "lan" | "wan", readonly string[]])[] = [
    ["by default", { bind }, "lan", ["loopback", "private", "own subnet"]],
    ["in the WAN by default", { bind }, "wan", ["loopback", "private", "own subnet"]],
    ["on the loopback", {}, "lan", ["loopback"]],
    ["with named networks", { bind, gossip: named }, "lan", ["named"]],
    ["in the WAN if only the LAN's are named", { bind, gossip: named }, "wan", ["named"]],
    [
      "in a WAN with networks of its own",
      { bind, gossip: naming(["10.0.0.0/8"], ["203.0.113.0/24"]) },
      "wan",
      ["named"],
    ],
    ["with ACLs that deny by default", { bind, deniesByDefault: true }, "lan", ["loopback"]],
    ["once it has a key", { bind, keys: [KEY] }, "lan", Object.keys(ADDRESSES)],
  ];
  for (const [condition, setup, pool, accepted] of cases)
    it(`accepts ${accepted.join(", ")} addresses ${condition}`, () => {
      const admission = createAdmission(setup);
      for (const [kind, addresses] of Object.entries(ADDRESSES))
        for (const ip of addresses)
          assert.equal(
            admission.findAddressRefusal(pool, ip) === undefined,
            accepted.includes(kind),
            ip,
          );
    });
});

describe("a peer on loopback", () => {
  const owners = {
    privileged: { kind: "privileged" },
    unsupported: { kind: "unsupported" },
    user: { kind: "user", uid: 1001 },
    unknown: { kind: "unknown" },
  };
  const strangers = ["user", "unknown"];
  const cases: readonly (readonly [string, Setup, readonly string[]])[] = [
    ["listens only there", {}, strangers],
    [
      "has a key that it does not enforce",
      { keys: [KEY], gossip: { verifyIncoming: false } },
      strangers,
    ],
    ["is a lone server with ACLs", { bind: "10.0.0.1", deniesByDefault: true }, strangers],
    ["has a key", { keys: [KEY] }, []],
    ["names that network", { gossip: naming(["127.0.0.0/8"]) }, []],
    ["accepts any private machine", { bind: "10.0.0.1" }, []],
  ];
  for (const [condition, setup, refused] of cases)
    it(`is ${refused.length > 0 ? "" : "not "}judged by its owner if the agent ${condition}`, async () => {
      for (const [name, owner] of Object.entries(owners)) {
        const connection = { remote: "127.0.0.2:1", identifyOwner: async () => owner };
        const refusal = await createAdmission(setup).findOwnerRefusal(connection as never);
        assert.equal(refusal !== undefined, refused.includes(name), name);
      }
    });
});

describe("an agent that listens beyond loopback", () => {
  const both = { verifyIncoming: true, verifyOutgoing: true };
  const cases: readonly (readonly [string, boolean, Setup])[] = [
    ["no protection", false, {}],
    ["named networks for the WAN alone", false, { gossip: naming([], ["10.0.0.0/8"]) }],
    ["only verify_outgoing", false, { tls: { verifyOutgoing: true } }],
    ["only verify_incoming", false, { tls: { verifyIncoming: true } }],
    ["a key", true, { keys: [KEY] }],
    ["certificates", true, { tls: both }],
    ["named networks", true, { gossip: naming(["10.0.0.0/8"]) }],
    ["verify_outgoing, as a client", true, { server: false, tls: { verifyOutgoing: true } }],
  ];
  const REMEDIES = /gossip key \(encrypt.*serf_lan_allowed_cidrs/;
  for (const [protection, isClosed, setup] of cases)
    it(`${isClosed ? "allows" : "refuses"} workloads, and peers beside ACLs, with ${protection}`, () => {
      const create = (deniesByDefault: boolean) =>
        createAdmission({ ...setup, bind: "10.0.0.1", deniesByDefault });
      const check = isClosed ? assert.doesNotThrow : assert.throws;
      check(() => create(false).checkMayRunWorkloads(), REMEDIES);
      assert.equal(create(true).refusesOtherMachines, !isClosed);
      assert.equal(create(false).refusesOtherMachines, false);
    });

  it("starts with ACLs while its cluster turns a key on, but stays limited until then", () => {
    const setup = { bind: "10.0.0.1", keys: [KEY], gossip: { verifyIncoming: false } };
    const admission = createAdmission({ ...setup, deniesByDefault: true });
    assert.equal(admission.refusesOtherMachines, false);
    assert.equal(admission.leavesAclsOpen, true);
    assert.throws(() => admission.checkMayRunWorkloads(), REMEDIES);
    assert.equal(admission.findAddressRefusal("lan", "10.0.0.2"), undefined);
    assert.match(admission.findAddressRefusal("lan", "203.0.113.9") ?? "", /neither private/);
  });

  it("refuses workloads if it gives certificates to any caller, unless ACLs limit them", () => {
    const setup = { bind: "10.0.0.1", keys: [KEY], tls: both, allowsAutoEncrypt: true };
    assert.throws(() => createAdmission(setup).checkMayRunWorkloads(), REMEDIES);
    createAdmission({ ...setup, deniesByDefault: true }).checkMayRunWorkloads();
  });
});

describe("the gossip key on the RPC port", () => {
  async function start(scope: Scope, number: number, setup: Setup) {
    const admission = createAdmission(setup);
    const platform = createRealPlatform(scope, { log: { level: "error", write: () => undefined } });
    const bind = "127.0.0.1:0";
    const security = { ...PLAINTEXT_RPC_CONFIG, ...setup.tls };
    const identity = { id: testNodeId(number), name: `s${number}`, datacenter: "dc1" };
    const rpc = scope.use(
      await RpcTransport.start({
        ...identity,
        platform,
        bind,
        advertise: bind,
        admission,
        security,
      }),
    );
    admission.attachRpc(rpc);
    rpc.serve(createFakeBackend({ "Status.Leader": async () => identity.name }));
    const ask = async (other: RpcTransport) =>
      rpc.call({ address: other.address }, "Status.Leader", { datacenter: "" });
    const listKeyIds = (): (string | undefined)[] => {
      const ids: (string | undefined)[] = [];
      rpc.disconnect(({ certificate }) => ids.push(certificate?.keyId) < 0, "");
      return ids;
    };
    return { rpc, admission, ask, listKeyIds };
  }

  const step = (verifyOutgoing: boolean): Setup => ({
    keys: [KEY],
    gossip: { verifyIncoming: false, verifyOutgoing },
  });
  const cases: readonly (readonly [string, Setup, Setup, RegExp | "key" | "plain"])[] = [
    ["the same key", { keys: [KEY] }, { keys: [KEY] }, "key"],
    [
      "a key that is not the primary one",
      { keys: [OTHER_KEY, KEY] },
      { keys: [KEY, OTHER_KEY] },
      "key",
    ],
    ["no key", {}, { keys: [KEY] }, /gossip key is required/],
    ["another key", { keys: [OTHER_KEY] }, { keys: [KEY] }, /same gossip key/],
    ["a key that the server lacks", { keys: [KEY] }, {}, /same gossip key/],
    ["no key, in the first step of turning it on", {}, step(false), "plain"],
    ["a key, in the first step", step(false), {}, "plain"],
    ["a key, in the second step", step(true), step(false), "key"],
    ["a key, in the third step", step(true), { keys: [KEY] }, "key"],
  ];
  for (const [has, callerSetup, serverSetup, outcome] of cases)
    it(`${outcome instanceof RegExp ? "refuses" : "serves"} a caller with ${has}`, async () => {
      await using scope = new Scope();
      const [caller, server] = [
        await start(scope, 1, callerSetup),
        await start(scope, 2, serverSetup),
      ];
      if (outcome instanceof RegExp) return await assert.rejects(caller.ask(server.rpc), outcome);
      assert.equal(await caller.ask(server.rpc), "s2");
      assert.deepEqual(server.listKeyIds().map(Boolean), [outcome === "key"]);
    });

  /** Returns the TLS settings of a server, and of a caller that verifies it but has no certificate. */
  async function createVerifyingPair(): Promise<readonly [Setup, Setup]> {
    const now = Date.now();
    const ca = await createCa("CA", now);
    const subject = { commonName: "server", unit: "agents", organization: "site" };
    const issued = await issueCertificate(ca, { subject, addresses: [], now, lifetimeMs: 600_000 });
    const createSetup = (own: TlsContextOptions["own"]): Setup => {
      const authorities = [Buffer.from(ca.certificate)];
      const protocol = { minVersion: "TLSv1.2", ciphers: "", preferOurCiphers: false } as const;
      const context = new TlsContext({ authorities, own, ...protocol });
      return { tls: { context, verifyOutgoing: true } };
    };
    const own = { cert: Buffer.from(issued.certificate), key: Buffer.from(issued.key) };
    return [createSetup(undefined), createSetup(own)];
  }

  for (const [has, keys, isAccepted] of [
    ["the key", [KEY], true],
    ["another key", [OTHER_KEY], false],
    ["no key", undefined, false],
  ] as const)
    it(`${isAccepted ? "serves" : "refuses"} a caller with verify_outgoing and ${has}`, async () => {
      await using scope = new Scope();
      const [callerTls, serverTls] = await createVerifyingPair();
      const caller = await start(scope, 1, { ...callerTls, ...(keys && { keys }) });
      const server = await start(scope, 2, { ...serverTls, keys: [KEY] });
      if (isAccepted) assert.equal(await caller.ask(server.rpc), "s2");
      else await assert.rejects(caller.ask(server.rpc), /gossip key is required/);
    });

  it("refuses a proof that was made for another TLS session", async () => {
    await using scope = new Scope();
    const [callerTls, serverTls] = await createVerifyingPair();
    const caller = await start(scope, 1, { ...callerTls, keys: [KEY] });
    const server = await start(scope, 2, { ...serverTls, keys: [KEY] });
    const proof = caller.admission.proveKey("cluster", Buffer.alloc(32));
    caller.admission.proveKey = () => proof;
    await assert.rejects(caller.ask(server.rpc), /gossip key is required/);
  });

  for (const [who, isAccepted, changes, tags] of [
    ["a live client of the previous release", true, {}, {}],
    ["a failed client", false, { status: "failed" }, {}],
    ["a client that can prove the key", false, {}, { [PSK_TAG]: PROVES_KEY_IN_TLS }],
    ["the ID of a client at another address", false, { ip: "10.0.0.9" }, {}],
    ["the address of a client with another ID", false, {}, { id: testNodeId(7) }],
  ] as const)
    it(`${isAccepted ? "accepts" : "refuses"} TLS without a proof from ${who}`, () => {
      const admission = createAdmission({ bind: "10.0.0.1", keys: [KEY] });
      const allTags = new Map(Object.entries({ id: testNodeId(1), [PSK_TAG]: "1", ...tags }));
      const member = { ip: "10.0.0.4", status: "alive", tags: allTags, ...changes };
      admission.attachPools({ lan: { members: () => [member as never] }, wan: undefined });
      const refusal = admission.findRefusal({
        hello: { id: testNodeId(1), purpose: "client" },
        certificate: { verifyError: "it shows no certificate", channelBinding: Buffer.alloc(32) },
        purpose: "client",
        isIncoming: true,
        remote: "10.0.0.4:1",
      } as never);
      assert.equal(refusal === undefined, isAccepted);
    });

  it("does not let the key of the WAN admit a server of the cluster", async () => {
    await using scope = new Scope();
    const [caller, server] = [await start(scope, 1, {}), await start(scope, 2, { keys: [KEY] })];
    for (const { admission } of [caller, server]) admission.setKeys("wan", [OTHER_KEY]);
    caller.admission.selectKey = () => caller.admission.getAcceptedKeys();
    await assert.rejects(caller.ask(server.rpc), /gossip key is required/);
  });

  for (const handshake of ["the key", "certificates"])
    it(`follows a rotation of the key after a handshake with ${handshake}`, async () => {
      await using scope = new Scope();
      const [callerTls, serverTls] = handshake === "the key" ? [] : await createVerifyingPair();
      const keys = [KEY, OTHER_KEY];
      const [member, evicted] = [
        await start(scope, 1, { ...callerTls, keys }),
        await start(scope, 3, { ...callerTls, keys: [KEY] }),
      ];
      const server = await start(scope, 2, { ...serverTls, keys });
      for (const caller of [member, evicted]) await caller.ask(server.rpc);
      const [oldId] = member.listKeyIds();
      member.admission.setKeys("lan", [OTHER_KEY, KEY]);
      await until("the member has moved", () => member.listKeyIds().some((id) => id !== oldId));
      server.admission.setKeys("lan", [OTHER_KEY]);
      await until("the old connections have closed", () => !server.listKeyIds().includes(oldId));
      assert.equal(await member.ask(server.rpc), "s2");
      await until("the evicted agent has noticed", () => evicted.listKeyIds().length === 0);
      await assert.rejects(evicted.ask(server.rpc), /gossip key/);
    });
});
