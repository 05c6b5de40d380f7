import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ServiceSpec, TaskRow } from "../../../../src/model/workload/index.ts";
import { SERVICE_OPTION_LABELS } from "../../../../src/model/workload/index.ts";
import { promoteService } from "../../../../src/workloads/orchestrator/plan/index.ts";
import { FakeSwarm } from "./support/fake-swarm.ts";

const SECOND = 1e9;
const getImage = ({ spec }: TaskRow): string => spec.ContainerSpec?.Image ?? "";
/** Images named `broken…` fail as soon as they run. */
const breaks = {
  ends: (task: TaskRow) => (getImage(task).startsWith("broken") ? "failed" : undefined),
} as const;

function web(
  replicas: number,
  update: Partial<ServiceSpec["UpdateConfig"]> = {},
  more: Partial<ServiceSpec> = {},
): Partial<ServiceSpec> {
  const config = {
    Parallelism: 1,
    MaxFailureRatio: 0,
    Order: "stop-first",
    Monitor: SECOND,
    ...update,
  } as const;
  const template = { ForceUpdate: 0, ContainerSpec: { Image: "web:1" } };
  return {
    Mode: { Replicated: { Replicas: replicas } },
    TaskTemplate: template,
    UpdateConfig: config,
    RollbackConfig: config,
    ...more,
  };
}

async function startSwarm(
  spec: Partial<ServiceSpec>,
  behaviour: ConstructorParameters<typeof FakeSwarm>[0] = {},
): Promise<FakeSwarm> {
  const swarm = new FakeSwarm(behaviour);
  for (const name of ["n1", "n2", "n3"]) swarm.addNode(name);
  swarm.addService("web", spec);
  await swarm.run(1_000);
  return swarm;
}

describe("rolling updates", () => {
  it("replaces tasks one at a time, with at most one unavailable", async () => {
    await using swarm = await startSwarm(web(4));
    swarm.setImage("web", "web:2");
    let minRunning = 4;
    await swarm.run(4_000, () => {
      minRunning = Math.min(minRunning, swarm.images("web").length);
    });
    assert.equal(minRunning, 3);
    assert.deepEqual(swarm.images("web"), ["web:2", "web:2", "web:2", "web:2"]);
    assert.equal(swarm.service("web").updateStatus?.state, "completed");
    assert.equal(swarm.service("web").updateStatus?.message, "update completed");
  });

  it("starts new tasks before stopping old ones with start-first, and runs at most Parallelism extra tasks", async () => {
    await using swarm = await startSwarm(web(4, { Order: "start-first", Parallelism: 2 }));
    swarm.setImage("web", "web:2");
    const seen = new Set<number>();
    await swarm.run(3_000, () => seen.add(swarm.images("web").length));
    assert.deepEqual([Math.min(...seen), Math.max(...seen) <= 6], [4, true]);
    assert.deepEqual(swarm.images("web"), ["web:2", "web:2", "web:2", "web:2"]);
  });

  it("waits for the update delay between tasks", async () => {
    await using swarm = await startSwarm(web(3, { Delay: 5 * SECOND }));
    swarm.setImage("web", "web:2");
    await swarm.run(4_000);
    assert.deepEqual(swarm.images("web"), ["web:1", "web:1", "web:2"]);
    await swarm.run(5_000);
    assert.deepEqual(swarm.images("web"), ["web:1", "web:2", "web:2"]);
  });

  it("pauses when a new task fails and leaves the other tasks running", async () => {
    await using swarm = await startSwarm(web(3), { behaviour: breaks });
    swarm.setImage("web", "broken:2");
    await swarm.run(20_000);
    const { updateStatus } = swarm.service("web");
    assert.equal(updateStatus?.state, "paused");
    assert.match(
      updateStatus?.message ?? "",
      /^update paused due to failure or early termination of task [0-9a-z]{25}$/,
    );
    assert.deepEqual(swarm.images("web"), ["web:1", "web:1"]);
  });

  it("rolls back automatically when the failure action is rollback", async () => {
    await using swarm = await startSwarm(web(3, { FailureAction: "rollback" }), {
      behaviour: breaks,
    });
    swarm.setImage("web", "broken:2");
    await swarm.run(20_000);
    assert.equal(swarm.service("web").updateStatus?.state, "rollback_completed");
    assert.deepEqual(swarm.images("web"), ["web:1", "web:1", "web:1"]);
    assert.deepEqual(
      swarm
        .service("web")
        .versions.map(({ number, spec }) => [number, spec.TaskTemplate.ContainerSpec?.Image]),
      [
        [2, "broken:2"],
        [1, "web:1"],
      ],
    );
  });

  it("keeps the old task running if the new one cannot be prepared", async () => {
    await using swarm = await startSwarm(web(3), {
      behaviour: { prepares: (task) => !getImage(task).startsWith("missing") },
    });
    swarm.setImage("web", "missing:2");
    let minRunning = 3;
    await swarm.run(20_000, () => {
      minRunning = Math.min(minRunning, swarm.images("web").length);
    });
    assert.equal(minRunning, 3);
    assert.equal(swarm.service("web").updateStatus?.state, "paused");
  });

  it("pauses when a task misses the update deadline", async () => {
    const behaviour = {
      startMs: 300,
      ends: () => undefined,
      starts: (task: TaskRow) => getImage(task) !== "stuck:2",
    };
    await using swarm = await startSwarm(
      web(
        2,
        { Order: "start-first" },
        { Labels: { [SERVICE_OPTION_LABELS.updateDeadlineMs]: "30s" } },
      ),
      { behaviour },
    );
    swarm.setImage("web", "stuck:2");
    await swarm.run(29_000);
    assert.equal(swarm.service("web").updateStatus?.state, "updating");
    await swarm.run(2_000);
    assert.equal(swarm.service("web").updateStatus?.state, "paused");
    assert.deepEqual(swarm.images("web"), ["web:1", "web:1"]);
  });

  it("pauses after updating the canary tasks, and resumes when the update is promoted", async () => {
    await using swarm = await startSwarm(
      web(4, {}, { Labels: { [SERVICE_OPTION_LABELS.canaries]: "1" } }),
    );
    swarm.setImage("web", "web:2");
    await swarm.run(10_000);
    assert.deepEqual(swarm.images("web"), ["web:1", "web:1", "web:1", "web:2"]);
    assert.equal(swarm.service("web").updateStatus?.state, "paused");
    swarm.putService(promoteService(swarm.service("web"), swarm.clock.wall()));
    await swarm.run(5_000);
    assert.deepEqual(swarm.images("web"), ["web:2", "web:2", "web:2", "web:2"]);
    assert.equal(swarm.service("web").updateStatus?.state, "completed");
  });

  it("stays paused after the canaries when the service is scaled", async () => {
    await using swarm = await startSwarm(
      web(4, {}, { Labels: { [SERVICE_OPTION_LABELS.canaries]: "1" } }),
    );
    swarm.setImage("web", "web:2");
    await swarm.run(10_000);
    const waiting = swarm.service("web").updateStatus;
    swarm.setService("web", { Mode: { Replicated: { Replicas: 3 } } });
    await swarm.run(10_000);
    assert.deepEqual(swarm.service("web").updateStatus, waiting);
    assert.equal(swarm.images("web").filter((image) => image === "web:1").length, 2);
    swarm.putService(promoteService(swarm.service("web"), swarm.clock.wall()));
    await swarm.run(5_000);
    assert.deepEqual(swarm.images("web"), ["web:2", "web:2", "web:2"]);
  });

  it("rolls back to the previous version even if the service was scaled meanwhile", async () => {
    await using swarm = await startSwarm(web(2, { FailureAction: "rollback" }), {
      behaviour: breaks,
    });
    swarm.setImage("web", "broken:2");
    await swarm.run(300);
    swarm.setService("web", { Mode: { Replicated: { Replicas: 3 } } });
    await swarm.run(20_000);
    assert.deepEqual(swarm.images("web"), ["web:1", "web:1", "web:1"]);
  });

  it("keeps the last ten versions", async () => {
    await using swarm = await startSwarm(web(1));
    for (let tag = 2; tag <= 12; tag++) {
      swarm.setImage("web", `web:${tag}`);
      await swarm.run(2_000);
    }
    const { versions } = swarm.service("web");
    const images = versions.map(({ spec }) => spec.TaskTemplate.ContainerSpec?.Image);
    assert.deepEqual([images.length, images[0], images.at(-1)], [10, "web:11", "web:2"]);
  });

  it("restores the old replica count on a manual rollback, but not on a rollback to a numbered version", async () => {
    await using swarm = await startSwarm(web(2));
    swarm.setImage("web", "web:2");
    await swarm.run(4_000);
    swarm.setImage("web", "web:3");
    await swarm.run(4_000);
    swarm.setService("web", { Mode: { Replicated: { Replicas: 3 } } });
    await swarm.run(1_000);
    assert.equal(swarm.service("web").versions.length, 2);
    const back = (version?: number): void => swarm.rollBack("web", version);
    back();
    await swarm.run(5_000);
    assert.equal(swarm.service("web").updateStatus?.state, "rollback_completed");
    assert.deepEqual(swarm.images("web"), ["web:3", "web:3"]);
    back();
    await swarm.run(5_000);
    assert.deepEqual(swarm.images("web"), ["web:3", "web:3", "web:3"]);
    back(1);
    await swarm.run(5_000);
    assert.deepEqual(swarm.images("web"), ["web:1", "web:1", "web:1"]);
  });

  it("resumes after a leader change", async () => {
    await using swarm = await startSwarm(web(6));
    swarm.setImage("web", "web:2");
    for (let leaders = 0; leaders < 20; leaders++) {
      await swarm.run(150);
      swarm.electLeader();
    }
    await swarm.run(2_000);
    assert.equal(swarm.images("web").filter((image) => image === "web:2").length, 6);
    assert.equal(swarm.tasks("web").length, 12);
  });

  it("keeps all tasks when only labels or the update config change", async () => {
    await using swarm = await startSwarm(web(2));
    const before = swarm.tasks("web").map(({ id }) => id);
    swarm.setService("web", {
      Labels: { a: "b" },
      UpdateConfig: { Parallelism: 2, MaxFailureRatio: 0, Order: "start-first" },
    });
    await swarm.run(1_000);
    assert.deepEqual(
      swarm.tasks("web").map(({ id }) => id),
      before,
    );
    assert.equal(swarm.service("web").updateStatus, undefined);
  });
});
