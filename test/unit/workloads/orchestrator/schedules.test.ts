import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { getProblemId } from "../../../../src/model/index.ts";
import {
  type RestartPolicy,
  type ServiceSpec,
  unwrapControlResult,
  type WorkloadExplainResponse,
} from "../../../../src/model/workload/index.ts";
import { checkLabels } from "../../../../src/workloads/orchestrator/control/services/labels.ts";
import { handleQuery } from "../../../../src/workloads/orchestrator/index.ts";
import {
  getServiceStatus,
  ServiceTaskCounter,
} from "../../../../src/workloads/orchestrator/queries/task-counts.ts";
import { buildTemplate, KubeSwarm } from "./kubernetes/support.ts";
import { finish, summarize } from "./support/views.ts";
import { listActive, template } from "./support/workloads.ts";

const MINUTE_MS = 60_000;
const TIMEOUT = "kvorum.schedule.timeout";
const OVERLAP = "kvorum.schedule.overlap";
const FAILING = "service/job/failing";
const BLOCKED = "service/job/schedule-blocked";

interface JobOptions {
  readonly labels?: Readonly<Record<string, string>>;
  readonly restart?: RestartPolicy;
  readonly Mode?: ServiceSpec["Mode"];
}

/** A cluster whose tasks all end as `outcome` says, after six seconds. */
class Site {
  outcome: "complete" | "failed" | undefined = "complete";
  swarm!: KubeSwarm;

  /** Without options, the cluster has no job. By default, the job is due every minute. */
  static async start(options?: JobOptions): Promise<Site> {
    const site = new Site();
    site.swarm = await KubeSwarm.start({
      behaviour: { ends: (_, ranMs) => (ranMs >= 6_000 ? site.outcome : undefined) },
    });
    if (options === undefined) return site;
    const { labels, restart = { Condition: "none" }, Mode = { ReplicatedJob: {} } } = options;
    site.swarm.addService("job", {
      Mode,
      Labels: { "kvorum.schedule": "* * * * *", ...labels },
      TaskTemplate: template({ RestartPolicy: restart }),
    });
    return site;
  }

  wait(ms: number, each?: () => void): Promise<void> {
    return this.swarm.run(ms, each, 1_000);
  }

  /** Waits until the given second of the next minute. */
  nextMinute(second = 20): Promise<void> {
    return this.wait(MINUTE_MS - (this.swarm.clock.wall() % MINUTE_MS) + second * 1_000);
  }

  problems(afterMs = 0): readonly string[] {
    const { problems } = summarize(this.swarm, afterMs);
    return problems.filter(({ CausedBy, Recovered }) => !CausedBy && !Recovered).map(getProblemId);
  }

  async why(target = "job"): Promise<WorkloadExplainResponse> {
    const sources = {
      context: this.swarm.context,
      ports: this.swarm.ports,
      taskCounts: new ServiceTaskCounter(),
      readObjectProblems: async () => summarize(this.swarm).objectProblems,
    };
    return unwrapControlResult(await handleQuery(sources, "Workload.Explain", { target }));
  }

  async results(target?: string): Promise<string | undefined> {
    return (await this.why(target)).schedule?.runs.map(({ result }) => result).join();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.swarm[Symbol.asyncDispose]();
  }
}

describe("the runs of a scheduled job [slow]", () => {
  for (const Mode of [{ ReplicatedJob: {} }, { GlobalJob: {} }]) {
    const kind = Object.keys(Mode)[0];

    it(`are a problem from a failure until a later success, for a ${kind}`, async () => {
      await using site = await Site.start({ Mode });
      site.outcome = "failed";
      await site.nextMinute();
      assert.deepEqual(site.problems(), [FAILING]);
      site.outcome = undefined;
      await site.nextMinute();
      assert.equal(await site.results(), "active,failed");
      const [problem] = summarize(site.swarm).problems;
      assert.deepEqual([problem?.Code, problem?.ExitCode], ["job-failed", 1]);
      assert.deepEqual(site.problems(20 * MINUTE_MS), [FAILING, BLOCKED]);
      site.outcome = "complete";
      await site.wait(3_000);
      assert.equal(await site.results(), "succeeded,failed");
      assert.deepEqual(site.problems(), []);
    });

    it(`end at their time limit, and the schedule continues, for a ${kind}`, async () => {
      await using site = await Site.start({ Mode, labels: { [TIMEOUT]: "30s" } });
      site.outcome = undefined;
      await site.nextMinute(28);
      site.swarm.electLeader();
      assert.equal(await site.results(), "active");
      await site.wait(6_000);
      assert.deepEqual(listActive(site.swarm, "job"), []);
      const [problem] = summarize(site.swarm).problems;
      assert.deepEqual(
        [problem?.Code, problem?.Message],
        ["job-failed", "the run took longer than 30s"],
      );
      site.outcome = "complete";
      await site.nextMinute(50);
      assert.equal(await site.results(), "succeeded,timed-out");
      assert.deepEqual(site.problems(), []);
    });
  }

  it("block the schedule if one hangs, until a time limit is added", async () => {
    await using site = await Site.start({});
    site.outcome = undefined;
    await site.nextMinute();
    await site.wait(15 * MINUTE_MS);
    assert.deepEqual(site.problems(), []);
    await site.wait(MINUTE_MS);
    assert.deepEqual(site.problems(), [BLOCKED]);
    const { summary } = await site.why();
    assert.match(summary, /Run 1 has not finished.* kvorum.schedule.timeout$/);
    assert.doesNotMatch(summary, /next run begins/);
    const { Labels } = site.swarm.service("job").spec;
    site.swarm.setService("job", { Labels: { ...Labels, [TIMEOUT]: "5m" } });
    await site.wait(3_000);
    assert.deepEqual(site.problems(), [FAILING]);
  });

  it("do not block a schedule that may overlap, that replaces them, or that is stopped", async () => {
    await using site = await Site.start({});
    site.outcome = undefined;
    await site.nextMinute();
    const { Labels } = site.swarm.service("job").spec;
    for (const overlap of ["allow", "replace"]) {
      site.swarm.setService("job", { Labels: { ...Labels, [OVERLAP]: overlap } });
      assert.deepEqual(site.problems(20 * MINUTE_MS), []);
    }
    await site.nextMinute();
    assert.equal(await site.results(), "active,canceled");
    site.swarm.setService("job", { Labels, Suspended: true });
    await site.wait(3_000);
    assert.deepEqual(site.problems(20 * MINUTE_MS), []);
  });

  it("each have their own time limit if they overlap, which includes their retries", async () => {
    const labels = { [OVERLAP]: "allow", [TIMEOUT]: "90s" };
    await using site = await Site.start({ labels, restart: { Condition: "any", Delay: 0 } });
    site.outcome = "failed";
    await site.nextMinute();
    await site.nextMinute(27);
    assert.equal(await site.results(), "active,active");
    await site.wait(6_000);
    assert.equal(await site.results(), "active,timed-out");
  });

  it("count as desired in Docker's API, although the spec omits their size", async () => {
    await using site = await Site.start({});
    site.outcome = undefined;
    await site.nextMinute();
    const counts = finish(new ServiceTaskCounter().count(site.swarm.view));
    const { RunningTasks, DesiredTasks } = getServiceStatus(counts, site.swarm.service("job"));
    assert.deepEqual([RunningTasks, DesiredTasks], [1, 1]);
  });

  it("time out while they have no node", async () => {
    await using site = await Site.start({ labels: { [TIMEOUT]: "30s" } });
    for (const name of site.swarm.nodes.keys()) site.swarm.setNode(name, { Availability: "pause" });
    await site.nextMinute();
    await site.nextMinute();
    assert.equal(await site.results(), "active,timed-out");
  });

  it("do not time out because the clock jumps", async () => {
    await using site = await Site.start({ labels: { [TIMEOUT]: "10m" } });
    site.outcome = undefined;
    await site.nextMinute();
    site.swarm.clock.wallOffsetMs += 60 * MINUTE_MS;
    await site.wait(9 * MINUTE_MS);
    assert.equal(await site.results(), "active");
    await site.wait(90_000);
    assert.match((await site.results()) ?? "", /timed-out$/);
  });

  /** Gives the leadership to a server whose clock is 15 minutes ahead, and back after 15 s. */
  async function electLeaderAhead(site: Site): Promise<void> {
    for (const offsetMs of [15 * MINUTE_MS, -15 * MINUTE_MS]) {
      site.swarm.clock.wallOffsetMs += offsetMs;
      site.swarm.electLeader();
      await site.wait(15_000);
    }
  }

  it("do not time out under a new leader whose clock is ahead", async () => {
    await using site = await Site.start({ labels: { [TIMEOUT]: "10m" } });
    site.outcome = undefined;
    await site.nextMinute();
    await electLeaderAhead(site);
    assert.equal(await site.results(), "active");
    await site.wait(10 * MINUTE_MS);
    assert.match((await site.results()) ?? "", /timed-out$/);
  });

  for (const [schedule, dueTimes] of [
    ["8 0 * * *", 1],
    ["*/4 * * * *", 5],
  ] as const)
    it(`are one for each time of ${schedule}, although a leader was ahead`, async () => {
      await using site = await Site.start({ labels: { "kvorum.schedule": schedule } });
      await site.nextMinute();
      await electLeaderAhead(site);
      assert.equal(site.swarm.service("job").job?.iteration, 1);
      await site.wait(20 * MINUTE_MS);
      assert.equal(site.swarm.service("job").job?.iteration, dueTimes);
    });

  it("are a problem if one loses its node and may not be repeated", async () => {
    await using site = await Site.start({});
    site.outcome = undefined;
    await site.nextMinute();
    const { nodeId } = listActive(site.swarm, "job")[0] ?? assert.fail();
    site.swarm.nodes.get(nodeId)?.die();
    site.swarm.setMemberStatus(nodeId, "failed");
    await site.wait(20_000);
    assert.ok(site.problems().includes(FAILING));
  });

  it("leave the lost node to which an earlier release had tied them for an image's volume", async () => {
    await using site = await Site.start({});
    const { swarm } = site;
    await site.nextMinute();
    const { nodeId, createIndex: index } = swarm.tasks("job")[0] ?? assert.fail();
    const row = swarm.service("job");
    swarm.putService({
      ...row,
      spec: { ...row.spec, Owner: { FrontEnd: "compose", Kind: "project", Name: "shop" } },
      imageVolumes: ["/data"],
      volumeBindings: { 1: { nodeId, agentId: nodeId, hostname: nodeId, index } },
    });
    swarm.nodes.get(nodeId)?.die();
    swarm.setMemberStatus(nodeId, "failed");
    await site.nextMinute();
    assert.equal(await site.results(), "succeeded,succeeded");
  });

  it("are dropped beyond the history limit, except for the last success", async () => {
    await using site = await Site.start({});
    await site.nextMinute();
    await site.nextMinute();
    const { lastSuccessAt } = (await site.why()).schedule ?? {};
    assert.ok(lastSuccessAt);
    site.outcome = "failed";
    await site.wait(9 * MINUTE_MS);
    const { schedule } = await site.why();
    assert.equal(schedule?.runs.map(({ name }) => name).join(), "11,10,9,8,7,6,2");
    assert.equal(schedule?.runs[0]?.reason?.Text, "task: non-zero exit (1)");
    assert.equal(schedule?.lastSuccessAt, lastSuccessAt);
    assert.equal(site.swarm.tasks("job").length, 7);
  });

  /** Returns the seconds between the end of each attempt and the start of the next. */
  async function measureDelays(site: Site, ms: number): Promise<readonly number[]> {
    const delays = new Map<string, number>();
    site.outcome = "failed";
    await site.wait(ms, () => {
      for (const { id, notBefore, createdAt } of site.swarm.tasks("job"))
        if (notBefore !== undefined) delays.set(id, Math.round((notBefore - createdAt) / 1_000));
    });
    return [...delays.values()];
  }

  it("back off up to ten minutes, and take a fix at once", async () => {
    const labels = { "kvorum.schedule": "1 0 * * *" };
    await using site = await Site.start({ labels, restart: { Condition: "on-failure" } });
    const delays = await measureDelays(site, 25 * MINUTE_MS);
    assert.deepEqual(delays, [10, 20, 40, 80, 160, 320, 600, 600]);
    assert.deepEqual(site.problems(), [FAILING]);
    site.outcome = "complete";
    site.swarm.setImage("job", "job:2");
    await site.wait(20_000);
    assert.equal(await site.results(), "succeeded");
    assert.deepEqual(site.problems(), []);
  });

  it("are repeated at least as often as the job is due", async () => {
    await using site = await Site.start({ restart: { Condition: "on-failure" } });
    const delays = await measureDelays(site, 8 * MINUTE_MS);
    assert.ok(delays.length > 6 && delays.every((seconds) => seconds <= 60), delays.join());
  });

  it("are listed for a CronJob too", async () => {
    await using site = await Site.start();
    const pod = buildTemplate("web:1", { restartPolicy: "Never" });
    const jobTemplate = { spec: { backoffLimit: 0, template: pod } };
    site.swarm.apply("CronJob", "sync", { spec: { schedule: "* * * * *", jobTemplate } });
    await site.nextMinute();
    assert.equal((await site.why("sync")).summary, "runs on the schedule * * * * *");
    site.outcome = "failed";
    await site.nextMinute();
    assert.equal(await site.results("default/sync"), "failed,succeeded");
    const { runs, lastSuccessAt } = (await site.why("sync")).schedule ?? assert.fail();
    assert.equal(lastSuccessAt, runs[1]?.endedAt);
  });
});

it("a run's time limit must be positive, and needs a schedule", () => {
  const check = (limit: string) =>
    checkLabels(
      {
        Name: "job",
        Labels: { [TIMEOUT]: limit },
        Mode: { ReplicatedJob: {} },
        TaskTemplate: template(),
      },
      0,
    );
  for (const limit of ["0s", "-1m", "soon"]) assert.throws(() => check(limit), /invalid value/);
  assert.deepEqual(check("1h"), [`Label ${TIMEOUT} has no effect without kvorum.schedule`]);
});
