import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { CoordinateReporter, toAgentMember } from "../../../../src/agent/discovery/index.ts";
import { JobSupervisor } from "../../../../src/lib/platform/index.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import type { Coordinate } from "../../../../src/lib/util/net/network-coordinate.ts";
import type { RpcBackend } from "../../../../src/model/index.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { TestLog } from "../../api/consul/scripted-backend.ts";

const COORDINATE: Coordinate = {
  vec: [0, 0, 0, 0, 0, 0, 0, 0],
  error: 1.5,
  adjustment: 0,
  height: 1e-5,
};

function start(
  options: { readonly members?: number; readonly failing?: boolean; readonly known?: boolean } = {},
) {
  const clock = new ManualClock();
  const sent: unknown[] = [];
  const call = async (method: string, request: object) => {
    sent.push([method, request]);
    if (options.failing) throw new KvorumError("no-leader", "No cluster leader");
  };
  const reports = new CoordinateReporter({
    nodeName: "n1",
    coordinate: () => (options.known === false ? undefined : COORDINATE),
    members: () => options.members ?? 3,
    intervalMinMs: 15_000,
    ratePerSecond: 64,
    backend: { call: call as RpcBackend["call"] },
    platform: {
      clock,
      jobs: new JobSupervisor(clock),
      random: { int: (below) => below - 1, bytes: (count) => new Uint8Array(count) },
    },
    logger: new TestLog().logger,
  });
  return { clock, sent, reports };
}

describe("CoordinateReporter", () => {
  it("sends an update after one to two intervals", async () => {
    const { clock, sent } = start();
    clock.advanceTo(29_998);
    assert.deepEqual(sent, []);
    clock.advanceTo(29_999);
    assert.deepEqual(sent, [
      [
        "Coordinate.Update",
        {
          update: { node: "n1", segment: "", coord: COORDINATE },
          options: { datacenter: "", token: "" },
        },
      ],
    ]);
    await setImmediate();
    clock.advanceTo(60_000);
    assert.equal(sent.length, 2);
  });

  it("sends updates less often in a large pool", () => {
    const { clock, sent } = start({ members: 6_400 });
    clock.advanceTo(199_998);
    assert.equal(sent.length, 0);
    clock.advanceTo(199_999);
    assert.equal(sent.length, 1);
  });

  it("continues after a failure and stops when disposed", async () => {
    const { clock, sent, reports } = start({ failing: true });
    for (const at of [30_000, 60_000]) {
      clock.advanceTo(at);
      await setImmediate();
    }
    assert.equal(sent.length, 2);
    reports[Symbol.dispose]();
    clock.advanceTo(200_000);
    assert.equal(sent.length, 2);
  });

  it("sends nothing while there is no coordinate", () => {
    const { clock, sent } = start({ known: false });
    clock.advanceTo(30_000);
    assert.deepEqual(sent, []);
  });
});

describe("toAgentMember", () => {
  it("uses Serf's numeric status and protocol versions", () => {
    const described = toAgentMember({
      name: "n1",
      ip: "10.0.0.1",
      port: 8301,
      tags: new Map([["role", "consul"]]),
      status: "failed",
      protocol: { min: 1, max: 5, current: 2 },
      delegate: { min: 2, max: 5, current: 4 },
      goneSinceMs: 5,
    });
    assert.deepEqual(described, {
      name: "n1",
      address: "10.0.0.1",
      port: 8301,
      tags: { role: "consul" },
      status: 4,
      protocolMin: 1,
      protocolMax: 5,
      protocolCur: 2,
      delegateMin: 2,
      delegateMax: 5,
      delegateCur: 4,
    });
  });
});
