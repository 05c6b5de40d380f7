import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { SERVICE_OPTION_LABELS } from "../../../../src/model/workload/index.ts";
import { createDefaultNetworks } from "../../../../src/workloads/orchestrator/control/networks/defaults.ts";
import { startKubernetesControllers } from "../../../../src/workloads/orchestrator/kubernetes/start.ts";
import { until } from "../../../support/until.ts";
import { buildTemplate, KubeSwarm } from "./kubernetes/support.ts";
import { FakeSwarm } from "./support/fake-swarm.ts";

const MINUTE_MS = 60_000;
const AHEAD_MS = 60 * 86_400_000;
const SECOND_NS = 1e9;

/** Lets `ms` pass in coarse steps, which is enough for timers of a minute. */
async function skip(swarm: FakeSwarm, ms: number): Promise<void> {
  for (const end = swarm.clock.now() + ms; swarm.clock.now() < end; ) {
    swarm.clock.advanceTo(swarm.clock.now() + 4_500);
    await swarm.run(500);
  }
}

/** Starts the Kubernetes controllers as a leader does, with their handling of clock jumps. */
async function startKubernetes(t: TestContext, endsAfterMs: number): Promise<KubeSwarm> {
  const swarm = new KubeSwarm({
    behaviour: { ends: (_task, ranMs) => (ranMs >= endsAfterMs ? "complete" : undefined) },
  });
  const term = new Scope((_name, error) => assert.ifError(error));
  t.after(() => term[Symbol.asyncDispose]());
  swarm.addCluster();
  swarm.write(createDefaultNetworks(swarm.context.platform.random));
  swarm.addNode("n1");
  swarm.apply("ConfigMap", "enable", {});
  startKubernetesControllers(swarm.context, term, swarm.ports, swarm.controllers.quotaWaits);
  await until("the controllers run", async () => {
    await swarm.run(50);
    return swarm.get("Node", "n1") !== undefined;
  });
  return swarm;
}

describe("after a clock that was ahead is corrected", () => {
  const template = buildTemplate("job:1", { restartPolicy: "Never" });

  it("a scheduled job runs on schedule again", async () => {
    await using swarm = new FakeSwarm({ behaviour: { ends: () => "complete" } });
    swarm.addNode("n1");
    const Labels = { [SERVICE_OPTION_LABELS.schedule]: "*/2 * * * *" };
    swarm.addService("cron", { Mode: { ReplicatedJob: {} }, Labels });
    await skip(swarm, 10_000);
    swarm.clock.wallOffsetMs = AHEAD_MS;
    await skip(swarm, MINUTE_MS);
    assert.equal(swarm.service("cron").job?.iteration, 1);

    swarm.clock.wallOffsetMs = 0;
    await skip(swarm, 4 * MINUTE_MS);
    assert.equal(swarm.service("cron").job?.iteration, 3);
  });

  it("a task does not wait for a restart delay that ends in the future", async () => {
    let failures = 1;
    await using swarm = new FakeSwarm({
      behaviour: { ends: () => (failures-- > 0 ? "failed" : undefined) },
    });
    swarm.clock.wallOffsetMs = AHEAD_MS;
    swarm.addNode("n1");
    swarm.addService("web", {
      TaskTemplate: {
        ForceUpdate: 0,
        ContainerSpec: { Image: "web:1" },
        RestartPolicy: { Delay: 30 * SECOND_NS },
      },
    });
    await skip(swarm, 10_000);
    assert.deepEqual(swarm.running("web"), []);

    swarm.clock.wallOffsetMs = 0;
    await skip(swarm, 30_000);
    assert.equal(swarm.running("web").length, 1);
  });

  it("a rolling update continues", async () => {
    await using swarm = new FakeSwarm();
    swarm.clock.wallOffsetMs = AHEAD_MS;
    swarm.addNode("n1");
    swarm.addService("web", {
      Mode: { Replicated: { Replicas: 2 } },
      UpdateConfig: {
        Parallelism: 1,
        MaxFailureRatio: 0,
        Order: "stop-first",
        Delay: 20 * SECOND_NS,
      },
    });
    await skip(swarm, 10_000);
    swarm.setService("web", {
      TaskTemplate: { ForceUpdate: 0, ContainerSpec: { Image: "web:2" } },
    });
    await skip(swarm, 10_000);
    assert.equal(swarm.service("web").updateStatus?.state, "updating");

    swarm.clock.wallOffsetMs = 0;
    await skip(swarm, MINUTE_MS);
    assert.equal(swarm.service("web").updateStatus?.state, "completed");
  });

  it("a CronJob runs on schedule again [slow]", async (t) => {
    await using swarm = await startKubernetes(t, 0);
    swarm.apply("CronJob", "tick", {
      spec: { schedule: "* * * * *", jobTemplate: { spec: { template } } },
    });
    swarm.clock.wallOffsetMs = AHEAD_MS;
    await skip(swarm, 10_000);
    assert.deepEqual(swarm.names("Job"), [`tick-${AHEAD_MS / MINUTE_MS}`]);

    swarm.clock.wallOffsetMs = 0;
    await skip(swarm, 2 * MINUTE_MS);
    assert.ok(swarm.names("Job").includes("tick-2"), swarm.names("Job").join());
  });

  it("a Job has neither exceeded its deadline nor lost its TTL", async (t) => {
    await using swarm = await startKubernetes(t, Number.POSITIVE_INFINITY);
    const spec = { template, activeDeadlineSeconds: 60, ttlSecondsAfterFinished: 60 };
    swarm.apply("Job", "work", { spec });
    const jump = async (offsetMs: number): Promise<void> => {
      swarm.clock.wallOffsetMs = offsetMs;
      await skip(swarm, 20_000);
    };
    const getReasons = (): unknown =>
      swarm.get("Job", "work")?.status?.conditions?.map(({ type, reason }) => `${type}: ${reason}`);
    for (const offsetMs of [0, AHEAD_MS, 0]) await jump(offsetMs);
    assert.equal(getReasons(), undefined);

    await skip(swarm, 50_000);
    for (const offsetMs of [AHEAD_MS, 0]) await jump(offsetMs);
    assert.deepEqual(getReasons(), ["FailureTarget: DeadlineExceeded", "Failed: DeadlineExceeded"]);
    await skip(swarm, 50_000);
    assert.deepEqual(swarm.names("Job"), []);
  });
});
