import assert from "node:assert/strict";
import { it } from "node:test";
import { JobSupervisor } from "../../../../src/lib/platform/index.ts";
import {
  runTokenRenewal,
  type TokenRenewalOptions,
} from "../../../../src/workloads/daemon/access-token.ts";

it("keeps a node's token valid if its agent restarts during a renewal", async () => {
  const running = new AbortController();
  const steps: string[] = [];
  const call = async (method: string): Promise<object> => {
    steps.push(method);
    if (method === "Swarm.JoinVersion") return { value: "worker", meta: { index: 1 } };
    running.abort();
    return { secretId: "next", joinVersion: "worker" };
  };
  const options = {
    agent: { ownBackend: { call }, tokens: { all: {} } },
    nodeId: "node",
    jobs: new JobSupervisor({ now: () => 0 }),
    access: () => ({ secretId: "current", joinVersion: "manager" }),
    store: async () => steps.push("store"),
    logger: { info: () => undefined },
  };
  await runTokenRenewal(options as unknown as TokenRenewalOptions, running.signal);
  assert.deepEqual(steps, ["Swarm.JoinVersion", "Swarm.RenewToken"]);
});
