import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { EngineRequest } from "../../../../src/model/workload/index.ts";
import { initSwarm as initWithSettings } from "../../../../src/workloads/api/docker/cluster.ts";
import { initSwarm } from "../../../../src/workloads/daemon/joining/init.ts";
import { parseInitSettings } from "../../../../src/workloads/daemon/joining/init-settings.ts";
import { joinSwarm } from "../../../../src/workloads/daemon/joining/join.ts";
import { EngineRequestBody } from "../../../../src/workloads/daemon/request-body.ts";
import type { SwarmNode } from "../../../../src/workloads/daemon/swarm-node.ts";
import { FakeSwarm } from "../api/docker/support.ts";

const ACCEPTED = /the request was accepted/;
const BASE = { ListenAddr: "127.0.0.1:2377", RemoteAddrs: ["127.0.0.1:1"] };
const COMMON_FIELDS = [
  [{ ListenAddr: "nowhere" }, /listen address/],
  [{ AdvertiseAddr: "nowhere" }, /advertise address/],
  [{ DataPathAddr: "127.0.0.1" }, ACCEPTED],
  [{ DataPathAddr: "127.0.0.2" }, /DataPathAddr .* is not supported/],
  [{ Availability: "asleep" }, /invalid Availability/],
] as const;

const toRequest = (body: object): EngineRequest => ({
  method: "POST",
  path: "/swarm/init",
  query: "",
  version: "1.52",
  node: "",
  registryAuth: "",
  body: { ...BASE, ...body },
});

/** Returns a node that stops a valid request before it has any effect. */
function createNode(overrides: object = {}): SwarmNode {
  return {
    agent: { config: { advertiseAddr: "127.0.0.1" } },
    manager: true,
    logger: { warn: () => undefined },
    interfaces: () => [],
    assertNotInSwarm: () => assert.fail(ACCEPTED.source),
    forceNewCluster: () => assert.fail("a new cluster was forced"),
    ...overrides,
  } as unknown as SwarmNode;
}

describe("the fields of swarm init and join", () => {
  it("are each read and validated by init", async () => {
    for (const [fields, expected] of [
      ...COMMON_FIELDS,
      [{ DataPathPort: 80 }, /Datapath port/],
      [{ DefaultAddrPool: ["nowhere"] }, /invalid CIDR address/],
      [{ SubnetSize: 4 }, /Subnet size is too small/],
      [{ ForceNewCluster: true }, /a new cluster was forced/],
      [{ Spec: { Name: "other" } }, /must be named "default"/],
    ] as const)
      await assert.rejects(initSwarm(createNode(), toRequest(fields)), expected);
  });

  it("are each read and validated by join", async () => {
    for (const [fields, expected] of [
      ...COMMON_FIELDS,
      [{ RemoteAddrs: [] }, /RemoteAddr/],
    ] as const)
      await assert.rejects(joinSwarm(createNode(), toRequest(fields)), expected);
    const node = createNode({ assertNotInSwarm: () => undefined });
    await assert.rejects(joinSwarm(node, toRequest({ JoinToken: "a" })), /invalid join token/);
  });

  it("are logged by name, without their values, if they are unknown", async () => {
    const logged: unknown[] = [];
    const logger = { warn: (_message: string, fields: object) => logged.push(fields) };
    const node = createNode({ logger });
    const init = { AutoLock: true, subnetsize: 24, Spec: { Raft: { Snapshots: 2 } } };
    await assert.rejects(initSwarm(node, toRequest(init)), ACCEPTED);
    await assert.rejects(joinSwarm(node, toRequest({ Token: "secret" })), ACCEPTED);
    await assert.rejects(joinSwarm(node, toRequest({ jointoken: "secret" })), ACCEPTED);
    await assert.rejects(initSwarm(node, toRequest({ Spec: { Labels: 1 } })), ACCEPTED);
    assert.deepEqual(logged, [
      { fields: "RemoteAddrs, AutoLock, Spec.Raft.Snapshots", count: 3 },
      { fields: "Token", count: 1 },
      { fields: "RemoteAddrs", count: 1 },
    ]);
  });

  it("apply a subnet size to the default address pool", () => {
    const { options } = parseInitSettings(new EngineRequestBody({ SubnetSize: 26 }));
    assert.deepEqual(options, { subnetSize: 26 });
  });

  it("apply the spec and autolock in any letter case", async () => {
    const swarm = new FakeSwarm();
    await initWithSettings(
      swarm,
      toRequest({ spec: { Labels: { a: "b" } }, autoLockManagers: true }),
    );
    assert.deepEqual(swarm.asked.at(-1)?.body, {
      Labels: { a: "b" },
      EncryptionConfig: { AutoLockManagers: true },
    });
  });
});
