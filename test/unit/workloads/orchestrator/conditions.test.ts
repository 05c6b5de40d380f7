import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { describeProblem, getProblemId } from "../../../../src/model/index.ts";
import {
  explainPause,
  type ServiceDetails,
  type TaskStatus,
} from "../../../../src/model/workload/index.ts";
import { listTaskEvents } from "../../../../src/server/state/workloads/journal-events.ts";
import { handleControlRequest } from "../../../../src/workloads/orchestrator/control/index.ts";
import {
  buildNodeStatus,
  omitStoreMetadata,
} from "../../../../src/workloads/orchestrator/plan/index.ts";
import { ApiSwarm } from "./control/support.ts";
import type { Behaviour } from "./support/fake-node.ts";
import { readConditions, summarize } from "./support/views.ts";
import { addVolume, listActive, replicas, SECOND, template } from "./support/workloads.ts";

const behaviour: Partial<Behaviour> = {
  ready: () => undefined,
  ends: ({ spec, jobIteration }) => {
    if (spec.ContainerSpec?.Image === "crash") return "failed";
    return jobIteration === undefined ? undefined : "complete";
  },
};
const RestartPolicy = { Delay: SECOND / 10 };
const CRASH = template({ ContainerSpec: { Image: "crash" }, RestartPolicy });
const ON_N2 = template({ Placement: { Constraints: ["node.hostname==n2"] } });

function createCluster(): ApiSwarm {
  const swarm = new ApiSwarm({ behaviour });
  for (const name of ["n1", "n2"]) swarm.addNode(name);
  return swarm;
}

function listProblems(swarm: ApiSwarm, afterMs = 0): readonly string[] {
  return summarize(swarm, afterMs).problems.map((problem) =>
    [getProblemId(problem), problem.CausedBy].filter(Boolean).join(" <- "),
  );
}

async function endTask(
  swarm: ApiSwarm,
  service: string,
  end: Partial<TaskStatus>,
  runMs = 600,
): Promise<void> {
  const task = listActive(swarm, service)[0] ?? assert.fail("no active task");
  const status = { ...task.status, at: swarm.clock.wall(), state: "failed", ...end } as const;
  await swarm.context.report([{ taskId: task.id, seen: task.modifyIndex, status }]);
  if (runMs > 0) await swarm.run(runMs);
}

describe("the problems of a replica that waits for its node", () => {
  it("include its last failure as an effect of the outage", async () => {
    await using swarm = createCluster();
    swarm.addService("db", { TaskTemplate: ON_N2 });
    await swarm.run(1_000);
    await endTask(swarm, "db", { exitCode: 0, error: "the Docker Engine stopped" });
    swarm.setMemberStatus("n2", "failed");
    await swarm.run(2_000);
    assert.deepEqual(listProblems(swarm), [
      "service/db/unschedulable <- node/n2/node-down",
      "service/db/failing <- node/n2/node-down",
      "node/n2/node-down",
    ]);
  });

  const Mounts = [{ Type: "volume", Source: "local", Target: "/data" }] as const;
  for (const [kind, storage] of Object.entries({
    mount: { ContainerSpec: { Image: "app:1", Mounts } },
    "persistent volume": { Volumes: [{ Name: "data", Persistent: { Name: "data" } }] },
  }))
    it(`name the node of its ${kind} if the slot has no earlier task`, async () => {
      await using swarm = createCluster();
      addVolume(swarm, "data");
      swarm.addService("db", { TaskTemplate: { ...ON_N2, ...storage } });
      await swarm.run(1_000);
      swarm.setService("db", replicas(0));
      await swarm.run(2_000);
      assert.deepEqual(swarm.tasks("db"), []);
      swarm.setMemberStatus("n2", "failed");
      await swarm.run(2_000);
      swarm.setService("db", replicas(1));
      await swarm.run(1_000);
      assert.equal(listProblems(swarm)[0], "service/db/unschedulable <- node/n2/node-down");
    });
});

describe("the problems of a service", () => {
  const rejection = { state: "rejected", cause: "image-pull-failed" } as const;

  it("are only the failed pulls while those last, and no crash loop afterwards", async () => {
    await using swarm = createCluster();
    swarm.addService("db", { TaskTemplate: template({ RestartPolicy }) });
    await swarm.run(600);
    await endTask(swarm, "db", { exitCode: 0, error: "the Docker Engine stopped" });
    assert.equal(summarize(swarm).problems[0]?.ExitCode, undefined);
    for (let round = 0; round < 5; round++) {
      await endTask(swarm, "db", rejection, 0);
      assert.deepEqual(listProblems(swarm), ["service/db/image-pull-failed"]);
      await swarm.run(600);
    }
    assert.deepEqual(listProblems(swarm, 40_000), []);
  });

  it("count and date a crash loop by the program's own exits", async () => {
    await using swarm = createCluster();
    swarm.addService("db", { TaskTemplate: template({ RestartPolicy }) });
    await swarm.run(600);
    await endTask(swarm, "db", rejection);
    await endTask(swarm, "db", { exitCode: 255, error: "the node shut down" });
    const firstExitAt = swarm.clock.wall();
    for (let round = 0; round < 6; round++) await endTask(swarm, "db", { exitCode: 3 });
    const [{ Code, Count, ExitCode, Since } = assert.fail()] = summarize(swarm).problems;
    assert.deepEqual([Code, Count, ExitCode, Since], ["crash-loop", 6, 3, firstExitAt]);
  });

  it("omit the failures on a node that is no longer a member", async () => {
    await using swarm = createCluster();
    swarm.addService("db", { TaskTemplate: { ...ON_N2, RestartPolicy } });
    await swarm.run(600);
    await endTask(swarm, "db", { exitCode: 1, cause: "unhealthy" });
    swarm.write([{ table: "nodes", seen: undefined, delete: "n2" }]);
    assert.ok(!listProblems(swarm).includes("service/db/failing"));
  });

  it("are warnings while its last task outlives a stopped agent", async () => {
    await using swarm = createCluster();
    swarm.addService("db", { TaskTemplate: ON_N2 });
    await swarm.run(600);
    const node = omitStoreMetadata(swarm.view.nodes.get("n2") ?? assert.fail());
    const put = { ...node, status: buildNodeStatus("stopped", node.status.address) };
    swarm.write([{ table: "nodes", seen: undefined, put }]);
    swarm.setMemberStatus("n2", "failed");
    await swarm.run(33_000);
    assert.deepEqual(await readConditions(swarm), { db: "degraded" });
    const [effect, outage] = summarize(swarm).problems;
    assert.match(effect?.Message ?? "", /on n2, still gets traffic/);
    assert.deepEqual([outage?.Severity, outage?.Message], ["critical", "the agent was stopped"]);
  });
});

describe("the condition of a service", () => {
  it("is the same in every view before and after a node fails, which is one problem", async () => {
    await using swarm = createCluster();
    swarm.addService("api", { ...replicas(2), TaskTemplate: template() });
    swarm.addService("db", { TaskTemplate: ON_N2 });
    swarm.addService("set", { ...replicas(2), TaskTemplate: template(), Identity: "parallel" });
    swarm.addService("idle", { ...replicas(0), TaskTemplate: template() });
    swarm.addService("job", {
      TaskTemplate: template(),
      Mode: { ReplicatedJob: { TotalCompletions: 1 } },
    });
    swarm.addService("web", {
      TaskTemplate: template(),
      DependsOn: [{ Service: "job", Condition: "completed" }],
    });
    await swarm.run(2_000, () => {
      assert.deepEqual(listProblems(swarm), []);
      assert.deepEqual(
        swarm.tasks("web").flatMap((task) => listTaskEvents(undefined, task)),
        [],
      );
    });
    const unaffected = { api: "running", idle: "stopped", job: "completed", web: "running" };
    assert.deepEqual(await readConditions(swarm), { ...unaffected, db: "running", set: "running" });

    swarm.setMemberStatus("n2", "failed");
    await swarm.run(2_000);
    assert.deepEqual(await readConditions(swarm), {
      ...unaffected,
      db: "failing",
      set: "degraded",
    });
    assert.deepEqual(listProblems(swarm).toSorted(), [
      "node/n2/node-down",
      "service/db/unschedulable <- node/n2/node-down",
      "service/set/replicas-missing <- node/n2/node-down",
    ]);
    const text = summarize(swarm).problems.flatMap((problem) => describeProblem(problem).details);
    assert.match(
      text.join("\n"),
      /Was last seen on n2, which is down\n→ Can lose data: The task may still be running/,
    );
    assert.match(text.join("\n"), /→ Bring n2 back: it is not ready/);
  });

  it("stays failing throughout a crash loop, with one identity and start time [slow]", async () => {
    await using swarm = createCluster();
    swarm.addService("web", { TaskTemplate: CRASH });
    swarm.addService("next", { DependsOn: [{ Service: "web", Condition: "completed" }] });
    let firstExitAt: number | undefined;
    await swarm.run(2_500, () => {
      firstExitAt ??= swarm.tasks("web").find(({ status }) => status.state === "failed")?.status.at;
    });
    const seen = new Set<string>();
    const observe = (): void => {
      for (const problem of summarize(swarm).problems) {
        const { Code, Severity, Since, ExitCode, TaskID = "" } = problem;
        const state = swarm.view.tasks.get(TaskID)?.status.state;
        seen.add([getProblemId(problem), Code, Severity, Since, ExitCode, state].join(" "));
      }
    };
    await swarm.run(1_000, observe);
    swarm.electLeader();
    await swarm.run(1_000, observe);
    assert.deepEqual(
      [...seen],
      [`service/web/failing crash-loop critical ${firstExitAt} 1 failed`],
    );
    assert.deepEqual(await readConditions(swarm), { web: "failing", next: "waiting" });
    const [problem = assert.fail("no problem")] = summarize(swarm).problems;
    assert.equal(describeProblem(problem).path, `services/web/logs?task=${problem.TaskID}`);
  });

  it("is no crash loop after repeated engine restarts", async () => {
    await using swarm = createCluster();
    swarm.addService("web", { TaskTemplate: template({ RestartPolicy }) });
    await swarm.run(600);
    for (let round = 0; round < 3; round++) {
      const startedAt = swarm.clock.wall() - 30_000;
      await endTask(swarm, "web", {
        startedAt,
        exitCode: 0,
        error: `task: the Docker Engine stopped`,
      });
    }
    assert.deepEqual(
      summarize(swarm).problems.map(({ Code }) => Code),
      ["task-failed"],
    );
    assert.equal(summarize(swarm, 60_000).problems[0]?.Recovered, true);
  });

  it("has one problem if tasks keep running out of memory, and recovers from a single failure", async () => {
    await using swarm = createCluster();
    swarm.addService("web", { TaskTemplate: template({ RestartPolicy }) });
    await swarm.run(600);
    const killed = { exitCode: 137, outOfMemory: true };
    await endTask(swarm, "web", killed);
    const later = summarize(swarm, 60_000);
    assert.deepEqual(
      [later.problems[0]?.Recovered, later.conditions[0]?.Condition],
      [true, "running"],
    );
    for (let round = 0; round < 3; round++) await endTask(swarm, "web", killed);
    assert.deepEqual(
      summarize(swarm).problems.map(({ Code }) => Code),
      ["out-of-memory"],
    );
  });

  it("recovers from a crash loop, and stays recovered when the node reboots", async () => {
    await using swarm = createCluster();
    swarm.addService("web", { TaskTemplate: template({ RestartPolicy }) });
    await swarm.run(600);
    for (let round = 0; round < 3; round++) await endTask(swarm, "web", { exitCode: 1 });
    await swarm.run(1_000);
    assert.deepEqual(await readConditions(swarm), { web: "failing" });
    swarm.clock.advanceTo(swarm.clock.wall() + 130_000);
    assert.deepEqual(await readConditions(swarm), { web: "running" });
    await endTask(swarm, "web", { exitCode: 143, error: "the node shut down" });
    assert.deepEqual(await readConditions(swarm), { web: "running" });
  });

  it("is failing because of a dead node if no task can replace the lost one", async () => {
    await using swarm = createCluster();
    swarm.addService("agent", { TaskTemplate: ON_N2, Mode: { Global: {} } });
    swarm.addService("once", { TaskTemplate: { ...ON_N2, RestartPolicy: { Condition: "none" } } });
    await swarm.run(600);
    swarm.setMemberStatus("n2", "failed");
    await swarm.run(2_000);
    assert.deepEqual(listProblems(swarm, 60_000), [
      "service/agent/replicas-missing <- node/n2/node-down",
      "service/once/replicas-missing <- node/n2/node-down",
      "node/n2/node-down",
    ]);
    assert.equal((await readConditions(swarm))["agent"], "failing");
  });

  it("is failing after a final exit with status 0 only if it has a port or route", async () => {
    await using swarm = new ApiSwarm({ behaviour: { ...behaviour, ends: () => "complete" } });
    swarm.addNode("n1");
    const TaskTemplate = template({ RestartPolicy: { Condition: "on-failure" } });
    const Ports = [
      { Protocol: "tcp", TargetPort: 80, PublishedPort: 8080, PublishMode: "ingress" },
    ] as const;
    swarm.addService("web", { TaskTemplate, EndpointSpec: { Mode: "vip", Ports } });
    swarm.addService("site", { TaskTemplate, Labels: { "kvorum.route": "/:80" } });
    swarm.addService("seed", { TaskTemplate });
    await swarm.run(31_000);
    assert.deepEqual(await readConditions(swarm), {
      web: "failing",
      site: "failing",
      seed: "completed",
    });
  });

  it("does not blame a recovered failure when the node dies later", async () => {
    await using swarm = createCluster();
    swarm.addService("db", { TaskTemplate: ON_N2 });
    await swarm.run(600);
    await endTask(swarm, "db", { exitCode: 137, outOfMemory: true });
    swarm.setMemberStatus("n2", "failed");
    await swarm.run(2_000);
    const current = summarize(swarm, 60_000).problems.filter(({ Recovered }) => !Recovered);
    assert.deepEqual(
      current.map(({ Code }) => Code),
      ["unschedulable", "node-down"],
    );
  });

  for (const repair of ["its node returns", "it is started", "an update is forced"])
    it(`is running again without a restart policy when ${repair}`, async () => {
      await using swarm = createCluster();
      const TaskTemplate = template({ RestartPolicy: { Condition: "none" } });
      swarm.addService("once", { ...replicas(2), TaskTemplate });
      await swarm.run(600);
      swarm.setMemberStatus("n2", "failed");
      await swarm.run(2_000);
      assert.deepEqual(await readConditions(swarm), { once: "degraded" });
      if (repair === "its node returns") swarm.setMemberStatus("n2", "alive");
      else if (repair === "it is started")
        await handleControlRequest(swarm.context, "Service.SetRunState", {
          change: { serviceIds: ["once"], action: "start" },
        });
      else swarm.setService("once", { TaskTemplate: { ...TaskTemplate, ForceUpdate: 1 } });
      await swarm.run(12_000);
      assert.deepEqual(await readConditions(swarm), { once: "running" });
    });

  it("is degraded in every view while a replica of the first version is paused", async () => {
    await using swarm = createCluster();
    swarm.addService("web", { ...replicas(2), TaskTemplate: template() });
    await swarm.run(600);
    await endTask(swarm, "web", { state: "running", error: explainPause().Text });
    assert.deepEqual(await readConditions(swarm), { web: "degraded" });
    const details = (await swarm.requestOk(
      "GET /services/web/details",
    )) as unknown as ServiceDetails;
    assert.deepEqual([details.RunningTasks, details.Versions[0]?.Number], [1, 1]);
  });

  it("is degraded while no node matches a global service, and failing if its node drains", async () => {
    await using swarm = createCluster();
    const TaskTemplate = template({ Placement: { Constraints: ["node.hostname==n3"] } });
    swarm.addService("agent", { TaskTemplate, Mode: { Global: {} } });
    await swarm.run(600);
    assert.deepEqual(listProblems(swarm), []);
    swarm.clock.advanceTo(swarm.clock.wall() + 31_000);
    assert.deepEqual(await readConditions(swarm), { agent: "degraded" });
    swarm.addNode("n3");
    await swarm.run(600, () => assert.deepEqual(listProblems(swarm), []));
    swarm.setNode("n3", { Availability: "drain" });
    await swarm.run(600);
    assert.deepEqual(await readConditions(swarm), { agent: "failing" });
  });

  it("is degraded when a global server has exited with status 0 on one node", async () => {
    const ends: Behaviour["ends"] = ({ nodeId }) => (nodeId === "n1" ? "complete" : undefined);
    await using swarm = new ApiSwarm({ behaviour: { ...behaviour, ends } });
    for (const name of ["n1", "n2"]) swarm.addNode(name);
    swarm.addService("proxy", {
      TaskTemplate: template({ RestartPolicy: { Condition: "on-failure" } }),
      Mode: { Global: {} },
      Labels: { "kvorum.route": "/:80" },
    });
    await swarm.run(1_500);
    swarm.clock.advanceTo(swarm.clock.wall() + 31_000);
    assert.deepEqual(await readConditions(swarm), { proxy: "degraded" });
  });

  it("has a problem while it waits for a stopped dependency", async () => {
    await using swarm = createCluster();
    swarm.addService("db", { Suspended: true });
    swarm.addService("web", { DependsOn: [{ Service: "db", Condition: "started" }] });
    await swarm.run(600);
    assert.deepEqual(listProblems(swarm), []);
    assert.deepEqual(listProblems(swarm, 31_000), ["service/web/dependency-unmet"]);
  });

  it("recovers in two minutes from a crash loop that followed a long run", async () => {
    await using swarm = createCluster();
    swarm.addService("web", { TaskTemplate: template({ RestartPolicy }) });
    await swarm.run(600);
    swarm.clock.advanceTo(swarm.clock.wall() + 3_600_000);
    for (let round = 0; round < 3; round++) await endTask(swarm, "web", { exitCode: 1 });
    await swarm.run(1_000);
    assert.equal(summarize(swarm, 130_000).conditions[0]?.Condition, "running");
  });

  it("is running once the last replica of a paused update has recovered", async () => {
    await using swarm = createCluster();
    swarm.addService("web", { TaskTemplate: template({ RestartPolicy }) });
    await swarm.run(600);
    swarm.setImage("web", "app:2");
    await swarm.run(1_000);
    await endTask(swarm, "web", { exitCode: 1 });
    assert.equal(swarm.service("web").updateStatus?.state, "paused");
    assert.equal(summarize(swarm, 60_000).conditions[0]?.Condition, "running");
  });

  it("has no problem after a requested rollback of a failed update", async () => {
    await using swarm = createCluster();
    swarm.addService("web", { TaskTemplate: template({ RestartPolicy }) });
    await swarm.run(600);
    swarm.setImage("web", "crash");
    await swarm.run(2_000);
    const { modifyIndex, spec } = swarm.service("web");
    await swarm.requestOk(
      `POST /services/web/update?version=${modifyIndex}&rollback=previous`,
      spec,
    );
    await swarm.run(2_000);
    assert.match(swarm.service("web").updateStatus?.state ?? "", /^rollback_/);
    assert.deepEqual(listProblems(swarm), []);
  });

  it("is waiting, without a problem, while its node reboots", async () => {
    await using swarm = createCluster();
    swarm.addService("db", { TaskTemplate: ON_N2 });
    swarm.addService("other", { TaskTemplate: ON_N2 });
    await swarm.run(600);
    swarm.setMemberStatus("n2", "leaving");
    await swarm.run(300);
    await endTask(swarm, "db", { exitCode: 143, error: "the node shut down" });
    assert.deepEqual(listProblems(swarm), []);
    assert.deepEqual(
      summarize(swarm).nodes.map(({ Condition }) => Condition),
      ["ready", "restarting"],
    );
    assert.deepEqual(await readConditions(swarm), { db: "waiting", other: "running" });
  });
});

describe("a replica without a port that exits with status 0 for good", () => {
  for (const [check, minutes, condition] of [
    ["CMD", 6, "failing"],
    ["CMD", 1, "completed"],
    ["NONE", 6, "completed"],
  ] as const)
    it(`is ${condition} after ${minutes} min with the health check ${check}`, async () => {
      await using swarm = new ApiSwarm({ behaviour: { ...behaviour, ends: () => "complete" } });
      swarm.addNode("n1");
      const ContainerSpec = { Image: "app:1", Healthcheck: { Test: [check, "true"] } };
      swarm.addService("db", {
        TaskTemplate: template({ ContainerSpec, RestartPolicy: { Condition: "none" } }),
      });
      await swarm.run(1_000);
      const task = swarm.tasks("db")[0] ?? assert.fail("no task");
      const status = { ...task.status, startedAt: task.status.at - minutes * 60_000 };
      swarm.write([{ table: "tasks", seen: undefined, put: { ...task, status } }]);
      assert.equal(summarize(swarm, 120_000).conditions[0]?.Condition, condition);
    });
});
