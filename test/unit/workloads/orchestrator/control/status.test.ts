import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ServiceMode } from "../../../../../src/model/workload/index.ts";
import { SERVICE_OPTION_LABELS } from "../../../../../src/model/workload/index.ts";
import { omitStoreMetadata } from "../../../../../src/workloads/orchestrator/plan/index.ts";
import { ApiSwarm } from "./support.ts";

/**
 * The service modes to test. In every mode, the service runs exactly one task on each of the two
 * nodes.
 */
const MODES: readonly (readonly [
  name: string,
  mode: ServiceMode,
  replicas: string,
  summary: RegExp,
])[] = [
  ["replicated", { Replicated: { Replicas: 2 } }, "1/2", /^1 of 2 replicas run/],
  ["global", { Global: {} }, "1/1", /^1 of 1 tasks run/],
  [
    "replicated job",
    { ReplicatedJob: { TotalCompletions: 2, MaxConcurrent: 2 } },
    "1/2",
    /^1 tasks run, 0 of 2/,
  ],
  ["global job", { GlobalJob: {} }, "1/1", /^1 tasks run, 0 have/],
];

const LOSSES: Readonly<Record<string, (swarm: ApiSwarm) => unknown>> = {
  "is down": (swarm) => swarm.setMemberStatus("n2", "failed"),
  "was removed": (swarm) => swarm.requestOk("DELETE /nodes/n2?force=1"),
  "has lost its engine": (swarm) => {
    const node = swarm.view.nodes.get("n2") ?? assert.fail();
    const description = {
      ...(node.description ?? assert.fail()),
      EngineOutage: "lost",
      MissingCapabilities: { containers: { reason: "stopped" } },
    } as const;
    swarm.write([
      { table: "nodes", seen: undefined, put: { ...omitStoreMetadata(node), description } },
    ]);
  },
};

async function start(Mode: ServiceMode): Promise<ApiSwarm> {
  const swarm = new ApiSwarm();
  for (const name of ["n1", "n2"]) swarm.addNode(name);
  swarm.addService("app", {
    Mode,
    TaskTemplate: { ForceUpdate: 0, Placement: { MaxReplicas: 1 } },
  });
  await swarm.run(500);
  return swarm;
}

async function getReplicaCounts(swarm: ApiSwarm): Promise<string> {
  const status = (await swarm.requestOk("GET /services?status=true"))[0]?.["ServiceStatus"];
  return `${status?.["RunningTasks"]}/${status?.["DesiredTasks"]}`;
}

describe("service status (replica counts and GET /swarm/why)", () => {
  for (const [mode, Mode, replicas, summary] of MODES) {
    for (const [loss, lose] of Object.entries(LOSSES)) {
      it(`does not count a task of a ${mode} service as running if its node ${loss}`, async () => {
        await using swarm = await start(Mode);
        assert.equal(await getReplicaCounts(swarm), "2/2");
        Object.assign(swarm.nodes.get("n2") ?? {}, { connected: false });
        await lose(swarm);
        await swarm.run(500);
        assert.equal(await getReplicaCounts(swarm), replicas);
        assert.match(
          String((await swarm.requestOk("GET /swarm/why?name=app"))["summary"]),
          summary,
        );
      });
    }

    it(`counts the task of a ${mode} service again when its node returns`, async () => {
      await using swarm = await start(Mode);
      swarm.setMemberStatus("n2", "failed");
      await swarm.run(500);
      assert.equal(await getReplicaCounts(swarm), replicas);
      swarm.setMemberStatus("n2", "alive");
      await swarm.run(500);
      assert.equal(await getReplicaCounts(swarm), "2/2");
    });
  }
});

describe("a node that is down", () => {
  it("does not stall the update of a global service, and is updated when it returns", async () => {
    await using swarm = await start({ Global: {} });
    swarm.setMemberStatus("n2", "failed");
    await swarm.run(200);
    swarm.setImage("app", "app:2");
    await swarm.run(6_000);
    assert.equal(swarm.service("app").updateStatus?.state, "completed");
    swarm.setMemberStatus("n2", "alive");
    await swarm.run(1_000);
    assert.deepEqual(swarm.images("app"), ["app:2", "app:2"]);
  });

  it("does not block later runs of a scheduled global job", async () => {
    await using swarm = new ApiSwarm({
      behaviour: { ends: ({ nodeId }) => (nodeId === "n1" ? "complete" : undefined) },
    });
    for (const name of ["n1", "n2"]) swarm.addNode(name);
    swarm.addService("app", {
      Mode: { GlobalJob: {} },
      Labels: { [SERVICE_OPTION_LABELS.schedule]: "*/2 * * * * *" },
    });
    await swarm.run(3_000);
    swarm.setMemberStatus("n2", "failed");
    await swarm.run(2_000);
    assert.equal(swarm.service("app").job?.iteration, 2);
  });
});
