import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { runAllSteps } from "../../../../src/lib/util/steps.ts";
import { getProblemId } from "../../../../src/model/index.ts";
import type { TrafficSignals } from "../../../../src/model/workload/index.ts";
import { buildNodeProblem } from "../../../../src/server/overview/store-health.ts";
import { TrafficSignalStore } from "../../../../src/workloads/orchestrator/overview/traffic-signals.ts";
import { VolumeSwarm } from "./support/volume-swarm.ts";

function open(swarm: VolumeSwarm) {
  const store = new TrafficSignalStore(swarm.context);
  store.open();
  const getId = (host: string): string => swarm.findNodeId(host) ?? assert.fail(host);
  const report = (host: string, signals: Partial<TrafficSignals> = {}): void =>
    store.record({ nodeId: getId(host), signals: { requests: [], ...signals } });
  return {
    store,
    getId,
    report,
    list: () => runAllSteps(store.listNodeProblems()).map(getProblemId).sort(),
  };
}

describe("the nodes' traffic signals", () => {
  it("are unknown for a ready node that has stopped reporting", async () => {
    await using swarm = await VolumeSwarm.create();
    const { report, list } = open(swarm);
    report("h1", { proxyError: "exited", dnsError: "silent" });
    assert.deepEqual(list(), ["node/h1/dns-failing", "node/h1/proxy-failing"]);
    swarm.clock.advanceTo(swarm.clock.now() + 31_000);
    for (const host of ["h2", "h3"]) report(host);
    assert.deepEqual(list(), ["node/h1/health-unknown"]);
  });

  it("give a rollout the requests of its service, once the nodes have had time to report", async () => {
    await using swarm = await VolumeSwarm.create();
    const { store, report } = open(swarm);
    const counts = { revision: 1, idleSeconds: 1, succeeded: [3], failed: [], refused: [] };
    const signal = { total: 3, failed: 0, verdict: "ok", revisions: [counts] } as const;
    report("h1", { requests: ["web:80", "api:80"].map((upstream) => ({ upstream, ...signal })) });
    assert.equal(store.listRevisionRequests("web"), undefined);
    swarm.clock.advanceTo(swarm.clock.now() + 6_000);
    assert.deepEqual(store.listRevisionRequests("web"), [
      { ...signal, upstream: "web:80", revisions: [{ ...counts, idleSeconds: 7 }] },
    ]);
  });

  it("blame the node that the broken paths share, but only if it sends probes", async () => {
    await using swarm = await VolumeSwarm.create();
    const { getId, report, list } = open(swarm);
    const loss = {
      nodeId: getId("h1"),
      networkId: "net",
      verdict: "failing",
      port: 4789,
      isSizeDependent: false,
    } as const;
    for (const host of ["h2", "h3"]) report(host, { overlay: { isSending: true, losses: [loss] } });
    report("h1", { overlay: { isSending: false, losses: [] } });
    assert.deepEqual(list(), []);
    report("h1", { overlay: { isSending: true, losses: [] } });
    assert.deepEqual(list(), ["node/h1/overlay-failing"]);
  });

  it("ignore a failed port probe while the node is serving requests", async () => {
    await using swarm = await VolumeSwarm.create();
    const { getId, report, list } = open(swarm);
    const overlay = { isSending: true, losses: [] };
    report("h2", { silentPorts: [{ nodeId: getId("h1"), port: 80 }] });
    report("h1", { overlay });
    assert.deepEqual(list(), ["node/h1/proxy-failing"]);
    report("h1", {
      overlay,
      requests: [{ upstream: "web:80", total: 1, failed: 0, verdict: "ok", isActive: true }],
    });
    assert.deepEqual(list(), []);
  });

  it("describe the last failure as past, because the tasks may be ready again", async () => {
    await using swarm = await VolumeSwarm.create();
    await swarm.deploy("web", {});
    const { store, report } = open(swarm);
    const upstream = `${swarm.view.idOf("services", "web")}:80`;
    report("h1", {
      requests: [{ upstream, total: 35, failed: 18, verdict: "failing", cause: "no-task" }],
    });
    assert.equal(
      store.listServiceProblems([])[0]?.Message,
      "Recent requests through h1 failed repeatedly. Last failure: no task was ready",
    );
  });

  it("name a service with failing requests, under its outage if it has one", async () => {
    await using swarm = await VolumeSwarm.create();
    await swarm.deploy("web", {});
    const { store, report } = open(swarm);
    const id = swarm.view.idOf("services", "web") ?? assert.fail();
    const upstream = `${id}:80`;
    report("h1", {
      requests: [{ upstream, total: 0, failed: 0, verdict: "degraded", cause: "unreachable" }],
    });
    report("h2", {
      requests: [{ upstream, total: 9, failed: 8, verdict: "failing", cause: "unreachable" }],
    });
    report("h3", { requests: [{ upstream, total: 20, failed: 1, verdict: "ok" }] });
    const [problem] = store.listServiceProblems([]);
    assert.deepEqual(
      [problem?.Service, problem?.Code, problem?.Severity],
      ["web", "route-broken", "critical"],
    );
    assert.match(problem?.Message ?? "", /through h1, h2 .*: no task answered on port 80/);
    assert.deepEqual(store.countRequests(new Set([id])), { total: 29, failed: 9 });
    const outage = { ...buildNodeProblem("crash-loop", ""), Service: "web" };
    assert.equal(store.listServiceProblems([outage])[0]?.CausedBy, "service/web/failing");
  });
});
