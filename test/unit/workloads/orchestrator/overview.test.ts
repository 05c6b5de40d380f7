import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { runAllSteps } from "../../../../src/lib/util/steps.ts";
import {
  type ClusterProblem,
  describeProblem,
  encodeError,
  explain as explainCode,
  getProblemId,
} from "../../../../src/model/index.ts";
import {
  type ContainerStatus,
  explainPause,
  type TaskStatus,
} from "../../../../src/model/workload/index.ts";
import type { WorkloadSummary } from "../../../../src/server/index.ts";
import { selectTenantWorkloads } from "../../../../src/server/workloads/tenant-overview.ts";
import { WorkloadSummaryCache } from "../../../../src/workloads/orchestrator/overview/cache.ts";
import { RECENT_FAILURE_WINDOW_MS } from "../../../../src/workloads/orchestrator/overview/limits.ts";
import { summarizeWorkloads } from "../../../../src/workloads/orchestrator/overview/summary.ts";
import {
  buildNodeStatus,
  omitStoreMetadata,
  TASK_STARTUP_GRACE_PERIOD_MS,
} from "../../../../src/workloads/orchestrator/plan/index.ts";
import { StatusReportBatcher } from "../../../../src/workloads/orchestrator/reports.ts";
import { isRoutable } from "../../../../src/workloads/orchestrator/routing/routing-backends.ts";
import { buildTemplate, buildWorkload, KubeSwarm } from "./kubernetes/support.ts";
import type { Behaviour } from "./support/fake-node.ts";
import type { FakeSwarm } from "./support/fake-swarm.ts";
import {
  createSwarm,
  explain,
  listActive,
  replicas,
  SECOND,
  template,
  updateConfig,
} from "./support/workloads.ts";

/** Tasks of the image `crash` fail right after they start. No task has a readiness probe. */
const CRASHING: Partial<Behaviour> = {
  ready: () => undefined,
  ends: ({ spec }) => (spec.ContainerSpec?.Image === "crash" ? "failed" : undefined),
};
const CRASH = { ContainerSpec: { Image: "crash" } };

function summarize(swarm: FakeSwarm, afterMs = 0): WorkloadSummary {
  const steps = summarizeWorkloads(swarm.view, swarm.clock.wall() + afterMs);
  let step = steps.next();
  while (step.done !== true) step = steps.next();
  return step.value;
}

function listCodes(swarm: FakeSwarm, afterMs = 0): readonly string[] {
  return summarize(swarm, afterMs).problems.map(
    ({ Service, Node, Code, Severity }) => `${Service || Node} ${Code} ${Severity}`,
  );
}

function findProblem(swarm: FakeSwarm, code: ClusterProblem["Code"]): ClusterProblem {
  return summarize(swarm).problems.find(({ Code }) => Code === code) ?? assert.fail(`no ${code}`);
}

/** Reports a status for a service's first active task, as its node would. Returns the task's ID. */
async function report(
  swarm: FakeSwarm,
  service: string,
  status: Partial<TaskStatus>,
): Promise<string> {
  const task = listActive(swarm, service)[0] ?? assert.fail("no active task");
  const changed = { ...task.status, at: swarm.clock.wall(), ...status };
  await swarm.context.report([{ taskId: task.id, seen: task.modifyIndex, status: changed }]);
  return task.id;
}

function container(fields: Partial<ContainerStatus>): Pick<TaskStatus, "containers"> {
  const base = { name: "main", containerId: "c", started: true, ready: true, restarts: 0 };
  return { containers: [{ ...base, state: "running", ...fields }] };
}

function buildJob(image: string, spec: object = {}): object {
  const pod = buildTemplate(image, { restartPolicy: "Never" });
  return { spec: { backoffLimit: 0, template: pod, ...spec } };
}

describe("the workload summary", () => {
  it("reports why a node fails to stop a task, also after its service is removed", async () => {
    await using swarm = createSwarm(1, { stopMs: 60_000 });
    swarm.addService("web", replicas(1));
    await swarm.run(1_500);
    const error = explainCode("stop-failing", { text: "device is busy" });
    await report(swarm, "web", encodeError(error));
    swarm.setService("web", replicas(0));
    await swarm.run(500);
    assert.equal(findProblem(swarm, "stop-stuck").Message, error.Text);
    swarm.removeService("web");
    await swarm.run(500);
    assert.deepEqual(listCodes(swarm), ["web stop-stuck warning"]);
    assert.equal(findProblem(swarm, "stop-stuck").Message, error.Text);
  });

  it("lists each node's capacity, reservations and tasks, and reports no problems while tasks start", async () => {
    await using swarm = createSwarm(2);
    const Reservations = { NanoCPUs: 1e9, MemoryBytes: 100 };
    swarm.addService("web", {
      ...replicas(4),
      TaskTemplate: template({ Resources: { Reservations } }),
    });
    await swarm.run(1_500, () => assert.deepEqual(listCodes(swarm), []));
    const { nodes, services, runningTasks } = summarize(swarm);
    assert.deepEqual([nodes.length, services, runningTasks], [2, 1, 4]);
    assert.deepEqual(nodes[0], {
      Name: "n1",
      ID: "n1",
      Server: false,
      Status: "ready",
      Condition: "ready",
      Capacity: { NanoCPUs: 4e9, MemoryBytes: 8 * 2 ** 30 },
      Reserved: { NanoCPUs: 2e9, MemoryBytes: 200 },
      TaskCount: 2,
      Tasks: [{ Service: "web", Count: 2, Ready: 2, NanoCPUs: 2e9, MemoryBytes: 200 }],
    });
  });

  it("reports why a service is unschedulable, but not the service that waits for it", async () => {
    await using swarm = createSwarm(2);
    const Placement = { Constraints: ["node.labels.zone==b"] };
    swarm.addService("db", { ...replicas(3), TaskTemplate: template({ Placement }) });
    swarm.addService("web", { DependsOn: [{ Service: "db", Condition: "ready" }] });
    await swarm.run(500);
    assert.deepEqual(listCodes(swarm), ["db unschedulable critical"]);
    const { Message, Count, Excluded = {} } = findProblem(swarm, "unschedulable");
    assert.match(Message, /constraints not satisfied on 2 nodes/);
    assert.deepEqual([Count, Object.values(Excluded)], [3, [2]]);
  });

  it("keeps reporting an out-of-memory failure for a limited time after the task is replaced", async () => {
    await using swarm = createSwarm(1, CRASHING);
    const Resources = { Limits: { MemoryBytes: 64 } };
    swarm.addService("web", { TaskTemplate: template({ Resources }) });
    await swarm.run(1_000);
    const taskId = await report(swarm, "web", {
      state: "failed",
      exitCode: 137,
      outOfMemory: true,
    });
    await swarm.run(1_000);
    const { TaskID, Node, ExitCode, MemoryBytes, Ready } = findProblem(swarm, "out-of-memory");
    assert.deepEqual([TaskID, Node, ExitCode, MemoryBytes, Ready], [taskId, "n1", 137, 64, 1]);
    assert.deepEqual(listCodes(swarm), ["web out-of-memory warning"]);
    assert.deepEqual(listCodes(swarm, RECENT_FAILURE_WINDOW_MS), []);
  });

  it("reports container failures while the container's task keeps running", async () => {
    await using swarm = createSwarm(1, CRASHING);
    swarm.addService("web", { TaskTemplate: template() });
    await swarm.run(1_000);
    const now = swarm.clock.wall();
    const lastExit = { code: 137, startedAt: now - 10, finishedAt: now };
    await report(
      swarm,
      "web",
      container({ restarts: 1, lastExit: { ...lastExit, outOfMemory: true } }),
    );
    const { Container, PreviousRun } = findProblem(swarm, "out-of-memory");
    assert.deepEqual([Container, PreviousRun], ["main", true]);

    const waiting = container({ state: "waiting", reason: "backoff", restarts: 2, lastExit });
    await report(swarm, "web", { ...waiting, ready: false });
    assert.deepEqual(listCodes(swarm), ["web crash-loop critical"]);

    await report(swarm, "web", container({ state: "waiting", reason: "image-pull-failed" }));
    assert.deepEqual(listCodes(swarm, RECENT_FAILURE_WINDOW_MS), [
      "web image-pull-failed critical",
    ]);
  });

  it("classifies failures by cause, and clears an image pull failure once the task is running", async () => {
    await using swarm = createSwarm(1, CRASHING);
    for (const name of ["pull", "sick"]) swarm.addService(name, { TaskTemplate: template() });
    await swarm.run(1_000);
    await report(swarm, "pull", { state: "rejected", cause: "image-pull-failed" });
    await report(swarm, "sick", { state: "failed", cause: "unhealthy" });
    assert.deepEqual(listCodes(swarm), [
      "pull image-pull-failed critical",
      "sick task-unhealthy critical",
    ]);
    assert.equal(findProblem(swarm, "image-pull-failed").Image, "app:1");
    await swarm.run(1_000);
    assert.deepEqual(listCodes(swarm), ["sick task-unhealthy warning"]);
  });

  it("reports a crash loop until a fix is deployed", async () => {
    await using swarm = createSwarm(1, CRASHING);
    swarm.addService("web", {
      TaskTemplate: template({ ...CRASH, RestartPolicy: { Delay: SECOND / 10 } }),
    });
    await swarm.run(3_000);
    const { TaskID = "", Count } = findProblem(swarm, "crash-loop");
    assert.equal(swarm.view.tasks.get(TaskID)?.status.state, "failed");
    assert.ok(Count >= 3, `${Count} restarts`);
    assert.equal(listCodes(swarm).length, 1);
    swarm.setImage("web", "app:2");
    await swarm.run(2_000);
    assert.deepEqual(listCodes(swarm), []);
  });

  it("keeps reporting a failed job and a task that is not restarted", async () => {
    await using swarm = createSwarm(1, CRASHING);
    const TaskTemplate = template({ ...CRASH, RestartPolicy: { Condition: "none" } });
    swarm.addService("job", { TaskTemplate, Mode: { ReplicatedJob: { TotalCompletions: 1 } } });
    swarm.addService("once", { TaskTemplate });
    await swarm.run(1_000);
    for (const afterMs of [0, RECENT_FAILURE_WINDOW_MS])
      assert.deepEqual(listCodes(swarm, afterMs), [
        "job job-failed critical",
        "once task-failed critical",
      ]);
  });

  it("reports why a replacement cannot start instead of the earlier task's failure", async () => {
    await using swarm = createSwarm(1, { startMs: 60_000 });
    swarm.addService("db", { TaskTemplate: template({ RestartPolicy: { Delay: SECOND / 10 } }) });
    await swarm.run(500);
    await report(swarm, "db", { state: "failed", error: "the data is missing" });
    await swarm.run(1_000);
    await report(swarm, "db", { state: "preparing", error: "waits for the image" });
    const listMessages = (afterMs: number) =>
      summarize(swarm, afterMs).problems.map(({ Message }) => Message);
    assert.deepEqual(listMessages(0), ["the data is missing"]);
    assert.deepEqual(listMessages(31_000), ["waits for the image"]);
  });

  it("reports tasks that do not start or become ready in time", async () => {
    await using swarm = createSwarm(1, { startMs: 60_000 });
    swarm.addService("slow", { TaskTemplate: template() });
    swarm.addService("unready", { TaskTemplate: template() });
    await swarm.run(500);
    await report(swarm, "unready", { state: "running", ready: false });
    assert.deepEqual(listCodes(swarm), []);
    assert.deepEqual(listCodes(swarm, TASK_STARTUP_GRACE_PERIOD_MS), [
      "slow replicas-missing critical",
      "unready task-unready critical",
    ]);
  });

  it("reports updated and outdated task counts during a successful rollout", async () => {
    await using swarm = createSwarm(1);
    const UpdateConfig = updateConfig({ Delay: SECOND, Monitor: SECOND });
    swarm.addService("web", { ...replicas(2), TaskTemplate: template(), UpdateConfig });
    await swarm.run(1_000);
    swarm.setImage("web", "app:2");
    const seen = new Set<string>();
    await swarm.run(5_000, () => {
      for (const { State, Updated, Outdated, Desired } of summarize(swarm).rollouts)
        seen.add(`${State} ${Updated}+${Outdated}/${Desired}`);
      assert.deepEqual(listCodes(swarm), []);
    });
    assert.ok(seen.has("updating 1+1/2"), [...seen].join());
    assert.deepEqual(summarize(swarm).rollouts, []);
  });

  for (const [FailureAction, code] of [
    ["pause", "update-paused"],
    ["rollback", "update-rolled-back"],
  ] as const)
    it(`reports ${code} with the error of the failed task`, async () => {
      await using swarm = createSwarm(1, CRASHING);
      const UpdateConfig = updateConfig({ FailureAction });
      swarm.addService("web", { ...replicas(2), TaskTemplate: template(), UpdateConfig });
      await swarm.run(1_000);
      swarm.setImage("web", "crash");
      await swarm.run(2_000);
      const { Message, TaskID = "", Remedies = [] } = findProblem(swarm, code);
      assert.deepEqual(
        Remedies.map(({ Params }) => Params?.["command"]),
        code === "update-paused" ? ["kvorum service rollback web"] : [],
      );
      assert.equal(Message, "task: non-zero exit (1)");
      assert.equal(swarm.view.tasks.get(TaskID)?.spec.ContainerSpec?.Image, "crash");
      swarm.setService("web", replicas(0));
      assert.deepEqual(listCodes(swarm), []);
    });

  it("does not name a node that has left as the cause of a problem", async () => {
    await using swarm = createSwarm(1, CRASHING);
    swarm.addService("web", { TaskTemplate: template() });
    await swarm.run(500);
    const node = omitStoreMetadata(swarm.view.nodes.get("n1") ?? assert.fail());
    const put = { ...node, status: buildNodeStatus("left", "") };
    swarm.write([{ table: "nodes", seen: undefined, put }]);
    assert.equal(findProblem(swarm, "replicas-missing").CausedBy, undefined);
  });

  it("keeps a completed rollback a warning when the node dies later", async () => {
    await using swarm = createSwarm(1, CRASHING);
    const UpdateConfig = updateConfig({ FailureAction: "rollback" });
    swarm.addService("web", { TaskTemplate: template(), UpdateConfig });
    await swarm.run(1_000);
    swarm.setImage("web", "crash");
    await swarm.run(12_000);
    swarm.setMemberStatus("n1", "failed");
    await swarm.run(2_000);
    const { Severity, Ready } = findProblem(swarm, "update-rolled-back");
    assert.deepEqual([Severity, Ready], ["warning", 0]);
  });

  it("reports a rollback that has paused because the previous version fails too", async () => {
    let isBroken = false;
    await using swarm = createSwarm(1, {
      ...CRASHING,
      ends: () => (isBroken ? "failed" : undefined),
    });
    swarm.addService("web", {
      ...replicas(2),
      TaskTemplate: template(),
      UpdateConfig: updateConfig({ FailureAction: "rollback" }),
      RollbackConfig: updateConfig({ FailureAction: "pause" }),
    });
    await swarm.run(1_000);
    isBroken = true;
    swarm.setImage("web", "app:2");
    await swarm.run(15_000);
    assert.equal(findProblem(swarm, "rollback-paused").Message, "task: non-zero exit (1)");
    assert.deepEqual(summarize(swarm).rollouts, []);
  });

  it("reports a Deployment that exceeds its progress deadline until a fix is deployed", async () => {
    const starts: Behaviour["starts"] = ({ spec }) => spec.ContainerSpec?.Image !== "web:2";
    await using swarm = await KubeSwarm.start({ behaviour: { starts } });
    const deploy = async (image: string): Promise<void> => {
      swarm.apply("Deployment", "web", buildWorkload(image, { progressDeadlineSeconds: 2 }));
      await swarm.run(4_000);
    };
    await deploy("web:1");
    await deploy("web:2");
    assert.equal(findProblem(swarm, "update-stalled").Resource, "Deployment default/web");
    const { Reason } = findProblem(swarm, "update-stalled");
    const conditions = swarm.list("Deployment")[0]?.status?.conditions;
    assert.ok(conditions?.some(({ message }) => message === Reason?.Text));
    assert.equal(Reason?.Code, "rollout-stalled");
    assert.equal(summarize(swarm).conditions[0]?.Condition, "degraded");
    const { problems } = summarize(swarm, TASK_STARTUP_GRACE_PERIOD_MS);
    assert.deepEqual(
      problems.map(({ CausedBy }) => CausedBy),
      [undefined, "service/web/replicas-missing"],
    );
    await deploy("web:3");
    assert.deepEqual(listCodes(swarm), []);
  });

  for (const type of ["RollingUpdate", "Recreate"])
    it(`reports a paused ${type} rollout while a pod is not ready [slow]`, async () => {
      const starts: Behaviour["starts"] = ({ spec }) => spec.ContainerSpec?.Image !== "web:2";
      await using swarm = await KubeSwarm.start({ behaviour: { starts } });
      const deploy = async (image: string, paused: boolean): Promise<void> => {
        swarm.apply("Deployment", "web", buildWorkload(image, { paused, strategy: { type } }));
        await swarm.run(2_000);
      };
      await deploy("web:1", false);
      await deploy("web:1", true);
      assert.deepEqual([listCodes(swarm), summarize(swarm).rollouts], [[], []]);
      await deploy("web:2", false);
      await deploy("web:2", true);
      const severity = type === "Recreate" ? "critical" : "warning";
      assert.deepEqual(listCodes(swarm), [`web update-paused ${severity}`]);
      assert.equal(summarize(swarm).rollouts[0]?.State, "paused");
      const id = swarm.view.idOf("services", "web") ?? "";
      assert.match(explain(swarm, id), /the update is paused/);
      for (const task of listActive(swarm, id)) {
        const status = { ...task.status, state: "running", ready: true } as const;
        await swarm.context.report([{ taskId: task.id, seen: task.modifyIndex, status }]);
      }
      assert.deepEqual(listCodes(swarm), []);
    });

  it("lists a Deployment under both of its names until its new version is ready [slow]", async () => {
    const starts: Behaviour["starts"] = ({ spec }) => spec.ContainerSpec?.Image === "good";
    await using swarm = await KubeSwarm.start({ behaviour: { starts } });
    const names = ["web", "Deployment default/web"];
    for (const [image, expected] of [
      ["bad:1", [names, []]],
      ["good", [[], []]],
      ["bad:2", [[], names]],
      ["bad:3", [[], names]],
      ["good", [[], []]],
    ] as const) {
      swarm.apply("Deployment", "web", buildWorkload(image));
      await swarm.run(4_000);
      const { unavailable, updating } = summarize(swarm);
      assert.deepEqual([[...unavailable], [...updating]], expected, image);
    }
  });

  it("reports a Kubernetes Job that fails or exceeds its deadline, but not a suspended one", async () => {
    await using swarm = await KubeSwarm.start({ behaviour: CRASHING });
    swarm.apply("Job", "bad", buildJob("crash"));
    swarm.apply("Job", "late", buildJob("app:1", { activeDeadlineSeconds: 1 }));
    swarm.apply("Job", "held", buildJob("crash", { suspend: true }));
    await swarm.run(3_000);
    const { problems } = summarize(swarm, RECENT_FAILURE_WINDOW_MS);
    assert.deepEqual(
      problems.map((one) => `${one.Namespace} ${one.Service} ${one.Code}: ${one.Message}`).sort(),
      [
        "default bad job-failed: task: non-zero exit (1)",
        "default late job-failed: The job ran longer than activeDeadlineSeconds",
      ],
    );
  });

  it("reports the failed runs of a CronJob as one problem until a run succeeds [slow]", async () => {
    let outcome: "failed" | "complete" = "failed";
    await using swarm = await KubeSwarm.start({ behaviour: { ends: () => outcome } });
    const spec = { schedule: "* * * * *", jobTemplate: buildJob("app:1") };
    swarm.apply("CronJob", "dump", { spec });
    const runNext = async (): Promise<readonly string[]> => {
      swarm.clock.advanceTo(swarm.clock.wall() + 60_000);
      await swarm.run(2_000);
      return summarize(swarm).problems.map(getProblemId);
    };
    assert.deepEqual(await runNext(), ["CronJob/default/dump/failing"]);
    assert.deepEqual(await runNext(), ["CronJob/default/dump/failing"]);
    outcome = "complete";
    assert.deepEqual(await runNext(), []);
    assert.equal(swarm.names("Job").length, 2);
  });

  it("reports failed Jobs that were deleted at once until a run succeeds [slow]", async () => {
    let outcome: "failed" | "complete" = "failed";
    await using swarm = await KubeSwarm.start({ behaviour: { ends: () => outcome } });
    const expiring = buildJob("app:1", { ttlSecondsAfterFinished: 0 });
    const schedule = "* * * * *";
    swarm.apply("CronJob", "ttl", { spec: { schedule, jobTemplate: expiring } });
    swarm.apply("CronJob", "limit", {
      spec: { schedule, jobTemplate: buildJob("app:1"), failedJobsHistoryLimit: 0 },
    });
    const runAll = async (): Promise<readonly string[]> => {
      swarm.clock.advanceTo(swarm.clock.wall() + 60_000);
      swarm.apply("Job", "once", expiring);
      await swarm.run(3_000);
      return summarize(swarm).problems.map(getProblemId).sort();
    };
    assert.deepEqual(await runAll(), [
      "CronJob/default/limit/failing",
      "CronJob/default/ttl/failing",
      "service/once/failing",
    ]);
    assert.deepEqual(swarm.names("Job"), []);
    outcome = "complete";
    assert.deepEqual(await runAll(), []);
  });

  it("reports an Ingress until its Service has the port and matches a workload", async () => {
    await using swarm = await KubeSwarm.start();
    const defaultBackend = { service: { name: "web", port: { number: 80 } } };
    swarm.apply("Ingress", "site", { spec: { defaultBackend } });
    await swarm.run(500);
    assert.match(findProblem(swarm, "route-broken").Message, /web.default:80/);
    swarm.apply("Deployment", "web", buildWorkload("app:1", { replicas: 0 }));
    for (const [app, port, expected] of [
      ["web", { port: 81 }, /does not exist/],
      ["typo", { port: 80 }, /matches no pods/],
      ["web", { port: 80, targetPort: "typo" }, /matches no pods/],
    ] as const) {
      swarm.apply("Service", "web", { spec: { selector: { app }, ports: [port] } });
      await swarm.run(500);
      assert.match(findProblem(swarm, "route-broken").Message, expected);
    }
    swarm.apply("Service", "web", { spec: { selector: { app: "web" }, ports: [{ port: 80 }] } });
    await swarm.run(500);
    assert.deepEqual(listCodes(swarm), []);
  });

  it("reports a paused container, and routes no traffic to it", async () => {
    await using swarm = createSwarm(1);
    swarm.addService("web", replicas(1));
    await swarm.run(2_000);
    const message = explainPause().Text;
    for (const status of [{ error: message }, { error: "", ...container({ message }) }]) {
      await report(swarm, "web", status);
      assert.deepEqual(swarm.tasks("web").map(isRoutable), [false]);
      assert.deepEqual(listCodes(swarm), ["web task-unready critical"]);
    }
  });

  it("reports a published Service until it matches a workload", async () => {
    await using swarm = await KubeSwarm.start();
    const selector = { app: "web" };
    swarm.apply("Service", "inner", { spec: { selector, ports: [{ port: 80 }] } });
    const ports = [{ port: 80, nodePort: 30_080 }];
    swarm.apply("Service", "web", { spec: { type: "NodePort", selector, ports } });
    await swarm.run(500);
    assert.deepEqual(summarize(swarm).problems.map(getProblemId), [
      "Service/default/web/route-broken",
    ]);
    swarm.apply("Deployment", "web", buildWorkload("app:1", { replicas: 0 }));
    await swarm.run(500);
    assert.deepEqual(listCodes(swarm), []);
  });

  it("does not link to the logs of a container that never started", async () => {
    await using swarm = createSwarm(1, CRASHING);
    swarm.addService("web");
    await swarm.run(1_000);
    await report(swarm, "web", container({ state: "waiting", reason: "invalid-config" }));
    assert.equal(describeProblem(findProblem(swarm, "task-failed")).path, "services/web/instances");
  });

  it("reports an Ingress until its class exists", async () => {
    await using swarm = await KubeSwarm.start();
    const defaultBackend = { service: { name: "web", port: { number: 80 } } };
    swarm.apply("Ingress", "site", { spec: { ingressClassName: "other", defaultBackend } });
    assert.match(findProblem(swarm, "route-closed").Message, /no IngressClass is named other/);
    swarm.apply("IngressClass", "other", { spec: { controller: "example.com/other" } });
    assert.deepEqual(listCodes(swarm), []);
  });

  it("reports a job that does not start, but not one whose first container has finished", async () => {
    await using swarm = createSwarm(1, { startMs: 60_000 });
    swarm.addService("job", { Mode: { ReplicatedJob: { TotalCompletions: 1 } } });
    await swarm.run(500);
    assert.deepEqual(listCodes(swarm, TASK_STARTUP_GRACE_PERIOD_MS), [
      "job replicas-missing warning",
    ]);
    const containers = [
      container({ state: "exited", ready: false }),
      container({ name: "upload" }),
    ].flatMap((each) => each.containers ?? []);
    await report(swarm, "job", { state: "running", ready: false, containers });
    assert.deepEqual(listCodes(swarm, TASK_STARTUP_GRACE_PERIOD_MS), []);
  });

  it("reports nodes that are down or draining", async () => {
    await using swarm = createSwarm(3);
    await swarm.run(200);
    swarm.setMemberStatus("n1", "failed");
    swarm.setNode("n2", { Availability: "drain" });
    await swarm.run(1_000);
    assert.deepEqual(listCodes(swarm), ["n1 node-down critical", "n2 node-drained warning"]);
    const [remedy] = findProblem(swarm, "node-drained").Remedies ?? [];
    assert.match(remedy?.Text ?? "", /node update --availability active n2$/);
  });

  it("reports a drain as finished only when the node's last task has ended", async () => {
    await using swarm = createSwarm(2);
    swarm.addService("web", { ...replicas(2), TaskTemplate: template() });
    await swarm.run(600);
    swarm.setNode("n2", { Availability: "drain" });
    assert.equal(findProblem(swarm, "node-draining").Message, "1 task is here");
    await swarm.run(2_000);
    assert.match(findProblem(swarm, "node-drained").Message, /ready for maintenance/);
  });

  it("advises to demote a lost manager before removing it", async () => {
    await using swarm = createSwarm(3);
    swarm.setNode("n1", { Role: "manager" });
    swarm.setMemberStatus("n1", "failed");
    await swarm.run(1_000);
    const [first, remedy] = findProblem(swarm, "node-down").Remedies ?? [];
    assert.equal(first?.Code, "fix-start-node");
    assert.match(remedy?.Text ?? "", /node demote n1 && kvorum node rm n1$/);
  });

  it("lists a renamed node under its new name", async () => {
    await using swarm = createSwarm(0);
    swarm.addNode("new", { agentName: "old" });
    await swarm.run(200);
    assert.equal(summarize(swarm).nodes[0]?.Name, "new");
    swarm.setMemberStatus("new", "failed");
    await swarm.run(1_000);
    assert.deepEqual(listCodes(swarm), ["new node-down critical"]);
  });

  it("suggests removing a down node by its ID if a running node has the same name", async () => {
    await using swarm = createSwarm(1);
    swarm.setMemberStatus("n1", "failed");
    await swarm.run(1_000);
    const { description } = swarm.view.nodes.get("n1") ?? assert.fail("no node");
    swarm.addNode("n1-wiped", { agentName: "n1", description });
    swarm.addNode("id-of-other", { agentName: "n1", description });
    swarm.setMemberStatus("id-of-other", "failed");
    await swarm.run(1_000);
    assert.deepEqual(listCodes(swarm), ["n1 node-down critical", "n1 node-down critical"]);
    const remedies = summarize(swarm).problems.flatMap(({ Remedies = [] }) => Remedies);
    assert.deepEqual(remedies.map(({ Text }) => Text).sort(), [
      "If the earlier node is gone for good, run: kvorum node rm id-of-other",
      "If the earlier node is gone for good, run: kvorum node rm n1",
    ]);
  });

  it("reports a lost Docker Engine only on a node that had one", async () => {
    await using swarm = createSwarm(1);
    const description = swarm.view.nodes.get("n1")?.description ?? assert.fail("no description");
    for (const [name, EngineVersion] of [
      ["had", "20.10"],
      ["never", ""],
    ] as const)
      swarm.addNode(name, {
        description: {
          ...description,
          Hostname: name,
          Engine: { EngineVersion },
          EngineOutage: "lost",
        },
      });
    assert.deepEqual(listCodes(swarm), ["had engine-down critical"]);
  });

  it("reports a Kubernetes workload that cannot be translated until it is fixed", async () => {
    await using swarm = await KubeSwarm.start();
    const deploy = (main: object): void => {
      const pod = { containers: [{ name: "app", image: "process", command: ["sleep"], ...main }] };
      const labels = { app: "web" };
      const spec = { replicas: 1, selector: { matchLabels: labels } };
      swarm.apply("DaemonSet", "web", {
        spec: { ...spec, template: { metadata: { labels }, spec: pod } },
      });
    };
    deploy({ securityContext: { readOnlyRootFilesystem: true } });
    await swarm.run(1_000);
    const { Resource, Message } = findProblem(swarm, "workload-invalid");
    assert.equal(Resource, "DaemonSet default/web");
    assert.match(Message, /does not support/);
    deploy({});
    await swarm.run(1_000);
    assert.deepEqual(listCodes(swarm), []);
  });

  it("keeps the launch time of a task that becomes healthy later", async () => {
    await using swarm = createSwarm(1);
    swarm.addService("web", { TaskTemplate: template() });
    await swarm.run(1_000);
    const taskId = await report(swarm, "web", { state: "preparing" });
    const { nodeId, status } = swarm.view.tasks.get(taskId) ?? assert.fail();
    const batcher = new StatusReportBatcher(swarm.context);
    for (const [state, at] of [
      ["starting", status.at],
      ["running", status.at + 500],
    ] as const)
      await batcher.submit({
        nodeId,
        statuses: [{ taskId, status: { ...status, state, at, pid: 7 } }],
      });
    const after = swarm.view.tasks.get(taskId)?.status;
    assert.deepEqual([after?.state, after?.launchedAt], ["running", status.at]);
  });

  it("does not call a container recovered if it fails every few minutes", async () => {
    await using swarm = createSwarm(1, CRASHING);
    swarm.addService("web", { TaskTemplate: template() });
    await swarm.run(1_000);
    const now = swarm.clock.wall();
    const lastExit = { code: 137, startedAt: now - 180_000, finishedAt: now, outOfMemory: true };
    await report(swarm, "web", container({ restarts: 3, startedAt: now, lastExit }));
    const conditions = [180_000, 361_000].map(
      (ms) => summarize(swarm, ms).conditions[0]?.Condition,
    );
    assert.deepEqual(conditions, ["degraded", "running"]);
  });

  it("reports a crash loop as a warning while the previous version still serves", async () => {
    const starts: Behaviour["starts"] = ({ spec }) => spec.ContainerSpec?.Image !== "web:2";
    await using swarm = await KubeSwarm.start({ behaviour: { starts } });
    for (const image of ["web:1", "web:2"]) {
      swarm.apply("Deployment", "web", buildWorkload(image, { replicas: 1 }));
      await swarm.run(2_000);
    }
    const task =
      listActive(swarm, swarm.view.idOf("services", "web") ?? "").find(
        ({ status }) => status.state !== "running",
      ) ?? assert.fail("no new task");
    const lastExit = { code: 1, startedAt: task.createdAt, finishedAt: task.createdAt };
    const looping = container({ state: "waiting", reason: "backoff", ready: false, lastExit });
    const status = { ...task.status, ...looping, state: "running", ready: false } as const;
    await swarm.context.report([{ taskId: task.id, seen: task.modifyIndex, status }]);
    assert.deepEqual(listCodes(swarm), ["web crash-loop warning"]);
  });

  it("reports the unschedulable runs of a CronJob under its name", async () => {
    await using swarm = await KubeSwarm.start();
    const pod = buildTemplate("app:1", { restartPolicy: "Never", nodeSelector: { gpu: "yes" } });
    const jobTemplate = { spec: { template: pod } };
    swarm.apply("CronJob", "dump", { spec: { schedule: "* * * * *", jobTemplate } });
    swarm.clock.advanceTo(swarm.clock.wall() + 60_000);
    await swarm.run(2_000);
    assert.deepEqual(summarize(swarm).problems.map(getProblemId), [
      "CronJob/default/dump/unschedulable",
    ]);
  });

  it("counts a failed job as unavailable until its next run has finished", async () => {
    await using swarm = createSwarm(1, CRASHING);
    const TaskTemplate = template({ RestartPolicy: { Condition: "none" } });
    swarm.addService("job", { TaskTemplate, Mode: { ReplicatedJob: { TotalCompletions: 1 } } });
    await swarm.run(600);
    await report(swarm, "job", { state: "failed", exitCode: 1 });
    await swarm.run(600);
    swarm.setService("job", { TaskTemplate: { ...TaskTemplate, ForceUpdate: 1 } });
    await swarm.run(600);
    assert.deepEqual([...summarize(swarm).unavailable], ["job"]);
    await report(swarm, "job", { state: "complete" });
    assert.deepEqual([...summarize(swarm).unavailable], []);
  });

  it("names the init container that keeps a replica from starting", async () => {
    await using swarm = createSwarm(1, { starts: () => false });
    const TaskTemplate = template({ InitContainers: [{ Name: "wait", Image: "app:1" }] });
    swarm.addService("web", { TaskTemplate });
    await swarm.run(600);
    await report(swarm, "web", { state: "starting", ...container({ name: "wait", ready: false }) });
    const [problem] = summarize(swarm, TASK_STARTUP_GRACE_PERIOD_MS).problems;
    assert.equal(problem?.Message, "container wait has not finished initializing the task");
  });

  it("gives the error of a lost engine once, without remedies for its services", async () => {
    await using swarm = createSwarm(1);
    swarm.addService("web");
    await swarm.run(600);
    const node = swarm.view.nodes.get("n1") ?? assert.fail("no node");
    const description = {
      ...(node.description ?? assert.fail("no description")),
      Engine: { EngineVersion: "28" },
      EngineOutage: "lost",
      MissingCapabilities: { containers: { reason: "no socket" } },
    } as const;
    swarm.write([
      { table: "nodes", seen: undefined, put: { ...omitStoreMetadata(node), description } },
    ]);
    await swarm.run(2_000);
    const details = summarize(swarm).problems.flatMap((each) => describeProblem(each).details);
    assert.deepEqual(details, ["no suitable node", "no socket"]);
  });

  it("shows a tenant its own problems, but not those of a project with the same name", async () => {
    await using swarm = await KubeSwarm.start({ behaviour: CRASHING });
    const defaultBackend = { service: { name: "web", port: { number: 80 } } };
    swarm.apply("Ingress", "site", { spec: { defaultBackend } });
    swarm.apply("Job", "bad", buildJob("crash"));
    swarm.addService("other", { Namespace: "default", TaskTemplate: template(CRASH) });
    await swarm.run(2_000);
    const summary = summarize(swarm);
    const listVisible = (namespace: string): readonly string[] => {
      const steps = selectTenantWorkloads(swarm.view, summary, (name) => name === namespace);
      return runAllSteps(steps).problems.map(getProblemId);
    };
    assert.equal(summary.problems.length, 3);
    assert.deepEqual(listVisible("default"), [
      "Ingress/default/site/route-broken",
      "service/bad/failing",
    ]);
    assert.deepEqual(listVisible("rival"), []);
  });

  it("is cached and shared between callers until the cluster state changes", async () => {
    await using swarm = createSwarm(1);
    await swarm.run(200);
    const cache = new WorkloadSummaryCache(swarm.context);
    const [first, concurrent] = await Promise.all([cache.get(), cache.get()]);
    assert.equal(concurrent, first);
    assert.equal(await cache.get(), first);
    swarm.addService("web");
    assert.equal((await cache.get()).services, 1);
  });
});
