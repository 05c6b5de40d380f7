import assert from "node:assert/strict";
import { after, describe, it } from "node:test";
import { RpcTransport } from "../../../../src/cluster/rpc/index.ts";
import {
  type AgentIdentity,
  AgentTlsManager,
} from "../../../../src/daemon/roles/agent-security.ts";
import { createCa, crossSign } from "../../../../src/lib/pki/index.ts";
import { createRealPlatform, realClock } from "../../../../src/lib/platform/index.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import {
  issueNodeCertificate,
  renewNodeCertificate,
} from "../../../../src/workloads/daemon/identity.ts";
import { testNodeId } from "../../cluster/rpc/helpers.ts";
import { createServerConfig } from "../../server/cluster.ts";

const DAY_MS = 86_400_000;
const now = Date.now();
const authority = await createCa("swarm-ca", now - 300 * DAY_MS);
const about = {
  agentId: "a",
  role: "manager",
  clusterId: "c",
  datacenter: "dc1",
  now,
  lifetimeMs: 90 * DAY_MS,
} as const;

describe("swarm certificates", () => {
  const scope = new Scope();
  after(() => scope[Symbol.asyncDispose]());
  const platform = createRealPlatform(scope, { log: { level: "error", write: () => undefined } });
  let count = 0;

  async function start(identity: AgentIdentity, bind = "127.0.0.1:0"): Promise<RpcTransport> {
    count++;
    const { current: security } = await AgentTlsManager.open(
      createServerConfig(1),
      platform.files,
      identity,
    );
    const addresses = { bind, advertise: bind, datacenter: "dc1" };
    return scope.use(
      await RpcTransport.start({
        platform,
        id: testNodeId(count),
        name: `s${count}`,
        ...addresses,
        security,
      }),
    );
  }

  it("allows connections in both directions during a CA rotation, even with agents that have not seen the rotation [slow]", async () => {
    const next = await createCa("swarm-ca 2", now);
    const issued = await issueNodeCertificate(next, about);
    const certificate = issued.certificate + (await crossSign(authority, next));
    const [before, renewed] = [
      await start(await issueNodeCertificate(authority, about)),
      await start({
        ...issued,
        certificate,
        authorities: [next.certificate, authority.certificate],
      }),
    ];
    assert.equal((await before.greet(renewed.address)).id, renewed.self.id);
    assert.equal((await renewed.greet(before.address)).id, before.self.id);
  });

  it("rejects agents of another swarm in both directions", async () => {
    const other = await start(await issueNodeCertificate(await createCa("swarm-ca", now), about));
    const own = await start(await issueNodeCertificate(authority, about));
    const rejection = { code: "unavailable", message: /certificate signed by unknown authority/ };
    await assert.rejects(own.greet(other.address), rejection);
    await assert.rejects(other.greet(own.address), rejection);
  });

  for (const [role, lifeDays, daysAfterEnd, isAccepted] of [
    ["manager", 90, 80, true],
    ["manager", 90, 100, true],
    ["manager", 2, 80, true],
    ["worker", 90, 80, true],
    ["worker", 2, 1, true],
    ["worker", 2, 3, false],
    ["worker", 150, 100, false],
  ] as const)
    it(`${isAccepted ? "accepts" : "rejects"} a ${role} whose ${lifeDays}-day certificate expired ${daysAfterEnd} days ago`, async () => {
      const old = await issueNodeCertificate(authority, {
        ...about,
        role,
        lifetimeMs: lifeDays * DAY_MS,
        now: now - (lifeDays + daysAfterEnd) * DAY_MS,
      });
      const [slept, awake] = [
        await start(old, role === "worker" ? "" : undefined),
        await start(await issueNodeCertificate(authority, about)),
      ];
      const greeting = slept.greet(awake.address);
      if (isAccepted) assert.equal((await greeting).id, awake.self.id);
      else await assert.rejects(greeting, /certificate has expired/);
    });
});

it("a promoted node refuses a worker's certificate from a server that lags", async () => {
  const renew = (role: "manager" | "worker") => {
    const requestIdentity = () => issueNodeCertificate(authority, { ...about, role });
    const agent = { config: createServerConfig(1), datacenter: "dc1", requestIdentity };
    return renewNodeCertificate(agent as never, "manager", realClock);
  };
  await assert.rejects(renew("worker"), { code: "unavailable" });
  assert.deepEqual((await renew("manager")).authorities, [authority.certificate]);
});
