// Rollouts of a service whose route has visitors.
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { findPart, recognizeExplanation } from "../../../../../src/model/index.ts";
import { getServiceProgress } from "../../../../../src/workloads/api/compose/index.ts";
import { assessService } from "../../../../../src/workloads/orchestrator/overview/service.ts";
import { promoteService } from "../../../../../src/workloads/orchestrator/plan/index.ts";
import {
  type Application,
  failIf,
  PROBE,
  RoutedSite,
  type SiteOptions,
} from "../support/routed-site.ts";
import { evict, listActive, replicas, updateConfig } from "../support/workloads.ts";

const GOOD = failIf(() => false);
const BROKEN = failIf(({ isNew }) => isNew);
const CAUSE = /the new revision failed 100% of its requests, and the old one 0%/;

for (const count of [1, 3])
  for (const Order of ["stop-first", "start-first"] as const) {
    const options = { count, isCompose: true, update: { Order } };
    const servedAfterVerdict = count === 1 && Order === "stop-first" ? ["app:2"] : ["app:1"];

    describe(`a release that fails its requests, on ${count} replicas with ${Order} [slow]`, () => {
      it("pauses, and gets no traffic while the old revision serves", async () => {
        await using site = await RoutedSite.deploy(BROKEN, options);
        const { swarm } = site;
        assert.equal(await site.finish(), "paused");
        assert.deepEqual(site.routedImages, servedAfterVerdict);
        const updated = swarm.images("web").filter((image) => image === "app:2");
        assert.equal(updated.length, Order === "stop-first" ? 1 : 0);
        const service = swarm.service("web");
        assert.equal(service.health?.state, "failing");
        assert.match(getServiceProgress(service, swarm.tasks("web")).detail, CAUSE);
        const { problems } = assessService(swarm.view, service, swarm.clock.wall());
        assert.match(problems[0]?.Reason?.Text ?? "", CAUSE);
      });

      it("is rolled back each time, and stays unhealthy", async () => {
        const update = { Order, FailureAction: "rollback", Monitor: 1e9 } as const;
        await using site = await RoutedSite.deploy(BROKEN, { ...options, update });
        for (let attempt = 0; attempt < 2; attempt++) {
          assert.equal(await site.finish(), "rollback_completed");
          assert.match(site.status.message, CAUSE);
          assert.deepEqual(site.swarm.images("web"), Array(count).fill("app:1"));
          assert.equal(site.swarm.service("web").versions[0]?.unhealthy, true);
          await site.run(5_000);
          site.retry();
        }
      });

      it("fails each retry at any traffic, and is no rollback target", async () => {
        await using site = await RoutedSite.deploy(BROKEN, options);
        await site.finish();
        for (const perSecond of [4, 0.3, 0]) {
          site.perSecond = perSecond;
          await site.run(35_000);
          site.retry();
          assert.equal(await site.finish(), "paused", `${perSecond} requests a second`);
          assert.deepEqual(site.routedImages, servedAfterVerdict);
          site.restartAgents();
        }
        site.swarm.setImage("web", "app:3");
        assert.equal(await site.finish(), "completed");
        site.swarm.rollBack("web");
        await site.finish();
        assert.deepEqual(site.routedImages, ["app:1"]);
      });

      it("is rejected although its trial is interrupted by a retry", async () => {
        await using site = await RoutedSite.deploy(BROKEN, { ...options, hasHealthCheck: false });
        await site.run(20_000);
        site.retry();
        assert.equal(await site.finish(), "paused");
        assert.deepEqual(site.routedImages, servedAfterVerdict);
      });
    });

    describe(`ordinary work on ${count} replicas with ${Order} is not blocked [slow]`, () => {
      const afterRejection: Readonly<Record<string, (site: RoutedSite) => unknown>> = {
        "deploying a fix": ({ swarm }) => swarm.setImage("web", "app:3"),
        "deploying the previous file": ({ swarm }) => swarm.setImage("web", "app:1"),
        "rolling back": ({ swarm }) => swarm.rollBack("web"),
        "deploying a maintenance page": ({ swarm }) =>
          swarm.setService("web", { UpdateConfig: updateConfig({ FailureAction: "continue" }) }),
        "retrying after a forgotten migration": (site) => {
          site.respond = GOOD;
          site.retry();
        },
        "promoting after a forgotten migration": async (site) => {
          site.respond = GOOD;
          await site.run(5_000);
          site.swarm.putService(promoteService(site.swarm.service("web"), site.swarm.clock.wall()));
        },
      };
      for (const [name, act] of Object.entries(afterRejection))
        it(`${name}, once a release was rejected`, async () => {
          await using site = await RoutedSite.deploy(BROKEN, options);
          await site.finish();
          await act(site);
          await site.run(30_000);
          const { spec, health, updateStatus } = site.swarm.service("web");
          assert.match(updateStatus?.state ?? "completed", /completed/);
          assert.deepEqual(site.routedImages, [spec.TaskTemplate.ContainerSpec?.Image]);
          assert.equal(health?.state, "healthy");
        });

      it("scaling and labeling during a rollout", async () => {
        await using site = await RoutedSite.deploy(GOOD, options);
        await site.run(4_000);
        const Labels = { ...site.swarm.service("web").spec.Labels, team: "shop" };
        site.swarm.setService("web", { ...replicas(4), Labels });
        assert.equal(await site.finish(), "completed");
        assert.deepEqual(site.swarm.images("web"), Array(4).fill("app:2"));
      });

      it("deploying without visitors, which reports that there was no verdict", async () => {
        await using site = await RoutedSite.deploy(GOOD, { ...options, perSecond: 0 });
        await site.run(25_000);
        assert.equal(site.status.state, "completed");
        assert.ok(findPart(recognizeExplanation(site.status.message), "no-verdict"));
      });
    });
  }

describe("a release that fails its requests [slow]", () => {
  for (const isCompose of [true, false])
    it(`gains no traffic or replica from restarts in ${isCompose ? "Compose" : "Swarm"}`, async () => {
      await using site = await RoutedSite.deploy(BROKEN, { count: 2, isCompose });
      await site.finish();
      site.restartAgents();
      for (const task of listActive(site.swarm, "web")) evict(site.swarm, task);
      await site.run(10_000);
      site.swarm.setService("web", replicas(4));
      await site.run(10_000);
      assert.deepEqual(site.swarm.images("web"), ["app:1", "app:1", "app:1", "app:2"]);
      assert.deepEqual(site.routedImages, ["app:1"]);
    });

  it("is rolled back although the service was scaled in between", async () => {
    await using site = await RoutedSite.deploy(BROKEN, { count: 1 });
    await site.finish();
    site.swarm.setService("web", replicas(2));
    await site.run(10_000);
    site.swarm.rollBack("web");
    assert.equal(await site.finish(), "rollback_completed");
    assert.deepEqual(site.swarm.images("web"), ["app:1", "app:1"]);
  });

  it("is no rollback target although a label was edited during its trial", async () => {
    await using site = await RoutedSite.deploy(BROKEN, { count: 1, hasHealthCheck: false });
    await site.run(20_000);
    const Labels = { ...site.swarm.service("web").spec.Labels, team: "shop" };
    site.swarm.setService("web", { Labels });
    assert.equal(await site.finish(), "paused");
    await site.run(60_000);
    site.swarm.rollBack("web");
    await site.finish();
    assert.deepEqual(site.routedImages, ["app:1"]);
  });

  it("stays rejected after a manual rollback", async () => {
    const respond = failIf(({ isNew, name }) => isNew && name !== PROBE);
    await using site = await RoutedSite.deploy(respond);
    await site.finish();
    site.perSecond = 0;
    site.swarm.rollBack("web");
    await site.finish();
    site.retry();
    assert.equal(await site.finish(), "paused");
    assert.match(site.status.message, /rejected before/);
  });

  it("reaches no further replica until a new leader has received request counts", async () => {
    await using site = await RoutedSite.deploy(BROKEN);
    site.swarm.listRequests = () => undefined;
    site.swarm.electLeader();
    await site.run(15_000);
    assert.deepEqual(site.swarm.images("web"), ["app:1", "app:1", "app:2"]);
  });

  it("is rejected if it begins to fail between two steps", async () => {
    const respond = failIf(({ isNew, taskAgeMs }) => isNew && taskAgeMs > 20_000);
    await using site = await RoutedSite.deploy(respond, { update: { Delay: 60e9 } });
    assert.equal(await site.finish(), "paused");
  });

  it("fails at the deadline if it accepts no connection", async () => {
    const labels = { "kvorum.update.deadline": "40s" };
    const respond: Application = ({ isNew }) => (isNew ? "refused" : "succeeded");
    await using site = await RoutedSite.deploy(respond, { labels });
    await site.run(46_000);
    assert.match(site.status.message, /paused because .* does not accept the connections/);
    assert.deepEqual(site.swarm.images("web"), ["app:1", "app:1", "app:2"]);
  });
});

describe("a rollback after a revision was replaced before its verdict [slow]", () => {
  async function supersedeAndRollBack(site: RoutedSite): Promise<readonly string[]> {
    await site.run(15_000);
    assert.deepEqual(site.routedImages, ["app:2"]);
    // The CLI of earlier releases keeps waiting only while the status has this code.
    assert.equal(site.status.messageCode?.code, "update-checks-requests");
    site.swarm.setImage("web", "app:3");
    site.swarm.listRequests = () => [];
    assert.equal(await site.finish(), "completed");
    site.swarm.rollBack("web");
    await site.finish();
    return site.routedImages;
  }
  const options = { count: 1, hasHealthCheck: false };

  it("returns to a revision that had received too few requests", async () => {
    await using site = await RoutedSite.deploy(GOOD, options);
    site.perSecond = 0.1;
    assert.deepEqual(await supersedeAndRollBack(site), ["app:2"]);
  });

  it("returns to a revision for which the leader had no request counts", async () => {
    await using site = await RoutedSite.deploy(GOOD, options);
    site.swarm.listRequests = () => undefined;
    assert.deepEqual(await supersedeAndRollBack(site), ["app:2"]);
  });

  for (const outcome of ["failed", "refused"] as const)
    it(`skips a revision with ${outcome} requests, even after a leader change`, async () => {
      const respond: Application = ({ isNew }) => (isNew ? outcome : "succeeded");
      await using site = await RoutedSite.deploy(respond, options);
      await site.run(8_000);
      site.swarm.listRequests = () => undefined;
      site.swarm.electLeader();
      assert.deepEqual(await supersedeAndRollBack(site), ["app:1"]);
    });

  it("skips a failing revision that keeps serving during two further updates", async () => {
    await using site = await RoutedSite.deploy(BROKEN, options);
    await site.run(15_000);
    site.swarm.listRequests = () => undefined;
    site.swarm.setImage("web", "app:3");
    await site.run(500);
    assert.match(site.status.message, /comparing the requests/);
    site.swarm.setImage("web", "app:4");
    const healthy = site.swarm.service("web").versions.filter(({ unhealthy }) => !unhealthy);
    const images = healthy.map(({ spec }) => spec.TaskTemplate.ContainerSpec?.Image);
    assert.deepEqual(images, ["app:1"]);
  });

  it("skips a revision that an earlier rollout had rejected", async () => {
    await using site = await RoutedSite.deploy(BROKEN, options);
    await site.finish();
    site.perSecond = 0;
    site.retry();
    assert.deepEqual(await supersedeAndRollBack(site), ["app:1"]);
  });
});

describe("a rollout with routed requests completes [slow]", () => {
  async function assertCompletes(respond: Application, options: SiteOptions): Promise<void> {
    await using site = await RoutedSite.deploy(respond, options);
    assert.equal(await site.finish(), "completed", site.status.message);
  }

  for (const onsetMs of [-5_000, 0, 1_500, 3_500, 6_000, 10_000]) {
    const outage = failIf(({ sinceUpdateMs }) => sinceUpdateMs >= onsetMs);
    it(`if both revisions fail from ${onsetMs} ms on`, () =>
      assertCompletes(outage, { perSecond: 200 }));

    it(`if the only replica starts first, and an outage begins at ${onsetMs} ms`, () =>
      assertCompletes(outage, { count: 1, update: { Order: "start-first" } }));
  }

  it("if an outage began just before the only replica stopped", () =>
    assertCompletes(
      failIf(({ sinceUpdateMs }) => sinceUpdateMs >= -1_000),
      { count: 1 },
    ));

  it("if the new revision fails one burst of requests", () =>
    assertCompletes(
      failIf(({ isNew, taskAgeMs }) => isNew && taskAgeMs < 1_500),
      { perSecond: 200 },
    ));

  it("if the new revision takes a while to listen", () =>
    assertCompletes(
      ({ isNew, taskAgeMs }) => (isNew && taskAgeMs < 40_000 ? "refused" : "succeeded"),
      { count: 1 },
    ));

  it("if its canary is promoted", async () => {
    const labels = { "kvorum.update.canary": "1" };
    await using site = await RoutedSite.deploy(GOOD, { labels, update: { Order: "start-first" } });
    assert.equal(await site.finish(), "paused");
    assert.deepEqual(site.routedImages, ["app:1", "app:2"]);
    site.swarm.putService(promoteService(site.swarm.service("web"), site.swarm.clock.wall()));
    assert.equal(await site.finish(), "completed");
  });
});
