import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { type MethodName, RPC_METHODS } from "../../../../src/model/index.ts";
import { CONTROL_METHODS } from "../../../../src/model/workload/index.ts";
import { runsProgram } from "../../../../src/server/workloads/access/programs.ts";
import { classifyMethod } from "../../../e2e/cluster/gate/classification.ts";
import { buildRpcSample } from "../../../e2e/cluster/gate/rpc-samples.ts";

/** The other administrative writes. Each manages the store, reads logs, or ends something. */
const HARMLESS =
  /^(Acl|History|Notify|Operator)\.|^(Swarm\.TakeLogs|Transfer\.Cancel|Snapshot\.Settle|Kubernetes\.Delete)$/;

describe("a server that any machine can join", () => {
  it("knows for every administrative write whether it runs a program", () => {
    const ids = { session: "s", query: "q", node: "n", task: "t" };
    const server = { address: "10.0.0.2", serverAddress: "10.0.0.2:8300" };
    // The orchestrator decides on its control methods by the rows that they write.
    const writes = (Object.keys(RPC_METHODS) as MethodName[]).filter(
      (method) =>
        classifyMethod(method) === "admin" &&
        !RPC_METHODS[method].isReadOnly &&
        !(method in CONTROL_METHODS) &&
        method !== "Swarm.Request",
    );
    const isRefused = (method: MethodName): boolean =>
      runsProgram(method, buildRpcSample(method, { ids, server }) as never);
    assert.deepEqual(
      writes.filter(isRefused),
      writes.filter((method) => !HARMLESS.test(method)),
    );
  });
});
